"""A thousand clients that ask for the largest values and do not read them."""

import contextlib
import re
import resource
import socket
import struct
from pathlib import Path

import pytest
from harness import LOOPS, MIB, WAIT_SECONDS, until

CLIENTS = 1000
KEYS = 24
# The least memory that the manual gives for so many event loops. It is at least 1 GiB, because the
# node sees the whole machine, and does not shrink its limits.
PEAK_BYTES = max(1024, 256 + 256 * LOOPS) * MIB


@pytest.fixture
def node(start):
    """A node whose allocations fail beyond the limit."""
    node = start()
    # This limit also counts the unused stacks of its threads.
    limit = status_bytes(node, "VmData") + PEAK_BYTES
    resource.prlimit(node.process.pid, resource.RLIMIT_DATA, (limit, limit))
    return node


@pytest.fixture
def connect():
    """A function that sends bytes on a new connection, and reads nothing."""
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    with contextlib.ExitStack() as sockets:

        def connect(node, request):
            client = sockets.enter_context(socket.socket())
            client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 16 << 10)
            client.settimeout(WAIT_SECONDS)
            client.connect(("127.0.0.1", node.port))
            client.sendall(request)
            return client

        yield connect


def http1(path):
    return f"GET {path} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode()


def http2_without_window(path):
    def frame(kind, flags, stream, payload):
        return struct.pack(">IBI", len(payload) << 8 | kind, flags, stream) + payload

    fields = b"\x82\x86\x01\x09localhost\x04" + bytes([len(path)]) + path.encode()
    settings = frame(4, 0, 0, struct.pack(">HI", 4, 0)) + frame(4, 1, 0, b"")
    return b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + settings + frame(1, 5, 1, fields)


def status_bytes(node, field):
    status = Path(f"/proc/{node.process.pid}/status").read_text()
    return int(re.search(rf"{field}:\s*(\d+)", status)[1]) << 10


def peak_bytes(node):
    return status_bytes(node, "VmHWM")


def fill(node, count):
    """Returns the version before each put."""
    versions = [node.get("/v1/changes?wait_seconds=0")["version"]]
    for number in range(count):
        value = b'{"v":"%s"}' % (bytes([97 + number]) * (4 * MIB - 8))
        versions.append(node.succeed("PUT", f"/v1/kv/k{number}", value)["version"])
    return versions


@pytest.mark.parametrize("route", ["changes?wait_seconds=300&", "watch?"])
def test_clients_that_wait_for_a_commit_share_it(node, connect, route):
    (version,) = fill(node, 0)
    clients = [connect(node, http1(f"/v1/{route}since={version}")) for _ in range(CLIENTS)]
    until(lambda: node.metric("martlet_watches_open") == CLIENTS, "the watches")
    fill(node, 1)
    for client in clients:
        with client.makefile("rb") as response:
            assert response.read(2000).endswith(b"a" * 100)
    assert peak_bytes(node) < PEAK_BYTES // 2


def test_reader_threads_wait_for_a_slow_loop(start, connect):
    node, count = start("--enable-failpoints"), 300
    fill(node, 1)
    # After a restart the value is on the disk, so threads read it.
    node.stop()
    node.start()
    points = "/v1/debug/failpoints"
    node.succeed("PUT", f"{points}/read.queue", {"actions": "yield"})
    node.succeed("PUT", f"{points}/read.end", {"actions": "yield"})
    node.succeed("PUT", f"{points}/read.begin", {"actions": "pause"})
    for _ in range(count):
        connect(node, http2_without_window("/v1/kv/k0?timeout_ms=60000"))
    until(lambda: node.get(f"{points}/read.queue")["hits"] >= count, "the waiting reads")
    node.succeed("PUT", f"{points}/core.inbox", {"actions": "5*sleep(1000)"})
    node.succeed("DELETE", f"{points}/read.begin")
    until(lambda: node.get(f"{points}/read.end")["hits"] >= count, "the results")
    assert peak_bytes(node) < PEAK_BYTES * 3 // 4


SLOW_CLIENTS = {
    "http2": lambda number, _: http2_without_window(f"/v1/kv/k{number % KEYS}"),
    "initial": lambda number, _: http1(f"/v1/watch?initial=true&prefix=k{number % KEYS}"),
    "watch": lambda number, since: http1(f"/v1/watch?since={since}&end=l{number}"),
    "poll": lambda number, since: http1(f"/v1/changes?since={since}&end=l{number}"),
    "scan": lambda *_: http1("/v1/scan?stream=true"),
    "query": lambda *_: http1("/v1/query?columns=v:text"),
    "backup": lambda *_: http1("/v1/backup"),
}


@pytest.mark.parametrize("kind", SLOW_CLIENTS)
def test_slow_readers_give_way(node, connect, kind):
    versions = fill(node, KEYS)
    reader = node.connect()
    assert reader.send("GET", "/v1/kv/k0").status == 200
    for number in range(CLIENTS):
        # An idle connection would be replaced by one that the node does not know to read.
        if number % 100 == 0:
            assert reader.send("GET", "/metrics").status == 200
        connect(node, SLOW_CLIENTS[kind](number, versions[number % KEYS]))

    def has_room():
        assert node.send("GET", "/metrics").status == 200
        assert reader.send("GET", "/v1/kv/k0").status == 200
        batch = {"ops": [{"op": "get", "key": "k0"}]}
        assert node.send("POST", "/v1/batch", batch).json()["results"][0]["found"]
        if kind in ("scan", "query", "backup"):
            path = "/v1/backup?prefix=z" if kind == "backup" else "/v1/scan?stream=true&prefix=z"
            assert node.send("GET", path).status == 200
            return True
        return node.metric("martlet_http_timeouts_total", "write") > 0

    with reader:
        until(has_room, "room for another client", pause=0.2)
    assert peak_bytes(node) < PEAK_BYTES
