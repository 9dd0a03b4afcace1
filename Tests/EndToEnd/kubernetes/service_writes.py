"""A client that writes while the operator works, and the check that no write is lost."""

import contextlib
import http.client
import itertools
import json
import socket
import ssl
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from harness import guarantee, patience
from operator_shell import Operator
from real_worker import NODE_PORT

# The nodes share one emulated processor with the kubelet.
WRITE_SECONDS = 0.25
FAILURES = OSError, http.client.HTTPException


class Writes:
    """A client of the Service. It verifies the certificate if the operator has made one."""

    def __init__(self, operator: Operator) -> None:
        self.operator = operator
        self.numbers = itertools.count()
        self.acknowledged: list[str] = []
        self.failures: list[str] = []

    def send(self, method: str, path: str, body: str | None = None) -> bytes:
        folder, port = self.operator.folder, self.operator.workers.ports[NODE_PORT]
        fields = {"Authorization": f"Bearer {(folder / 'admin.token').read_text().strip()}"}
        connection = http.client.HTTPConnection("martlet", 7171)
        with contextlib.closing(connection):
            connection.sock = socket.create_connection(("127.0.0.1", port), patience(60))
            if (folder / "ca.crt").exists():
                trust = ssl.create_default_context(cafile=folder / "ca.crt")
                connection.sock = trust.wrap_socket(connection.sock, server_hostname="martlet")
            connection.request(method, path, body, fields)
            response = connection.getresponse()
            if response.status >= 300:
                raise http.client.HTTPException(response.read())
            return response.read()

    def read(self, path: str) -> Any:
        """Repeats the request, because kube-proxy learns late which pods are ready."""

        def attempt() -> object:
            with contextlib.suppress(*FAILURES):
                return json.loads(self.send("GET", path))
            return None

        return self.operator.until(attempt, f"a response to {path}")

    def write(self, end: threading.Event) -> None:
        while not end.wait(WRITE_SECONDS):
            key = f"load/{next(self.numbers)}"
            try:
                self.send("PUT", f"/v1/kv/{key}", key)
                self.acknowledged.append(key)
            except FAILURES as error:
                self.failures.append(repr(error))

    def advance(self) -> None:
        goal = len(self.acknowledged) + 10
        self.operator.until(lambda: len(self.acknowledged) >= goal, "further writes")

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        """Writes before, during and after its body, and then checks all acknowledged writes."""
        end = threading.Event()
        with ThreadPoolExecutor(1) as thread:
            client = thread.submit(self.write, end)
            try:
                self.advance()
                self.failures.clear()
                yield
                self.advance()
            finally:
                end.set()
            client.result()
        self.check()

    def check(self) -> None:
        path = "/v1/scan?prefix=load/"
        pages = [self.read(path)]
        while cursor := pages[-1].get("next_cursor"):
            pages.append(self.read(f"{path}&cursor={cursor}"))
        values = {row["key"]: row["value"] for page in pages for row in page["entries"]}
        lost = [key for key in self.acknowledged if values.get(key) != key]
        guarantee(not lost, f"{len(lost)} of {len(self.acknowledged)} writes are lost: {lost[:9]}")
