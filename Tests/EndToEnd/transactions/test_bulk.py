"""Large commits within one region, and the options that spare bulk writes locks and checks."""

import json

from declared import EMAIL, UNIQUE, declare
from harness import SMALL
from open_txns import Txn, lock, ok, problem, put, store, stored

ROWS = 10_000


def rows(prefix, value=lambda number: "1"):
    return [put(f"{prefix}{number:05}", value(number)) for number in range(ROWS)]


def two_phase_count(cluster):
    return sum(node.metric("martlet_txn_two_phase_total") for node in cluster.serving())


def version(cluster):
    return cluster.succeed("GET", "/v1/version")["version"]


def commit_of(cluster, writes):
    return {"read_version": version(cluster), "ops": writes}


def test_every_commit_has_one_phase(cluster):
    before = two_phase_count(cluster)
    cluster.succeed("POST", "/v1/commit", commit_of(cluster, rows("k/b")))
    ok(Txn(cluster, *rows("k/c")).commit())
    new = [row | {"must_be_absent": True} for row in rows("k/d")]
    ok(Txn(cluster, key="k/d").commit({"ops": new}))
    assert two_phase_count(cluster) == before
    cluster.succeed("POST", "/v1/txn", {"then": rows("k/a")})
    assert two_phase_count(cluster) == before + 1
    assert cluster.succeed("GET", "/v1/count?prefix=k/")["count"] == 4 * ROWS


def test_one_changed_key_refuses_all(cluster):
    store(cluster, k05000=1)
    read = version(cluster)
    cluster.succeed("DELETE", "/v1/kv/k05000")
    response = cluster[0].send(
        "POST", "/v1/commit", {"read_version": read, "ops": rows("k")}
    )
    assert [
        each["key"] for each in problem(response, 409, "txn_conflict")["conflicts"]
    ] == ["k05000"]
    assert stored(cluster) == {}


def test_a_bulk_commit_waits_for_a_holder(cluster):
    holder = Txn(cluster, put("k05000", "first"))
    body = commit_of(cluster, rows("k"))
    commit = holder.blocks(
        cluster[0].send, "POST", "/v1/commit?timeout_ms=300000", body
    )
    ok(holder.rollback())
    ok(commit.result())
    assert cluster[0].send("GET", "/v1/kv/k05000").text == "1"


def test_indexes_may_need_two_phases(new_cluster):
    def users(prefix, width):
        return rows(
            prefix, lambda number: json.dumps({"email": f"{number}".ljust(width, "x")})
        )

    cluster = new_cluster(1, options=SMALL)
    declare(cluster[0], EMAIL)
    declare(cluster[0], UNIQUE | {"prefix": "unique/"}, "unique")
    for body, count in (
        (users("users/a", 9), 0),
        (users("users/b", 250), 1),
        (users("unique/", 9), 2),
    ):
        cluster.succeed("POST", "/v1/commit", commit_of(cluster, body))
        assert two_phase_count(cluster) == count
    duplicates = commit_of(cluster, users("unique/a", 9))
    problem(cluster[0].send("POST", "/v1/commit", duplicates), 409, "unique_violation")


def test_a_busy_key_leaves_the_others_locked(cluster):
    keys = [f"k{number:03}" for number in range(300)]
    busy = {"k005", "k006", "k200"}
    Txn(cluster, *map(lock, busy))
    txn = Txn(cluster, key="k")
    results = ok(txn.batch(*map(lock, keys), wait=0)).json()["results"]
    assert {
        key for key, result in zip(keys, results, strict=True) if not result["ok"]
    } == busy
    assert txn.listed["key_count"] == len(keys) - len(busy)


def test_a_put_without_a_lock_waits_at_the_commit(cluster):
    holder, txn = Txn(cluster, put("k", "first")), Txn(cluster, key="k")
    new = put("k", "second") | {"lock": False, "must_be_absent": True}
    assert ok(txn.batch(new, wait=0)).json()["results"][0]["ok"]
    assert (txn.listed, txn.get("k").text) == ({}, "second")
    problem(txn.commit({"ops": [new]}), 400, "unknown_field")
    commit = holder.blocks(txn.commit, wait_seconds=300)
    ok(holder.commit())
    problem(commit.result(), 409, "txn_conflict")
    assert stored(cluster) == {"k": "first"}


def test_a_commit_may_check_only_its_reads(cluster):
    def commit(operation, **members):
        body = {
            "read_version": read,
            "ops": [operation],
            "check_writes": False,
            **members,
        }
        return Txn(cluster, key="k").commit(body)

    read = version(cluster)
    store(cluster, k=1, row=1)
    problem(commit(put("k", 2), check_writes=True), 409, "txn_conflict")
    problem(commit(put("k", 2), read_ranges=[{"prefix": "row"}]), 409, "txn_conflict")
    problem(commit(put("k", 2) | {"must_be_absent": True}), 409, "txn_conflict")
    ok(commit(put("k", 2), read_ranges=[{"prefix": "other"}]))
    assert stored(cluster) == {"k": "2", "row": "1"}
