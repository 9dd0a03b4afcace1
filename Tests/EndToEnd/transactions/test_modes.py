"""The modes of locks, `compare` in steps, and `must_be_absent`."""

import itertools

import pytest
from open_txns import Txn, background, change_leader, holders, lock, ok, problem, put, store, stored

MODES = ["exists", "shared", "update", "exclusive"]
COMPATIBLE = [{"exists"}, {"shared"}, {"exists", "shared"}, {"exists", "update"}]
DELETE = {"op": "delete", "key": "k"}


def unlock(key, keep=None):
    return {"op": "unlock", "key": key, "keep": keep}


def create(key):
    return put(key) | {"must_be_absent": True}


def test_each_pair_of_modes(cluster):
    pairs = {f"k/{a}/{b}": (a, b) for a, b in itertools.product(MODES, MODES)}
    Txn(cluster, *(lock(key, pair[0]) for key, pair in pairs.items()))
    second = Txn(cluster).batch(*(lock(key, pair[1]) for key, pair in pairs.items()), wait=0)
    granted = [result["ok"] for result in ok(second).json()["results"]]
    assert granted == [set(pair) in COMPATIBLE for pair in pairs.values()]


@pytest.mark.parametrize(
    "delete", [[DELETE], [DELETE, put("a")], [{"op": "delete_range", "prefix": "k"}]]
)
def test_exists_lets_puts_pass_and_deletes_wait(cluster, delete):
    store(cluster, k=1)
    txn = Txn(cluster, put("z"))
    assert ok(txn.step("GET", "/v1/kv/k", lock="exists")).text == "1"
    store(cluster, a=2, k=2)
    ok(Txn(cluster, put("k", 3)).commit())
    deletion = txn.blocks(cluster[0].send, "POST", "/v1/txn", {"then": delete})
    ok(txn.commit())
    ok(deletion.result())


def test_exists_protects_no_value(cluster):
    missing = Txn(cluster, lock("k", "exists"))
    store(cluster, k=1)
    reader = Txn(cluster, lock("k", "exists"), {"op": "get", "key": "k"})
    store(cluster, k=2)
    for txn in (missing, reader):
        assert problem(txn.commit(), 409, "txn_conflict")["conflicts"][0]["key"] == "k"


def test_a_hundred_clients_share_a_key_across_a_transfer(cluster):
    sharers = [Txn(cluster, lock("k", "shared")) for _ in range(100)]
    write = sharers[0].blocks(Txn(cluster).put, "k")
    change_leader(cluster, "k")
    for txn in sharers:
        assert not write.done()
        ok(txn.commit())
    ok(write.result())


def test_an_upgrade_waits_only_for_holders_and_can_be_taken_back(cluster):
    one, two = (Txn(cluster, lock("k", "shared")) for _ in range(2))
    deletion = one.blocks(Txn(cluster).batch, DELETE)
    problem(one.put("k", wait=0), 409, "lock_timeout")
    problem(one.commit({"ops": [put("k")]}, wait_seconds=0), 409, "lock_timeout")
    assert one.listed["mode"] == "shared"
    commit = two.blocks(one.commit, {"ops": [put("k")]})
    ok(two.batch(unlock("k", "exists")))
    ok(commit.result())
    ok(two.batch(unlock("k", "exclusive")))
    assert two.listed["mode"] == "exists" and not deletion.done()
    ok(two.rollback())
    ok(deletion.result())


def test_one_of_five_sharers_that_write_survives(cluster):
    sharers = [Txn(cluster, lock("k", "shared")) for _ in range(5)]
    commits = [background(txn.commit, {"ops": [put("k")]}) for txn in sharers]
    assert sorted(each.result().code or "" for each in commits) == ["", *["txn_deadlock"] * 4]


@pytest.mark.parametrize("others", [[], [{"key": "z", "exists": False}]])
def test_compare_sees_the_state_after_the_wait_and_is_no_read(cluster, others):
    compare = [*others, {"key": "a", "version": store(cluster, a=1)["version"]}]
    txn, holder = Txn(cluster, lock("k", "shared"), compare=compare), Txn(cluster, put("l"))
    body = {"ops": [put("k"), put("l")], "compare": compare}
    step = holder.blocks(txn.step, "POST", "/v1/batch", body, wait_seconds=300)
    version = ok(holder.commit({"ops": [put("a", 2)]})).json()["version"]
    refusal = problem(step.result(), 412, "precondition_failed")
    assert (refusal["failed_compare"], refusal["actual_version"]) == (len(others), version)
    assert (txn.listed["key_count"], txn.listed["mode"]) == (1, "shared")
    ok(txn.commit())
    problem(cluster[0].send("POST", "/v1/txns", body), 412, "precondition_failed")
    assert (stored(cluster), holders(cluster)) == ({"a": "2", "l": "1"}, {})


def test_the_commit_checks_that_new_keys_are_absent(cluster):
    first = Txn(cluster, create("k"))
    ok(first.commit({"ops": [create("z")]}))
    problem(first.commit({"ops": [put("z")]}), 409, "txn_ended")
    for steps, last in [
        ([create("k"), put("k")], put("a")),
        ([put("a")], create("k")),
        ([lock("k")], create("k")),
    ]:
        refusal = problem(Txn(cluster, *steps).commit({"ops": [last]}), 409, "txn_conflict")
        assert [each["key"] for each in refusal["conflicts"]] == ["k"]
    assert stored(cluster) == {"k": "1", "z": "1"}


def test_mistakes(cluster):
    typed = {"op": "get", "key": "k", "lock_mode": "shared"}
    txn = Txn(cluster, typed)
    assert txn.listed["mode"] == "shared"
    for op in (lock("k", "share"), lock("k", 1), unlock("k", True), lock("k") | typed):
        problem(txn.batch(op), 400, "invalid_argument")
    for op in (lock("k") | {"keep": "shared"}, DELETE | {"must_be_absent": True}):
        problem(txn.batch(op), 400, "unknown_field")
    for body in ({"ops": [create("k")]}, {"ops": [put("k")], "compare": []}):
        problem(cluster[0].send("POST", "/v1/batch", body), 400, "unknown_field")
