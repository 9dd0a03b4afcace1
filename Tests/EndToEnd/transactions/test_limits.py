"""A step beyond a limit is refused, and the transaction goes on."""

import pytest
from harness import MIB
from open_txns import Txn, change_leader, holders, lock, ok, problem, put, stored


def test_locks(cluster):
    """A key can be locked again at the limit, unlike in tikv#19864."""
    txn = Txn(cluster, *(lock(f"k{number}") for number in range(10_000)))
    assert problem(txn.lock("z"), 413, "request_too_large")["limit"] == 10_000
    ok(txn.batch(lock("k1"), put("k1"), put("z")))
    assert txn.listed["key_count"] == 10_000
    change_leader(cluster, "k")
    txn.await_listed(key_count=10_000)
    ok(txn.commit())
    assert stored(cluster) == {"k1": "1", "z": "1"}


def test_a_stop_beside_too_many_locked_bytes_keeps_the_locks_of_others(cluster):
    leader = cluster.node(cluster.region_of("k", "kv")["leader_store_id"])
    host = next(node for node in cluster if node is not leader)
    small, large = Txn(cluster, lock("k"), node=host), Txn(cluster, node=host)
    for part in range(5):
        ok(large.batch(*(lock(f"l{part}/{number}/".ljust(4000, "x")) for number in range(900))))
    leader.stop()
    try:
        problem(Txn(cluster, node=host).lock("k", wait=0), 409, "lock_timeout")
        # After a loss, this commit would end the holder of any key of the region.
        ok(Txn(cluster, lock("j"), put("i"), node=host).commit())
        ok(small.commit({"ops": [put("k")]}))
        ok(large.rollback())
    finally:
        cluster.start([leader])
        cluster.wait_until_settled()
    assert stored(cluster) == {"i": "1", "k": "1"}


def test_bytes(cluster):
    txn = Txn(cluster)
    for key in "abcdefghijklmnopa":
        ok(txn.put(key, "x" * (4 * MIB - 1)))
    problem(txn.put("z", ""), 413, "request_too_large")
    problem(txn.commit({"ops": [put("z")]}), 413, "request_too_large")
    assert txn.batch(*map(lock, "abcde")).code == "answer_too_large"
    problem(txn.get("z"), 404, "key_not_found")
    ok(txn.rollback())
    assert not stored(cluster) and not holders(cluster)


@pytest.mark.long
@pytest.mark.parametrize("op", ["get", "delete"])
def test_keys(cluster, op):
    txn = Txn(cluster)
    for part in range(10):
        ok(txn.batch(*({"op": op, "key": f"k{part}/{number}"} for number in range(10_000))))
    problem(txn.batch({"op": op, "key": "z"}), 413, "request_too_large")
    assert txn.state == "open"
    ok(txn.rollback())
    assert not holders(cluster)
