"""The anomalies of Martin Kleppmann's Hermitage, with two keys in one region and in two."""

import pytest
from open_txns import Txn, background, ok, problem, put, store, stored


@pytest.fixture(params=["b", "z"])
def b(cluster, request):
    store(cluster, **{"a": 10, request.param: 20})
    return request.param


@pytest.fixture
def one(cluster, b):
    return Txn(cluster, key="a")


@pytest.fixture
def two(cluster, b):
    return Txn(cluster, key=b)


def test_g0_write_cycles(cluster, one, two, b):
    ok(one.put("a", 11))
    write = one.blocks(two.put, "a", 12)
    ok(one.put(b, 21))
    ok(one.commit())
    ok(write.result())
    assert stored(cluster) == {"a": "11", b: "21"}
    ok(two.put(b, 22))
    ok(two.commit())
    assert stored(cluster) == {"a": "12", b: "22"}


@pytest.mark.parametrize("end", [Txn.rollback, Txn.commit])
def test_g1a_aborted_and_g1b_intermediate_reads(one, two, end):
    ok(one.put("a", 101))
    assert two.get("a").text == "10"
    ok(one.put("a", 11))
    ok(end(one))
    assert two.get("a").text == "10"
    ok(two.commit())


def test_g1c_circular_information_flow_with_crossed_commits(one, two, b):
    ok(one.put("a", 11))
    ok(two.put(b, 22))
    assert (one.get(b).text, two.get("a").text) == ("20", "10")
    commits = [background(txn.commit) for txn in (one, two)]
    assert {commit.result().code for commit in commits} == {None, "txn_conflict"}


def test_otv_observed_transaction_vanishes(cluster, one, two, b):
    three = Txn(cluster)
    ok(one.batch(put("a", 11), put(b, 19)))
    write = one.blocks(two.batch, put("a", 12), put(b, 18))
    ok(one.commit())
    assert three.get("a").text == "11"
    ok(write.result())
    ok(two.commit())
    assert three.get(b).text == "19"


@pytest.mark.parametrize("writes", [False, True])
def test_pmp_predicate_many_preceders(one, two, b, writes):
    before = one.scan()
    ok(two.put(f"{b}2", 30))
    ok(two.commit())
    assert one.scan() == before
    if writes:
        ok(one.delete(b))
    assert one.commit().code == ("txn_conflict" if writes else None)


@pytest.mark.parametrize("path", ["/v1/kv/a", "/v1/scan"])
def test_p4_lost_update_after_a_read_without_a_lock(cluster, one, two, path):
    ok(two.step("GET", path))
    ok(one.put("a", 11))
    read = one.blocks(two.lock, "a")
    ok(one.commit())
    assert read.result().text == "11"
    ok(two.put("a", 12))
    assert problem(two.commit(), 409, "txn_conflict")["conflicts"][0]["key"] == "a"
    assert stored(cluster)["a"] == "11"


@pytest.mark.parametrize("locks", [False, True])
def test_g_single_read_skew(one, two, b, locks):
    assert one.get("a").text == "10"
    ok(two.batch(put("a", 12), put(b, 18)))
    ok(two.commit())
    seen = (one.lock if locks else one.get)(b).text
    assert (seen, one.commit().code) == (("18", "txn_conflict") if locks else ("20", None))


def test_g2_item_write_skew(one, two, b):
    for txn, key in ((one, "a"), (two, b)):
        assert (txn.get("a").text, txn.get(b).text) == ("10", "20")
        ok(txn.put(key, 0))
    ok(one.commit())
    problem(two.commit(), 409, "txn_conflict")


@pytest.mark.parametrize("path", ["/v1/scan", "/v1/count"])
def test_g2_anti_dependency_cycles(one, two, b, path):
    for txn, key in ((one, "a2"), (two, f"{b}2")):
        ok(txn.step("GET", path))
        ok(txn.put(key))
    ok(one.commit())
    problem(two.commit(), 409, "txn_conflict")


def test_g2_with_a_transaction_that_only_reads(cluster, one, two, b):
    one.scan()
    ok(two.put(b, 25))
    ok(two.commit())
    three = Txn(cluster)
    assert three.scan() == {"a": "10", b: "25"}
    ok(three.commit())
    ok(one.put("a", 0))
    problem(one.commit(), 409, "txn_conflict")
