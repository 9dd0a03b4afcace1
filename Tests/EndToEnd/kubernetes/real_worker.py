"""The guest as the only host of a Kubernetes, with the kubelet, containerd, kube-proxy and CoreDNS.

It reaches nothing but the API server and the port for an S3 server. Its bridge ignores the
NetworkPolicy.
"""

import contextlib
import json
import re
import time
from collections.abc import Iterator
from datetime import datetime, timezone
from pathlib import Path

from control_plane import CORE, FOLDER, ControlPlane
from guest.cache import on_host
from guest.machine import GUEST_ADDRESS, GUEST_SECONDS, HOST_ADDRESS, Guest
from harness import free_port
from worker_disk import POD_GATEWAY, POD_SUBNET

#: The API server calls a kubelet by the name of its host, and QEMU listens on loopback.
NAME = "localhost"
NODE_PORT = 30171
#: Each is a disk and a volume. A released volume is not used again.
VOLUMES = [f"vd{letter}" for letter in "cdefgh"]
LOGS = "/var/log/worker"
#: EXT4_IOC_SHUTDOWN with EXT4_GOING_FLAGS_NOLOGFLUSH.
BREAK = "import fcntl, os, sys; fcntl.ioctl(os.open(sys.argv[1], 0), 0x8004587D, bytes([2,0,0,0]))"


class RealWorker(Guest):
    def __init__(self, folder: Path, plane: ControlPlane, disk: Path) -> None:
        self.plane, self.kubelet_port, self.s3_port = plane, free_port(), free_port()
        super().__init__(
            folder,
            payload={name: FOLDER / name for name in ("kubelet", "kube-proxy", "coredns")},
            disks=[folder / volume for volume in VOLUMES],
            ports=[NODE_PORT],
            host_ports=[plane.port, self.s3_port],
            memory_mib=4096,
            base=disk,
        )
        # The kubelet tells the API server its port, which must thus be the same on both sides.
        self.ports[self.kubelet_port] = self.kubelet_port
        self.write_settings(folder / "settings")
        self.payload["settings"] = folder / "settings"

    def write_settings(self, folder: Path) -> None:
        folder.mkdir()
        kubelet = {
            "apiVersion": "kubelet.config.k8s.io/v1beta1",
            "kind": "KubeletConfiguration",
            "port": self.kubelet_port,
            "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}},
            "authorization": {"mode": "AlwaysAllow"},
            "clusterDNS": [POD_GATEWAY],
            "clusterDomain": "cluster.local",
            "resolvConf": "",
            # Measuring the folders of the pods only costs time.
            "localStorageCapacityIsolation": False,
        }
        (folder / "kubelet.json").write_text(json.dumps(kubelet))
        (folder / "kubeconfig").write_text(self.plane.client_settings(HOST_ADDRESS))
        names = "kubernetes cluster.local {\nkubeconfig /payload/settings/kubeconfig own\n}"
        (folder / "Corefile").write_text(f".:53 {{\n{names}\n}}\n")

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        """Leaves the logs of the guest in its folder, and deletes its disks."""
        with contextlib.ExitStack() as ends:
            for disk in self.disks:
                on_host(f"mke2fs -q -t ext4 {disk.name} 4G", self.folder)
                ends.callback(disk.unlink)
            ends.enter_context(self)
            self.join()
            ends.callback(self.save_logs)
            self.add_volumes()
            self.add_entrance()
            # The status of a pod ends with the pod, so only a watch sees each exit status.
            template = r'jsonpath={.metadata.name} {.status..exitCode}{"\n"}'
            self.exits = self.plane.kubectl("get", "pods", "--watch", "--output", template)
            self.plane.await_hosts([NAME], GUEST_SECONDS)
            yield

    def join(self) -> None:
        self.run(f"""
            modprobe --all br_netfilter overlay
            echo 1 >/proc/sys/net/ipv4/ip_forward
            iptables -t nat -A POSTROUTING -s {POD_SUBNET} -o eth0 -j MASQUERADE
            mkdir {LOGS}
            start() {{ systemd-run -u $1 -p StandardOutput=file:{LOGS}/$1 /payload/"$@"; }}
            node='--kubeconfig=/payload/settings/kubeconfig --hostname-override={NAME}'
            start kubelet $node --config=/payload/settings/kubelet.json \\
                --node-ip={GUEST_ADDRESS} --housekeeping-interval=60s
            start kube-proxy $node --conntrack-max-per-core=0
            start coredns -conf /payload/settings/Corefile
        """)

    def add_volumes(self) -> None:
        """The kubelet mounts them itself, and applies `fsGroup`. Each has a lost+found."""
        here = {"key": "kubernetes.io/hostname", "operator": "In", "values": [NAME]}
        for name in VOLUMES:
            spec = {
                "capacity": {"storage": "100Gi"},
                "accessModes": ["ReadWriteOnce"],
                "local": {"path": f"/dev/{name}", "fsType": "ext4"},
                "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [here]}]}},
            }
            volume = {"metadata": {"name": name}, "spec": spec}
            self.plane.call("POST", "/api/v1/persistentvolumes", volume)

    def add_entrance(self) -> None:
        """A twin of the Service `martlet` for the clients of the test, which are outside."""
        spec = {
            "type": "NodePort",
            "selector": {"app.kubernetes.io/name": "martlet"},
            "ports": [{"port": NODE_PORT, "nodePort": NODE_PORT, "targetPort": "http"}],
        }
        self.plane.call("POST", f"{CORE}/services", {"metadata": {"name": "outside"}, "spec": spec})

    def save_logs(self) -> None:
        if self.process.poll() is None:
            logs = self.attempt(f"tail -n 2000 {LOGS}/* /var/log/pods/*/*/*.log")
            (self.folder / "logs").write_text(logs.text)

    # For the tests

    def now(self) -> datetime:
        return datetime.fromtimestamp(float(self.run("date +%s.%N")), timezone.utc)

    def set_clock(self) -> None:
        """An emulated guest falls behind, and would take a new certificate for a future one."""
        self.run(f"date --set @{time.time()}")

    def break_volume(self, pod: str) -> None:
        """Each further read or write of the pod's volume fails."""
        volume = self.plane.call("GET", f"{CORE}/persistentvolumeclaims/data-{pod}")
        folder = f"$(findmnt --first-only -n -o TARGET /dev/{volume['spec']['volumeName']})"
        self.run(f"python3 -S -c '{BREAK}' {folder}")

    def crashes(self) -> list[str]:
        """The pods whose containers have failed so far, each with the exit status."""
        assert self.exits.process.poll() is None, self.exits.messages
        lines = sorted(set(self.exits.text.splitlines()))
        return [line for line in lines if set(line.split()[1:]) - {"0"}]

    def warnings(self) -> list[str]:
        """Also the hooks that have failed. The kubelet drops events if a pod has had many."""
        log = self.run(f"cat {LOGS}/kubelet")
        return self.crashes() + re.findall(".*PreStop hook failed.*", log)
