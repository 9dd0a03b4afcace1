"""0.5.0 never takes a reserve of timestamps for the present, and compares for later nodes."""

import os
import time
from pathlib import Path

import pytest
from harness import PROGRAM, SMALL, Cluster, Node
from open_txns import Txn, background, lock, ok, problem, put, store

EARLIER = os.environ.get("MARTLET_LEVEL_11_PROGRAM")
pytestmark = pytest.mark.skipif(not EARLIER, reason="MARTLET_LEVEL_11_PROGRAM names no program")

OPTIONS = [*SMALL, "--enable-failpoints"]
#: The bits of a version below its milliseconds.
COUNTER_BITS = 18


def lock_beside_writes(cluster: Cluster, leader: Node) -> None:
    """The slow disk lets the requests overlap, and makes a reserve as long as possible."""
    leader.succeed("PUT", "/v1/debug/failpoints/log.sync", {"actions": "sleep(150)"})
    txn = Txn(cluster, node=leader)
    writes = background(lambda: [store(cluster, w=number) for number in range(5)])
    cluster.until(lambda: ok(txn.lock("a")) and writes.done(), "the writes", pause=0.02)
    writes.result()
    leader.succeed("DELETE", "/v1/debug/failpoints/log.sync")
    ok(txn.rollback())


def assert_no_version_of_the_future(cluster: Cluster) -> None:
    version = int(store(cluster, w=0)["version"])
    # A new leader may begin in the next millisecond.
    assert version >> COUNTER_BITS <= time.time() * 1000 + 2


def test_a_single_node_returns_to_the_earlier_program(tmp_path: Path) -> None:
    with Cluster(1, options=OPTIONS, folder=tmp_path) as cluster:
        node = cluster[0]
        store(cluster, a=1)
        lock_beside_writes(cluster, node)
        node.stop()
        node.program = EARLIER
        cluster.start([node])
        assert_no_version_of_the_future(cluster)


def test_both_programs_lead_and_compare(tmp_path: Path) -> None:
    with Cluster(options=OPTIONS, folder=tmp_path) as cluster:
        cluster.program = EARLIER
        cluster.create(1)
        cluster.configure(balance=False)
        cluster.program = PROGRAM
        cluster.add(2)
        cluster.wait_until_settled(copies=3)
        earlier, later, gateway = cluster.serving()
        region = cluster.region_of("a", "kv")["region_id"]
        store(cluster, a=1)
        for leader in later, earlier:
            cluster.transfer_leader(region, leader.id)
            assert_no_version_of_the_future(cluster)
            txn = Txn(cluster, lock("k"), node=gateway, compare=[{"key": "a", "exists": True}])
            body = {"ops": [put("l")], "compare": [{"key": "a", "exists": False}]}
            problem(txn.step("POST", "/v1/batch", body), 412, "precondition_failed")
            assert txn.listed["key_count"] == 1
            ok(txn.rollback())
            if leader is later:
                lock_beside_writes(cluster, leader)
