"""What the steps of one transaction read, write and refuse."""

import random

import pytest
from harness.pages import check_console
from open_txns import Txn, holders, lock, ok, problem, put, store, stored


def test_the_examples_of_the_manual(programs):
    check_console("applications/open-transactions.md", programs)


@pytest.mark.parametrize("anchor", [{}, {"key": "a"}, {"key": "k"}, {"key": "z" * 4096}])
def test_writes_appear_at_the_commit_with_one_version(cluster, anchor):
    store(cluster, a=100, k=1)
    txn = Txn(cluster, **anchor)
    assert txn.lock("a").text == "100"
    assert [each.status for each in (txn.put("a", 90), txn.delete("k"), txn.put("z"))] == [202] * 3
    assert txn.scan() == {"a": "90", "z": "1"} and stored(cluster) == {"a": "100", "k": "1"}
    assert "ETag" not in txn.get("a").headers and txn.state == "open"
    assert txn.step("GET", "/v1/entry", key="a").json() == {"key": "a", "value": "90"}
    end = ok(txn.commit()).json()
    entries = cluster.succeed("GET", "/v1/scan")["entries"]
    assert [each["version"] for each in entries] == [end["version"]] * 2
    assert txn.commit().json() == end and txn.state == "committed" and not holders(cluster)
    for late in (txn.put("a"), txn.get("a"), txn.rollback(), txn.keepalive()):
        problem(late, 409, "txn_ended")


def test_a_rollback_can_be_repeated_and_is_final(cluster):
    txn = Txn(cluster, put("a"), put("z"))
    assert [ok(txn.rollback()).json()["state"] for _ in range(2)] == ["not_committed"] * 2
    problem(txn.commit(), 409, "txn_ended")
    assert not stored(cluster) and not holders(cluster)


def test_an_expiry_is_written(cluster):
    ok(Txn(cluster, put("a") | {"ttl_seconds": 3600}).commit())
    assert "expires_at" in cluster.succeed("GET", "/v1/entry?key=a")


def test_mistakes_leave_the_transaction_open(cluster):
    txn = Txn(cluster, put("a"))
    for response in (
        txn.step("GET", "/v1/kv/a", at=1),
        txn.step("GET", "/v1/kv/a", consistency="stale"),
        txn.step("GET", "/v1/scan", stream="true"),
        txn.step("GET", "/v1/scan", lock="true"),
        txn.step("PUT", "/v1/kv/a", "2", {"If-Match": "*"}),
        txn.step("PUT", "/v1/kv/a", "2", {"Idempotency-Key": "x"}),
        txn.step("PUT", "/v1/entry", {"key": "a", "value": "2"}),
        txn.step("DELETE", "/v1/entry", key="a"),
        txn.step("PUT", "/v1/raw/kv/a", "2"),
        txn.batch(put("b"), {"op": "increment", "key": "a"}),
        txn.batch(put("b") | {"if_absent": True}),
        txn.put("b", wait=301),
        txn.commit({"read_keys": [{"key": "a"}]}),
        txn.send("GET", "/v1/kv/a?lock=true"),
        txn.send("POST", "/v1/batch", {"ops": [lock("a")]}),
        txn.send("PUT", "/v1/kv/b?txn=", "2"),
        txn.send("PUT", f"/v1/kv/b?txn={txn.id[:-2]}", "2"),
        txn.send("POST", "/v1/txns", {"ttl_seconds": 601}),
    ):
        assert response.status == 400, response
    ok(txn.commit())
    assert stored(cluster) == {"a": "1"}


def test_a_commit_adds_its_body_and_waits_for_its_keys(cluster):
    version = store(cluster, a=1)["version"]
    store(cluster, a=2)
    txn, other = Txn(cluster, lock("a"), put("b"), put("k")), Txn(cluster, lock("z"))
    ops = [put("a", 3), put("b", 2), {"op": "delete_range", "prefix": "k"}, put("z")]
    body = {"read_version": version, "ops": ops}
    problem(txn.commit(body, wait_seconds=0), 409, "lock_timeout")
    commit = other.blocks(txn.commit, body)
    problem(txn.put("late"), 409, "txn_ended")
    ok(other.rollback())
    ok(commit.result())
    assert stored(cluster) == {"a": "3", "b": "2", "z": "1"}


