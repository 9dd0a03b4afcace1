"""What a kubelet does for one pod, with a process in place of a container.

The process has the pod's command, variables, user and volumes, a read-only root, and an address of
its own. It has no limits of resources, and is not the first process of its namespace.
"""

import base64
import contextlib
import http.client
import os
import re
import shlex
import shutil
import signal
import ssl
import subprocess
import time
from pathlib import Path

from control_plane import CORE, ControlPlane, Object
from harness import PROGRAM
from machines import Machine

# Like a kubelet, a probe does not verify certificates.
UNVERIFIED = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
UNVERIFIED.check_hostname = False
UNVERIFIED.verify_mode = ssl.CERT_NONE
# A kubelet leaves so much time between SIGTERM and SIGKILL, even if the hook has used all of it.
LEAST_GRACE_SECONDS = 2
RESTART_SECONDS = 2


def expand(text: str, variables: dict[str, str]) -> str:
    return re.sub(r"\$\$|\$\((\w+)\)", lambda m: variables.get(m[1], m[0]) if m[1] else "$", text)


class Pod:
    def __init__(self, pod: Object, plane: ControlPlane, machine: Machine, volumes: Path) -> None:
        self.plane, self.machine, self.volumes = plane, machine, volumes
        self.metadata, self.spec = pod["metadata"], pod["spec"]
        (self.container,) = self.spec["containers"]
        self.name = self.metadata["name"]
        self.address = machine.url.split("/")[-1].split(":")[0]
        self.root = machine.folder / "root"
        self.log = machine.folder / "log"
        #: A script that runs its arguments in the container. It exists while that runs.
        self.entrance = machine.folder / "enter"
        self.process: subprocess.Popen[bytes] | None = None
        self.hook: subprocess.Popen[bytes] | None = None
        self.phase, self.is_ready, self.has_started = "Pending", False, False
        self.next_start = 0.0
        self.deleted_at: float | None = None
        self.signalled_at: float | None = None
        #: What Kubernetes would report as a warning: crashes and failed hooks.
        self.warnings: list[str] = []
        (self.root / "etc").mkdir(parents=True)
        (self.root / "etc/nsswitch.conf").write_text("hosts: files\n")
        for name in "bin", "lib", "lib64":
            (self.root / name).symlink_to(f"usr/{name}")

    def set_hosts(self, text: str) -> None:
        (self.root / "etc/hosts.new").write_text(text)
        (self.root / "etc/hosts.new").replace(self.root / "etc/hosts")

    # The start

    def variables(self) -> dict[str, str]:
        fields = {f"metadata.{name}": self.metadata[name] for name in ("name", "namespace")}
        fields["spec.nodeName"] = self.spec["nodeName"]
        variables = {"PATH": "/opt:/usr/bin"}
        for each in self.container["env"]:
            source = each.get("valueFrom", {})
            if reference := source.get("configMapKeyRef"):
                found = self.plane.find("configmaps", reference["name"])
                if found or not reference.get("optional"):
                    variables[each["name"]] = found["data"][reference["key"]]
            elif source:
                variables[each["name"]] = fields.get(source["fieldRef"]["fieldPath"], "")
            else:
                variables[each["name"]] = expand(each["value"], variables)
        return variables

    def prepare(self, volume: Object) -> Path | None:
        """Returns the folder of a volume, or None while its Secret is missing."""
        group = self.spec["securityContext"]["fsGroup"]
        folder = self.machine.folder / "volumes" / volume["name"]
        if claim := volume.get("persistentVolumeClaim"):
            bound = self.plane.find("persistentvolumeclaims", claim["claimName"])
            folder = self.volumes / bound["spec"]["volumeName"]
        folder.mkdir(parents=True, exist_ok=True)
        os.chown(folder, 0, group)
        folder.chmod(0o2775)
        if source := volume.get("secret"):
            if not (secret := self.plane.find("secrets", source["secretName"])):
                return folder if source.get("optional") else None
            paths = {each["key"]: each["path"] for each in source.get("items", [])}
            for key in paths or secret["data"]:
                file = folder / paths.get(key, key)
                file.write_bytes(base64.b64decode(secret["data"][key]))
                file.chmod(source["defaultMode"])
        return folder

    def start(self) -> None:
        folders = {each["name"]: self.prepare(each) for each in self.spec["volumes"]}
        if None in folders.values():
            return
        mounts = [(Path(path), path, "ro") for path in ("/usr", "/dev", "/proc")]
        mounts.append((PROGRAM, "/opt/martlet", "ro"))
        for each in self.container["volumeMounts"]:
            mode = "ro" if each.get("readOnly") else "rw"
            mounts.append((folders[each["name"]], each["mountPath"], mode))
        commands = [["mount", "-n", "-o", "bind,ro", self.root, self.root]]
        for source, path, mode in mounts:
            point = self.root / path[1:]
            (point if source.is_dir() else point.parent).mkdir(parents=True, exist_ok=True)
            point.touch()
            commands.append(["mount", "-n", "-o", f"bind,{mode}", source, point])
        user = "--userspec={runAsUser}:{runAsGroup}".format(**self.spec["securityContext"])
        variables = self.variables()
        pairs = [f"{name}={value}" for name, value in variables.items()]
        commands.append(["exec", shutil.which("chroot"), user, self.root, "env", "-i", *pairs])
        inside = "\n".join(shlex.join(map(str, words)) for words in commands) + ' "$@"'
        network = f"--net=/proc/{os.getpid()}/fd/{self.machine.network.fileno()}"
        outside = ["exec", "nsenter", network, "unshare", "--mount", "sh", "-ec", inside, "sh"]
        (script := self.entrance.with_suffix(".new")).write_text(f'{shlex.join(outside)} "$@"\n')
        script.replace(self.entrance)
        words = self.container["command"] + self.container.get("args", [])
        self.process = self.execute([expand(word, variables) for word in words])
        self.phase, self.has_started = "Running", False

    def execute(self, words: list[str]) -> subprocess.Popen[bytes]:
        with self.log.open("a") as log:
            return subprocess.Popen(
                ["sh", self.entrance, *words],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
            )

    # The life

    def passes(self, name: str) -> bool:
        if not (probe := self.container.get(name)):
            return True
        options = {"context": UNVERIFIED} if probe["httpGet"]["scheme"] == "HTTPS" else {}
        kind = http.client.HTTPSConnection if options else http.client.HTTPConnection
        ports = {each["name"]: each["containerPort"] for each in self.container["ports"]}
        port = ports[probe["httpGet"]["port"]]
        connection = kind(self.address, port, timeout=probe["timeoutSeconds"], **options)
        failures = contextlib.suppress(OSError, http.client.HTTPException)
        with contextlib.closing(connection), failures:
            connection.request("GET", probe["httpGet"]["path"])
            return connection.getresponse().status == 200
        return False

    def step(self, pod: Object) -> None:
        """Does what is due. A failed probe makes the pod unready, but restarts nothing."""
        grace = pod["metadata"].get("deletionGracePeriodSeconds")
        if self.process and (status := self.process.poll()) is not None:
            self.kill()
            if status:
                self.warnings.append(f"{self.name} has ended with {status}")
            if self.spec["restartPolicy"] == "Never":
                self.phase = "Failed" if status else "Succeeded"
            self.next_start = time.monotonic() + RESTART_SECONDS
        if self.process and grace is not None:
            self.terminate(grace)
        elif self.process:
            starts = "startupProbe", "livenessProbe"
            self.has_started = self.has_started or all(map(self.passes, starts))
            self.is_ready = self.has_started and self.passes("readinessProbe")
        elif grace is None and self.phase in ("Pending", "Running"):
            if time.monotonic() > self.next_start:
                self.start()

    def terminate(self, grace: int) -> None:
        now = time.monotonic()
        if self.deleted_at is None:
            self.deleted_at = now
            if hook := self.container.get("lifecycle", {}).get("preStop"):
                self.hook = self.execute(hook["exec"]["command"])
        is_late = now > self.deleted_at + grace
        if self.signalled_at is None:
            status = self.hook.poll() if self.hook else 0
            if status is not None or is_late:
                if status != 0:
                    self.warnings.append(f"the hook of {self.name} has the status {status}")
                self.signalled_at = now
                self.process.terminate()
        elif is_late and now > self.signalled_at + LEAST_GRACE_SECONDS:
            self.kill()

    def kill(self) -> None:
        self.entrance.unlink(missing_ok=True)
        for process in self.process, self.hook:
            # A process that has been reaped may have left its number to another group.
            if process and process.returncode is None:
                os.killpg(process.pid, signal.SIGKILL)
                process.wait()
        self.process, self.hook, self.is_ready = None, None, False


def report(plane: ControlPlane, pod: Object, phase: str, is_ready: bool, address: str = "") -> None:
    """Writes the status of a pod if it has changed."""
    old = pod["status"]
    was_ready = any(c["type"] == "Ready" and c["status"] == "True" for c in old["conditions"])
    if (old["phase"], was_ready) == (phase, is_ready):
        return
    now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
    condition = {"type": "Ready", "status": str(is_ready), "lastTransitionTime": now}
    status = {"phase": phase, "conditions": [condition]}
    if address:
        status |= {"podIP": address, "podIPs": [{"ip": address}]}
    change = {"metadata": {"uid": pod["metadata"]["uid"]}, "status": status}
    plane.call("PATCH", f"{CORE}/pods/{pod['metadata']['name']}/status", change, (404, 409))
