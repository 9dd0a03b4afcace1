"""Batches: the results of their operations, their failures, and their lost responses."""

import json
import pickle

import martlet
import pytest
from harness import WAIT_SECONDS
from martlet import Delete, Get, Increment, Merge, Patch, Put


def test_each_operation_sees_the_earlier_ones(db):
    merge = Merge("a", {"m": 2}, return_entry=True)
    put, merged, total, _, gone = db.batch(
        [Put("a", {}), merge, Increment("n"), Delete("a"), Get("a")]
    )
    assert (put, merged.json(), total, gone) == (None, {"m": 2}, 1, None)
    assert db.batch([]) == []
    pytest.raises(TypeError, db.batch, [{"op": "put", "key": "a", "value": ""}])


def test_the_others_take_effect_if_some_fail(db):
    old = db.put("a", {})
    version = db.put("a", {"n": 1})
    failing = [
        Put("a", "", if_absent=True),
        Put("a", "", if_version=old),
        Delete("a", if_version=old),
    ]
    failing += [Merge("a", {"n": 5}, if_version=old), Patch("a", [], if_version=old)]
    passing = [Merge("a", {"n": 2}, if_version=version), Increment("n")]
    with pytest.raises(martlet.BatchFailed, match="6 of 8 .* index 0: precondition") as raised:
        db.batch([*failing, *passing, Increment("a")])
    failure = pickle.loads(pickle.dumps(raised.value))
    kinds = dict.fromkeys(range(5), martlet.PreconditionFailed) | {7: martlet.NotANumber}
    assert {index: type(error) for index, error in failure.errors.items()} == kinds
    assert (failure.results[5:7], db.get("a").json()) == ([None, 1], {"n": 2})


def test_no_condition_is_dropped(db):
    pytest.raises(TypeError, Put, "a", "", if_version=None)
    pytest.raises(martlet.InvalidRequest, db.txn, then=[Put("a", "", if_version=1)])
    assert db.count() == 0


def test_only_reads_are_repeated_after_a_lost_response(db, proxy):
    proxy.is_write = lambda request: request.path == "/v1/batch"
    proxy.steps = ["lose", "lose"]
    with martlet.Client(proxy.url, timeout=WAIT_SECONDS) as client:
        lost = pytest.raises(martlet.OutcomeUnknown, client.batch, [Increment("n")]).value
        pytest.raises(martlet.OutcomeUnknown, client.repeat, lost)
        assert client.batch([Get("n")])[0].text == "1"
    assert len(proxy.writes) == 3


def test_an_uncertain_write_is_not_reported_as_one_without_effect(proxy):
    def failed(status, code):
        return {"ok": False, "error": {"status": status, "code": code, "detail": "", "retry": "no"}}

    results = [failed(504, "outcome_unknown"), failed(500, "internal"), failed(503, "no_leader")]
    proxy.is_write = lambda request: request.path == "/v1/batch"
    proxy.steps = [(200, json.dumps({"results": results, "failed": 3}).encode())]
    with martlet.Client(proxy.url, timeout=WAIT_SECONDS) as client:
        failure = pytest.raises(martlet.BatchFailed, client.batch, [Increment("n")] * 3).value
    kinds = [martlet.OutcomeUnknown, martlet.OutcomeUnknown, martlet.Unavailable]
    assert list(map(type, failure.results)) == kinds
