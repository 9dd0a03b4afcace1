"""The number of allocations per request, which no change may raise unnoticed.

Requests go in rounds: 96 in one write, then all responses. That fixes the number of log entries and
messages, so the counts hardly depend on the machine.
"""

import contextlib
import json
import socket
import struct
import subprocess

import pytest
from harness import WAIT_SECONDS, Cluster

pytestmark = pytest.mark.long

COUNTER = r"""
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
extern void *__libc_malloc(size_t);
static long early, *count = &early;
__attribute__((constructor)) static void start(void) {
    count = mmap(0, 8, PROT_READ | PROT_WRITE, MAP_SHARED, open(getenv("COUNT_FILE"), O_RDWR), 0);
}
void *malloc(size_t size) {
    __atomic_add_fetch(count, 1, __ATOMIC_RELAXED);
    return __libc_malloc(size);
}
"""
ROUND, ROUNDS = 96, 20
VALUE = "v" * 100
DATA, HEADERS, RESET, SETTINGS, GOAWAY, WINDOW_UPDATE = 0, 1, 3, 4, 7, 8
END_STREAM, END_HEADERS = 1, 4


def frame(kind, flags, stream, payload=b""):
    return len(payload).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + payload


def request_frames(stream, method, path, body):
    # HPACK literals whose names are in the static table: method, path, authority, content-type.
    fields = {b"\x02": method, b"\x04": path, b"\x01": "127.0.0.1"}
    fields |= {b"\x0f\x10": "application/json"} if method == "POST" else {}
    block = b"\x86" + b"".join(name + bytes([len(v)]) + v.encode() for name, v in fields.items())
    head = frame(HEADERS, END_HEADERS | (0 if body else END_STREAM), stream, block)
    return head + (frame(DATA, END_STREAM, stream, body.encode()) if body else b"")


def send_rounds(node, request):
    with (
        socket.create_connection(("127.0.0.1", node.port), WAIT_SECONDS) as link,
        link.makefile("rb") as responses,
    ):
        window = frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", 1 << 30))
        link.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS, 0, 0) + window)
        for first in range(0, ROUND * ROUNDS, ROUND):
            numbers = range(first, first + ROUND)
            link.sendall(b"".join(request_frames(2 * n + 1, *request(n)) for n in numbers))
            left = ROUND
            while left:
                head = responses.read(9)
                payload, kind, flags = responses.read(int.from_bytes(head[:3], "big")), *head[3:5]
                assert kind not in (RESET, GOAWAY) and b'"code"' not in payload, payload
                if (kind, flags) == (SETTINGS, 0):
                    link.sendall(frame(SETTINGS, 1, 0))
                left -= kind in (DATA, HEADERS) and flags & END_STREAM


def put(prefix):
    return lambda number: ("PUT", f"{prefix}{number:08}", VALUE)


def get(prefix):
    return lambda number: ("GET", f"{prefix}{number:08}", "")


def two_keys(number):
    keys = [f"a{number:08}", f"z{number:08}"]
    body = {
        "compare": [{"key": key, "exists": True} for key in keys],
        "then": [{"op": "put", "key": key, "value": VALUE} for key in keys],
    }
    return "POST", "/v1/txn", json.dumps(body)


@contextlib.contextmanager
def counting_cluster(stores, folder):
    library, counter = folder / "count.so", folder / "count"
    command = ["cc", "-O2", "-shared", "-fPIC", "-xc", "-", "-o", library]
    subprocess.run(command, input=COUNTER, text=True, check=True, timeout=WAIT_SECONDS)
    counter.write_bytes(bytes(8))

    def per_request(request):
        """Work in the background only adds, so the least of a few counts is the request's."""
        counts = []
        for _ in range(4):
            [before] = struct.unpack("q", counter.read_bytes())
            send_rounds(cluster[0], request)
            counts.append(struct.unpack("q", counter.read_bytes())[0] - before)
        return round(min(counts[1:]) / ROUND / ROUNDS)

    with Cluster(folder=folder / "cluster") as cluster:
        cluster.variables = {"LD_PRELOAD": str(library), "COUNT_FILE": str(counter)}
        cluster.create(stores)
        for prefix in ["/v1/raw/kv/a", "/v1/kv/a", "/v1/kv/z"]:
            send_rounds(cluster[0], put(prefix))
        yield cluster, per_request


def test_one_node(tmp_path):
    limits = {
        "raw GET": (get("/v1/raw/kv/a"), 11),
        "versioned GET": (get("/v1/kv/a"), 22),
        "raw PUT": (put("/v1/raw/kv/a"), 13),
        "versioned PUT": (put("/v1/kv/a"), 26),
        "two keys": (two_keys, 68),
    }
    with counting_cluster(1, tmp_path) as (_, per_request):
        counts = {name: per_request(request) for name, (request, _) in limits.items()}
    assert all(0 < counts[name] <= limit for name, (_, limit) in limits.items()), counts


def test_two_regions_on_three_nodes(tmp_path):
    with counting_cluster(3, tmp_path) as (cluster, per_request):
        cluster.split("m", "kv")
        assert 0 < per_request(two_keys) <= 400
