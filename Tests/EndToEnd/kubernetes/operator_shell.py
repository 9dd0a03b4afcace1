"""The shell of an operator, in a copy of docker/kubernetes."""

import os
import shutil
from collections.abc import Callable
from pathlib import Path
from typing import Any

from control_plane import FOLDER
from guest.machine import GUEST_SECONDS
from harness import ROOT, Programs, until
from harness.pages import blocks
from real_worker import RealWorker
from simulated_workers import SimulatedWorkers


class Operator(Programs):
    def __init__(self, folder: Path, workers: RealWorker | SimulatedWorkers) -> None:
        shutil.copytree(ROOT / "docker/kubernetes", folder)
        super().__init__(folder, "")
        (folder / "bin/kubectl").symlink_to(FOLDER / "kubectl")
        self.workers, self.plane = workers, workers.plane

    def environment(self) -> dict[str, str]:
        return {
            "PATH": f"{self.folder / 'bin'}:{os.defpath}",
            "HOME": str(self.folder),
            "KUBECONFIG": str(self.plane.kubeconfig),
        }

    def until(self, condition: Callable[[], object], what: str) -> Any:
        def holds() -> object:
            self.workers.require_running()
            return condition()

        return until(holds, what, GUEST_SECONDS, pause=0.2)

    def shell(self, script: str) -> str:
        """Runs a script up to its first failure, and returns its output."""
        program = self.start("sh", "-exc", script)
        self.until(lambda: program.process.poll() is not None, f"see {program.errors}")
        assert program.wait() == 0, program.text + program.messages
        return program.text

    def follow(self, section: str, block: int = 0, *changes: tuple[str, str]) -> str:
        """Runs a block of the manual. Each change replaces a text that the block must contain."""
        script = blocks(f"setup/kubernetes.md#{section}", "sh")[block]
        for old, new in changes:
            assert old in script, f"{section} lacks {old}"
            script = script.replace(old, new)
        return self.shell(script)

    def martlet(self, words: str, pod: str = "martlet-0") -> str:
        return self.shell(f"kubectl exec {pod} -- martlet {words}")

    def stores(self) -> dict[str, str]:
        """The number of each pod's store, once the cluster is healthy."""
        self.shell("until kubectl exec martlet-0 -- martlet stores --check; do sleep 1; done")
        rows = [line.split("\t") for line in self.martlet("stores").splitlines()]
        return {row[1].split("//")[1].split(".")[0]: row[0] for row in rows if "//" in row[1]}

    def places(self) -> dict[str, str]:
        """The host of each running pod."""
        return {
            pod["metadata"]["name"]: pod["spec"]["nodeName"]
            for pod in self.plane.all("pods")
            if pod["status"]["phase"] == "Running" and "deletionTimestamp" not in pod["metadata"]
        }
