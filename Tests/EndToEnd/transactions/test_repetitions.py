"""A repetition gets the outcome of the original, and a cursor stays in its transaction."""

import json

import pytest
from open_txns import Txn, lock, ok, problem, put, store, stored


@pytest.mark.parametrize("keys", ["k", "ak"])
def test_a_repetition_does_not_wait_for_a_lock(cluster, keys):
    def attempt(value=1):
        body = {"then": [put(key, value) for key in keys]}
        return cluster[1].send("POST", "/v1/txn", body, {"Idempotency-Key": f"repeated-{keys}"})

    first = ok(attempt()).json()
    Txn(cluster, lock("k"))
    assert ok(attempt()).json() == first
    problem(attempt(2), 422, "idempotency_key_reused")


def test_a_refusal_does_not_speak_for_earlier_attempts(cluster):
    Txn(cluster, lock("k"))
    refused = cluster[0].send("PUT", "/v1/kv/k?timeout_ms=500", "1", {"Idempotency-Key": "late"})
    assert "Idempotency-Key" in refused.json()["detail"]


@pytest.mark.parametrize("first", [None, {"ops": [put("a")]}, {"ops": [put("a"), put("z")]}])
def test_a_second_commit_with_other_writes_is_refused(cluster, first):
    """A second commit with other writes must not get the outcome of the first. So the coordinator
    and the recorded outcome keep a fingerprint of the body."""
    txn = Txn(cluster)
    committed = ok(txn.commit(first)).json()
    assert problem(txn.commit({"ops": [put("b")]}), 409, "txn_ended")["retry"] == "no"
    assert [ok(txn.commit(body)).json() for body in (first, None)] == [committed] * 2
    assert "b" not in stored(cluster)


def cursor_of(txn, form):
    if form == "batch":
        return ok(txn.batch({"op": "scan", "limit": 1})).json()["results"][0]["next_cursor"]
    page = ok(txn.step("GET", "/v1/scan", None, {"Accept": f"application/{form}"}, limit=1))
    return json.loads(page.text.splitlines()[-1])["next_cursor"]


@pytest.mark.parametrize("form", ["json", "x-ndjson", "batch"])
def test_a_cursor_alone_continues_in_its_transaction(cluster, form):
    store(cluster, a=1, k=1, z=1)
    txn = Txn(cluster, put("b", "own"))
    second = ok(txn.send("GET", f"/v1/scan?limit=1&cursor={cursor_of(txn, form)}")).json()
    assert second["entries"] == [{"key": "b", "value": "own"}]
    ok(txn.send("GET", f"/v1/scan?cursor={second['next_cursor']}"))
    store(cluster, z=2)
    problem(txn.commit(), 409, "txn_conflict")


def test_a_cursor_is_refused_outside_of_its_transaction(cluster):
    store(cluster, a=1, k=1)
    txn = Txn(cluster)
    cursor = cursor_of(txn, "json")
    problem(Txn(cluster).step("GET", "/v1/scan", cursor=cursor), 400, "cursor_mismatch")
    query = {"cursor": cursor, "columns": [{"name": "_key", "type": "text"}]}
    problem(txn.send("POST", "/v1/query", query), 400, "cursor_mismatch")
    for option in ("stream=true", "replica=any", "txn="):
        problem(txn.send("GET", f"/v1/scan?cursor={cursor}&{option}"), 400, "invalid_argument")
    ok(txn.rollback())
    problem(txn.send("GET", f"/v1/scan?cursor={cursor}"), 409, "txn_ended")
