"""Hosts for the real scheduler, with volumes that can move between them, and their pods' names.

A hosts file replaces DNS and kube-proxy, so a Service leads to its first ready pod.
"""

import contextlib
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from control_plane import CORE, ControlPlane, Object
from harness import until
from machines import Bridge
from simulated_pod import Pod, report

DOMAINS = ("", ".default", ".default.svc", ".default.svc.cluster.local")
STEP_SECONDS = 0.3


class Workers:
    """Without `runs_pods`, each pod is ready as soon as it has a host."""

    def __init__(self, plane: ControlPlane, bridge: Bridge, folder: Path) -> None:
        self.plane, self.bridge, self.folder = plane, bridge, folder
        self.runs_pods = True
        #: All pods that have had a host, by their uid.
        self.pods: dict[str, Pod] = {}
        #: The addresses to which the Service `martlet` leads.
        self.serving: list[str] = []
        #: The hosts that have lost their power. Their pods are dead, and nothing reports that.
        self.failed: set[str] = set()
        (folder / "pods").mkdir()

    def add_hosts(self, names: str) -> None:
        room = {"cpu": "8", "memory": "32Gi", "pods": "20"}
        for name in names:
            metadata = {"name": name, "labels": {"kubernetes.io/hostname": name}}
            status = {"allocatable": room, "conditions": [{"type": "Ready", "status": "True"}]}
            self.plane.call("POST", "/api/v1/nodes", {"metadata": metadata, "status": status})

        def are_usable() -> bool:
            hosts = [self.plane.call("GET", f"/api/v1/nodes/{name}") for name in names]
            return not any(host["spec"].get("taints") for host in hosts)

        until(are_usable, "the end of the taints of new hosts", pause=0.1)

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        end = threading.Event()

        def work() -> None:
            while not end.wait(STEP_SECONDS):
                self.step()

        with ThreadPoolExecutor(1) as thread:
            self.work = thread.submit(work)
            try:
                yield
            finally:
                end.set()
                error = self.work.exception()
                for pod in self.pods.values():
                    pod.kill()
            if error:
                raise error

    def require_running(self) -> None:
        if self.work.done():
            self.work.result()

    def warnings(self) -> list[str]:
        return [warning for pod in list(self.pods.values()) for warning in pod.warnings]

    def step(self) -> None:
        for claim in self.plane.all("persistentvolumeclaims"):
            if claim["status"]["phase"] == "Pending":
                self.provide(claim)
        hosts = self.hosts_file()
        placed = [pod for pod in self.plane.all("pods") if "nodeName" in pod["spec"]]
        alive = [pod for pod in placed if pod["spec"]["nodeName"] not in self.failed]
        for uid in self.pods.keys() - {pod["metadata"]["uid"] for pod in alive}:
            self.pods[uid].kill()
        for pod in alive:
            is_deleted = "deletionTimestamp" in pod["metadata"]
            if self.runs_pods:
                own = self.pods.get(pod["metadata"]["uid"]) or self.admit(pod)
                own.set_hosts(hosts)
                own.step(pod)
                report(self.plane, pod, own.phase, own.is_ready, own.address)
                is_deleted = is_deleted and not own.process
            else:
                report(self.plane, pod, "Running", True)
            if is_deleted:
                path = f"{CORE}/pods/{pod['metadata']['name']}"
                only = {"uid": pod["metadata"]["uid"]}
                options = {"gracePeriodSeconds": 0, "preconditions": only}
                self.plane.call("DELETE", path, options, may_fail=(404, 409))

    def admit(self, pod: Object) -> Pod:
        name, uid = pod["metadata"]["name"], pod["metadata"]["uid"]
        machine = self.bridge.add(f"{name}.{len(self.pods)}")
        self.pods[uid] = Pod(pod, self.plane, machine, self.folder / "volumes")
        # The stand-in for `kubectl exec` finds the pod through this link.
        (self.folder / "pods" / uid).symlink_to(machine.folder)
        return self.pods[uid]

    def provide(self, claim: Object) -> None:
        reference = {key: claim["metadata"][key] for key in ("name", "namespace", "uid")}
        spec = {
            "claimRef": reference,
            "capacity": claim["spec"]["resources"]["requests"],
            "accessModes": claim["spec"]["accessModes"],
            "csi": {"driver": "simulated", "volumeHandle": reference["uid"]},
        }
        volume = {"metadata": {"name": reference["uid"]}, "spec": spec}
        self.plane.call("POST", "/api/v1/persistentvolumes", volume, may_fail=(409,))

    def hosts_file(self) -> str:
        slices = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices"
        lines, serving = ["127.0.0.1 localhost"], []
        for each in self.plane.call("GET", slices)["items"]:
            service = each["metadata"]["labels"]["kubernetes.io/service-name"]
            for endpoint in each["endpoints"] or []:
                if not endpoint["conditions"]["ready"]:
                    continue
                (address,) = endpoint["addresses"]
                if service == "martlet":
                    serving.append(address)
                name = ".".join(filter(None, [endpoint.get("hostname"), service]))
                lines.append(" ".join([address, *(name + domain for domain in DOMAINS)]))
        self.serving = serving
        return "\n".join(lines) + "\n"
