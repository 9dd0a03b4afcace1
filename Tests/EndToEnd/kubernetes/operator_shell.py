"""The shell of an operator, in a copy of docker/kubernetes, and clients that write meanwhile."""

import contextlib
import http.client
import itertools
import json
import os
import random
import shutil
import socket
import ssl
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from control_plane import FOLDER
from harness import ROOT, Programs, guarantee, patience, until
from harness.pages import blocks
from machines import PORT
from simulated_workers import Workers

WRITE_SECONDS = 0.05


class Operator(Programs):
    def __init__(self, folder: Path, workers: Workers) -> None:
        shutil.copytree(ROOT / "docker/kubernetes", folder)
        super().__init__(folder, "")
        (folder / "bin/kubectl").symlink_to(Path(__file__).with_name("kubectl.sh"))
        self.workers, self.plane = workers, workers.plane

    def environment(self) -> dict[str, str]:
        return {
            "PATH": f"{self.folder / 'bin'}:{os.defpath}",
            "HOME": str(self.folder),
            "KUBECONFIG": str(self.plane.kubeconfig),
            "REAL_KUBECTL": str(FOLDER / "kubectl"),
            "PODS": str(self.workers.folder / "pods"),
        }

    def until(self, condition: Callable[[], object], what: str) -> None:
        def holds() -> object:
            self.workers.require_running()
            return condition()

        until(holds, what, seconds=patience(300), pause=0.2)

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


class Writes:
    """A client of the Service. It verifies the certificate if the operator has made one."""

    def __init__(self, operator: Operator) -> None:
        self.operator = operator
        self.numbers = itertools.count()
        self.acknowledged: list[str] = []
        self.failures: list[str] = []

    def send(self, method: str, path: str, body: str | None = None) -> bytes:
        if not (serving := self.operator.workers.serving):
            raise ConnectionRefusedError("no pod is ready")
        folder = self.operator.folder
        fields = {"Authorization": f"Bearer {(folder / 'admin.token').read_text().strip()}"}
        connection = http.client.HTTPConnection("martlet", PORT)
        with contextlib.closing(connection):
            connection.sock = socket.create_connection((random.choice(serving), PORT), patience(30))
            if (folder / "ca.crt").exists():
                trust = ssl.create_default_context(cafile=folder / "ca.crt")
                connection.sock = trust.wrap_socket(connection.sock, server_hostname="martlet")
            connection.request(method, path, body, fields)
            response = connection.getresponse()
            if response.status >= 300:
                raise http.client.HTTPException(response.read())
            return response.read()

    def write(self, end: threading.Event) -> None:
        while not end.wait(WRITE_SECONDS):
            key = f"load/{next(self.numbers)}"
            try:
                self.send("PUT", f"/v1/kv/{key}", key)
                self.acknowledged.append(key)
            except (OSError, http.client.HTTPException) as error:
                self.failures.append(repr(error))

    def advance(self) -> None:
        goal = len(self.acknowledged) + 20
        self.operator.until(lambda: len(self.acknowledged) >= goal, "further writes")

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        """Writes before, during and after its body, and then checks all acknowledged writes."""
        end = threading.Event()
        self.failures.clear()
        with ThreadPoolExecutor(1) as thread:
            client = thread.submit(self.write, end)
            try:
                self.advance()
                yield
                self.advance()
            finally:
                end.set()
            client.result()
        self.check()

    def check(self) -> None:
        path = "/v1/scan?prefix=load/"
        pages = [json.loads(self.send("GET", path))]
        while cursor := pages[-1].get("next_cursor"):
            pages.append(json.loads(self.send("GET", f"{path}&cursor={cursor}")))
        values = {row["key"]: row["value"] for page in pages for row in page["entries"]}
        lost = [key for key in self.acknowledged if values.get(key) != key]
        guarantee(not lost, f"{len(lost)} of {len(self.acknowledged)} writes are lost: {lost[:9]}")