@pytest.mark.parametrize(
    "body", [{"read_keys": [{"key": "z"}]}, {"read_ranges": [{"start": "k"}]}, {"ops": [put("z")]}]
)
def test_the_body_of_a_commit_is_checked(cluster, body):
    version = store(cluster, z=1)["version"]
    store(cluster, z=2)
    problem(Txn(cluster, put("a")).commit({"read_version": version, **body}), 409, "txn_conflict")
    assert stored(cluster) == {"z": "2"}


def listing(txn, limit, **query):
    """The entries and folders of all pages. A folder has the value None."""
    found, is_reverse = [], query["reverse"] == "true"
    while True:
        page = ok(txn.step("GET", "/v1/scan", limit=limit, **query)).json()
        entries = [(each["key"], each["value"]) for each in page["entries"]]
        folders = [(each["prefix"], None) for each in page.get("common_prefixes", [])]
        assert entries == sorted(entries, reverse=is_reverse) and len(entries + folders) <= limit
        found += sorted(entries + folders, reverse=is_reverse)
        if "next_cursor" not in page:
            return found
        query = {"cursor": page["next_cursor"]}


@pytest.mark.parametrize("size", [1, 32])
def test_scans_and_counts_equal_a_model(cluster, size):
    draw = random.Random(size)
    keys = [f"{a}{b}{c}" for a in "ahkpz" for b in ("", "/", "/x/") for c in ["", *range(size)]]
    model = dict.fromkeys(draw.sample(keys, len(keys) * 2 // 3), "old")
    store(cluster, **model)
    txn = Txn(cluster)
    for turn in range(30):
        folder = draw.choice(keys)[:2]
        gone = [key for key in keys if key.startswith(folder) and turn % 4 == 0]
        new = dict.fromkeys(draw.sample(keys, 2), str(turn))
        deletes = [{"op": "delete", "key": key} for key in gone]
        ok(txn.batch(*deletes, *(put(*pair) for pair in new.items())))
        model = {key: value for key, value in model.items() if key not in gone} | new
        prefix, reverse = draw.choice(["", "", "h", "k/"]), draw.choice(["true", "false"])
        expected = {key: value for key, value in model.items() if key.startswith(prefix)}
        assert txn.step("GET", "/v1/count", prefix=prefix).json()["count"] == len(expected)
        query = {"prefix": prefix, "reverse": reverse} | draw.choice([{}, {"delimiter": "/"}])
        for key in list(expected) if "delimiter" in query else []:
            if end := key.find("/", len(prefix)) + 1:
                del expected[key]
                expected[key[:end]] = None
        limit = len(expected) // draw.choice([1, 3, 10]) + 1
        assert listing(txn, limit, **query) == sorted(expected.items(), reverse=reverse == "true")
    ok(txn.commit())
    assert stored(cluster) == model


@pytest.mark.parametrize("own", ["b", "0"])
@pytest.mark.parametrize(("changed", "status"), [("aa", 409), ("y", 200)])
def test_a_scan_has_read_only_as_far_as_its_page(cluster, own, changed, status):
    store(cluster, a=1, c=1, d=1, z=1)
    txn = Txn(cluster, put(own))
    assert len(txn.scan(start="a", limit=2)) == 2
    store(cluster, **{changed: 1})
    assert txn.commit().status == status


@pytest.mark.parametrize("is_present", [True, False])
@pytest.mark.parametrize("parent, count", [("b", 0), ("b", 1), ("z", 1), ("z", 1_500)])
def test_a_commit_compares_the_newest_state(cluster, parent, count, is_present):
    store(cluster, **{parent: 1})
    txn = Txn(cluster, {"op": "get", "key": "a"}, *(put(f"a{n}") for n in range(count)))
    change = put(parent, 2) if is_present else {"op": "delete", "key": parent}
    cluster.succeed("POST", "/v1/txn", {"then": [change]})
    for _ in range(2):
        response = txn.commit({"compare": [{"key": parent, "exists": True}]})
        assert response.code == (None if is_present else "txn_conflict"), response
    assert txn.state == ("committed" if is_present else "not_committed")
    assert cluster.succeed("GET", "/v1/count?prefix=a")["count"] == count * is_present
