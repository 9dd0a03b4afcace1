"""The smallest operations take far more memory than their text. A small node survives them."""

import contextlib
import re
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest
from harness import MIB, WAIT_SECONDS, until
from heavy_clients import JSON, Crowd
from test_loads import LEAST_MEBIBYTES, start_three, start_with_full_cache, survive

FAILPOINTS = "--enable-failpoints"
SYNC = "/v1/debug/failpoints/log.sync"
OPERATIONS = 10_000
# Their bodies exceed the 32 MiB that a node with the least memory holds.
WRITERS = 90
LONG = pytest.mark.long


@contextlib.contextmanager
def stalled(*nodes):
    for node in nodes:
        node.succeed("PUT", SYNC, {"actions": "pause"})
    try:
        yield
    finally:
        for node in nodes:
            node.require_running()
            node.succeed("DELETE", SYNC)


def survive_a_stall(crowd, path):
    """The disks stall until the nodes take no further writers, and their memory stops growing."""
    writers = [[crowd.small_puts(path, f"{w:x}/", OPERATIONS)] for w in range(WRITERS)]
    peaks = []

    def is_saturated():
        held = sum(node.metric("martlet_http_held_bytes", "requests") for node in crowd.nodes)
        peaks.append([node.peak_mebibytes for node in crowd.nodes])
        return (crowd.refusals or held >= 31 * MIB) and peaks[-5:] == 5 * peaks[-1:]

    with ThreadPoolExecutor(1) as pool:
        with stalled(*crowd.nodes):
            survival = pool.submit(survive, crowd, writers)
            until(is_saturated, "the limit of a node", pause=0.2)
        survival.result()
    assert len(crowd.counts) == WRITERS


@pytest.mark.parametrize("path", ["/v1/raw/batch", "/v1/batch", "/v1/txn"])
def test_the_largest_lists_wait_for_a_stalled_disk(start_limited, path):
    survive_a_stall(start_with_full_cache(start_limited, LEAST_MEBIBYTES, FAILPOINTS), path)


@LONG
def test_a_leader_bounds_the_operations_of_other_nodes(start_limited):
    survive_a_stall(Crowd(*start_three(start_limited, FAILPOINTS)), "/v1/raw/batch")


def test_writes_whose_clients_have_given_up_still_count(start_limited):
    node = start_limited(LEAST_MEBIBYTES, FAILPOINTS)
    with stalled(node), node.connect() as client:
        for batch in range(100):
            deletes = [{"op": "delete", "key": f"{batch:x}/{n:x}"} for n in range(OPERATIONS)]
            response = client.send("POST", "/v1/raw/batch?timeout_ms=50", {"ops": deletes})
            assert response.status in (200, 429, 503, 504), response
    node.succeed("PUT", "/v1/raw/kv/k", b"1")


def test_the_most_single_writes_wait_for_a_stalled_disk(start_limited, tmp_path):
    node = start_limited(LEAST_MEBIBYTES, FAILPOINTS)
    count = 100_000
    load = ["h2load", f"-n{count}", "-c900", "-m100", "-H:method: DELETE"]
    url = f"{node.url}/v1/raw/kv/k?timeout_ms=300000"
    with contextlib.ExitStack() as ending:
        with stalled(node):
            command = [*load, f"--log-file={tmp_path}/log", url]
            clients = ending.enter_context(subprocess.Popen(command, stdout=subprocess.DEVNULL))
            ending.callback(clients.kill)
            until(lambda: node.send("DELETE", "/v1/raw/kv/k?timeout_ms=50").status == 429, "a 429")
        assert clients.wait(WAIT_SECONDS) == 0
    statuses = re.findall(r"\t(\S+)\t", (tmp_path / "log").read_text())
    assert len(statuses) == count and set(statuses) == {"200", "429"}


@pytest.mark.parametrize(
    ("path", "frame", "element"),
    [
        ("/v1/query", '{"where":[{"column":"a","op":"in","values":[%s]}]}', '"1"'),
        ("/v1/query", '{"group_by":[%s]}', '""'),
        ("/v1/raw/batch", '{"ops":[%s]}', "{}"),
        ("/v1/txn", '{"then":[%s]}', "1"),
    ],
)
def test_the_longest_lists_are_refused_before_they_are_copied(start_limited, path, frame, element):
    node = start_limited(LEAST_MEBIBYTES)
    before = node.peak_mebibytes
    for count in (16 * MIB - 100) // (len(element) + 1), 1_000_000:
        response = node.send("POST", path, frame % ",".join([element] * count), JSON)
        assert response.status in (400, 413), response
    # The store may take 334 MiB.
    assert node.peak_mebibytes - before < 128
