"""Three real nodes with regions on loopback, and a client for them.

MARTLET_BINARY selects the program. The data is in a temporary folder, which TMPDIR selects.
"""

import contextlib
import http.client
import json
import os
import re
import socket
import subprocess
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import quote

ROOT = Path(__file__).resolve().parents[2]
PROGRAM = os.path.abspath(os.environ.get("MARTLET_BINARY") or ROOT / ".build/release/martlet")
# The longest wait for a node to start, a region to split or a lock to go.
WAIT_SECONDS = 120
MIB = 1 << 20


class Failure(Exception):
    """The cluster has broken a promise."""


def require(condition, message):
    if not condition:
        raise Failure(message)


def wait_for(what, probe):
    """Returns the first true result of `probe`."""
    deadline = time.monotonic() + WAIT_SECONDS
    while not (result := probe()):
        require(time.monotonic() < deadline, f"waited {WAIT_SECONDS} s for {what}")
        time.sleep(0.05)
    return result


def encode(body):
    return json.dumps(body, separators=(",", ":")).encode()


def target(path, **query):
    pairs = (f"{name}={quote(str(value))}" for name, value in query.items())
    return f"{path}?{'&'.join(pairs)}"


@dataclass
class Response:
    status: int
    headers: http.client.HTTPMessage
    body: bytes

    def json(self):
        return json.loads(self.body)

    @property
    def code(self):
        """The code of a problem, or None for another response."""
        is_problem = self.headers.get("Content-Type") == "application/problem+json"
        return self.json()["code"] if is_problem else None

    def __str__(self):
        return f"{self.status} {self.body[:400].decode(errors='replace')}"


class Client:
    """One connection to one node, for one thread."""

    def __init__(self, node, timeout=WAIT_SECONDS + 30):
        self.connection = http.client.HTTPConnection("127.0.0.1", node.port, timeout=timeout)
        self.used = time.monotonic()

    def send(self, method, path, body=None, headers=None):
        """A body of bytes is sent as it is, and any other as JSON."""
        headers = dict(headers or {})
        if body is not None and not isinstance(body, bytes):
            body = encode(body)
            headers["Content-Type"] = "application/json"
        # The node closes a connection that is idle for a minute.
        if time.monotonic() - self.used > 30:
            self.connection.close()
        try:
            # A node may refuse a request and close the connection before it has read the body.
            with contextlib.suppress(BrokenPipeError, ConnectionResetError):
                self.connection.request(method, path, body, headers)
            response = self.connection.getresponse()
            return Response(response.status, response.headers, response.read())
        except BaseException:
            self.connection.close()
            raise
        finally:
            self.used = time.monotonic()

    def succeed(self, method, path, body=None):
        """Returns the JSON of a success. Repeats the request while the node asks for that."""

        def attempt():
            response = self.send(method, path, body)
            if response.code and response.json()["retry"] == "same_request":
                return None
            require(response.status < 300, f"{method} {path[:100]}: {response}")
            return response

        return wait_for(f"{method} {path[:100]}", attempt).json()

    def close(self):
        self.connection.close()


class Node:
    def __init__(self, number, folder, options):
        self.number = number
        self.data = folder / str(number)
        self.log = folder / f"{number}.log"
        with socket.socket() as probe:
            probe.bind(("127.0.0.1", 0))
            self.port = probe.getsockname()[1]
        self.url = f"http://127.0.0.1:{self.port}"
        command = [PROGRAM, "serve", "--data-dir", self.data, "--listen", f"127.0.0.1:{self.port}"]
        with self.log.open("w") as log:
            self.process = subprocess.Popen([*command, *options], stdout=log, stderr=log, env={})

    def wait_until_ready(self):
        def is_ready():
            self.require_running()
            return '"event":"ready"' in self.log.read_text()

        wait_for(f"the start of node {self.number}", is_ready)

    def require_running(self):
        if (status := self.process.poll()) is not None:
            tail = self.log.read_text(errors="replace")[-3000:]
            raise Failure(f"node {self.number} ended with status {status}:\n{tail}")

    def succeed(self, method, path, body=None):
        with contextlib.closing(Client(self)) as client:
            return client.succeed(method, path, body)

    def regions(self):
        return self.succeed("GET", "/v1/regions?limit=1000")["regions"]

    def metrics(self):
        """The value of each metric, summed over its labels."""
        with contextlib.closing(Client(self)) as client:
            text = client.send("GET", "/metrics").body.decode()
        sums = {}
        for name, value in re.findall(r"^(\w+)(?:\{.*\})? (\S+)$", text, re.MULTILINE):
            sums[name] = sums.get(name, 0) + float(value)
        return sums


def wait_for_voters(nodes, region_count):
    def is_complete(node):
        regions = node.regions()
        return len(regions) >= region_count and all(
            region.get("leader_store_id")
            and [each["role"] != "learner" for each in region["replicas"]] == [True] * 3
            for region in regions
        )

    wait_for("three voters in every region", lambda: all(map(is_complete, nodes)))


def split(nodes, space, key):
    count = len(nodes[0].regions())
    holder = nodes[0].succeed("GET", target("/v1/regions", key=key, space=space))["regions"][0]
    path = f"/v1/regions/{holder['region_id']}/split"
    nodes[0].succeed("POST", path, {"key": key, "space": space})
    wait_for_voters(nodes, count + 1)


def spread_leaders(nodes):
    """Gives each node a share of the leaders at once, as the cluster would after some time."""
    for index, region in enumerate(nodes[0].regions()):
        path = f"/v1/regions/{region['region_id']}/transfer-leader"
        nodes[0].succeed("POST", path, {"store_id": str(index % 3 + 1)})


@contextlib.contextmanager
def three_nodes(raw_splits, kv_splits, options=()):
    """Yields the nodes of a cluster whose regions begin at the given keys of each key space."""
    with tempfile.TemporaryDirectory(prefix="martlet-") as folder:
        nodes = []
        try:
            for number in (1, 2, 3):
                join = ["--join", nodes[0].url] if nodes else []
                nodes.append(Node(number, Path(folder), [*options, *join]))
                nodes[-1].wait_until_ready()
            wait_for_voters(nodes, 1)
            for space, keys in (("raw", raw_splits), ("kv", kv_splits)):
                for key in keys:
                    split(nodes, space, key)
            spread_leaders(nodes)
            yield nodes
        finally:
            try:
                # The end of a node explains more than the broken connection that follows from it.
                for node in nodes:
                    node.require_running()
            finally:
                for node in nodes:
                    node.process.kill()
                    node.process.wait()
