"""A read shows every write up to a version that any client was told before."""

import contextlib
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from harness import guarantee, until

ROUNDS = 12
# Enough connections for every event loop of a node to get one.
READER_COUNT = 8

WRITES = {
    "put": lambda client, value: client.succeed("PUT", "/v1/kv/config", value),
    "range": lambda client, value: client.succeed(
        "POST",
        "/v1/txn",
        {"then": [{"op": "count", "prefix": "c"}, {"op": "put", "key": "config", "value": value}]},
    ),
}


@pytest.fixture(params=[(1, None), (3, None), (4, 3)], ids=["alone", "three", "placed"])
def nodes(request, new_cluster):
    """With placement, all versioned keys are in one region, and another one issues the versions."""
    stores, replicas = request.param
    cluster = new_cluster(0, replicas=replicas)
    cluster.create(stores, "--enable-failpoints")
    # A slow sync lengthens the time in which a write has a timestamp, and is not applied.
    for node in cluster.nodes:
        node.succeed("PUT", "/v1/debug/failpoints/log.sync", {"actions": "sleep(20)"})
    return cluster.nodes


@contextlib.contextmanager
def writing(node, write):
    """Writes one number after the other, and yields their versions."""
    versions, has_ended = [], threading.Event()

    def run():
        with node.connect() as client:
            while not has_ended.is_set():
                versions.append(int(write(client, str(len(versions)))["version"]))

    with ThreadPoolExecutor() as pool:
        writer = pool.submit(run)
        try:
            until(lambda: versions or writer.done(), "the first write")
            yield versions
        finally:
            has_ended.set()
        writer.result()


@pytest.mark.parametrize("write", WRITES)
def test_a_read_shows_all_writes_up_to_a_told_version(nodes, write):
    seen = []
    with contextlib.ExitStack() as stack, writing(nodes[0], WRITES[write]) as versions:
        readers = [
            stack.enter_context(nodes[number % len(nodes)].connect())
            for number in range(READER_COUNT)
        ]
        for reader in readers * ROUNDS:
            told = int(nodes[-1].get("/v1/version")["version"])
            seen.append((told, int(reader.succeed("GET", "/v1/entry?key=config")["version"])))
    stale = [(told, read) for told, read in seen if any(read < v <= told for v in versions)]
    guarantee(not stale, f"after these versions, reads returned replaced ones: {stale}")
    assert len({read for _, read in seen}) > 1
