"""Hosts for the real scheduler, with volumes that can move between them.

No container runs. A pod is ready as soon as it has a host, and ends as soon as it is deleted.
"""

import contextlib
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from control_plane import CORE, ControlPlane, Object

STEP_SECONDS = 0.3


class SimulatedWorkers:
    def __init__(self, plane: ControlPlane) -> None:
        self.plane = plane
        #: The hosts that have lost their power. Nothing reports on their pods.
        self.failed: set[str] = set()

    def add_hosts(self, names: str) -> None:
        room = {"cpu": "8", "memory": "32Gi", "pods": "20"}
        for name in names:
            metadata = {"name": name, "labels": {"kubernetes.io/hostname": name}}
            status = {"allocatable": room, "conditions": [{"type": "Ready", "status": "True"}]}
            self.plane.call("POST", "/api/v1/nodes", {"metadata": metadata, "status": status})
        self.plane.await_hosts(names)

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
            self.work.result()

    def require_running(self) -> None:
        if self.work.done():
            self.work.result()

    def step(self) -> None:
        for claim in self.plane.all("persistentvolumeclaims"):
            if claim["status"]["phase"] == "Pending":
                self.provide(claim)
        for pod in self.plane.all("pods"):
            host = pod["spec"].get("nodeName")
            if host and host not in self.failed:
                self.advance(pod)

    def advance(self, pod: Object) -> None:
        path = f"{CORE}/pods/{pod['metadata']['name']}"
        # A new pod may have taken the name since the list.
        only = {"uid": pod["metadata"]["uid"]}
        if "deletionTimestamp" in pod["metadata"]:
            options = {"gracePeriodSeconds": 0, "preconditions": only}
            self.plane.call("DELETE", path, options, may_fail=(404, 409))
        elif pod["status"]["phase"] == "Pending":
            now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
            ready = {"type": "Ready", "status": "True", "lastTransitionTime": now}
            change = {"metadata": only, "status": {"phase": "Running", "conditions": [ready]}}
            self.plane.call("PATCH", f"{path}/status", change, may_fail=(404, 409))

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
