"""Bounds within a prefix, and ranges that are too large for one transaction."""

import itertools

import martlet
import pytest

KEYS = [b"a", b"b", b"b1", b"b\xff", b"c", b"\xff", b"\xff1"]


def test_bounds_never_leave_their_prefix(db):
    db.txn(then=[martlet.Put(key, "1") for key in KEYS])
    bounds = [None, b"a", b"b1", b"c", b"\xff1"]
    for prefix, start, end in itertools.product([b"", b"b", b"\xff"], bounds, bounds):
        under = (key for key in KEYS if key.startswith(prefix))
        keys = [key for key in under if key >= (start or b"") and (end is None or key < end)]
        assert [entry.key for entry in db.scan(prefix, start=start, end=end)] == keys
        assert db.count(prefix, start=start, end=end) == len(keys)
    pytest.raises(ValueError, db.delete_range, "", start="a", end="c")
    assert db.delete_range("b", start="c") == db.delete_range("b", end="a") == 0
    db.transact(lambda tx: tx.delete_range("b", start="b1", end="d"))
    assert [entry.key for entry in db.scan(end="d")] == [b"a", b"b", b"c"]


def test_a_large_range_is_divided_only_on_request(db):
    for part in range(11):
        db.txn(then=[martlet.Put(f"b/{part}/{index}", "") for index in range(9_091)])
    for key in ("a", "c"):
        db.put(key, "1")
    with pytest.raises(martlet.TooLarge, match="atomic=False"):
        db.delete_range("b/")
    pytest.raises(ValueError, db.delete_range, "b/", atomic=False, idempotency_key="one")
    assert (db.delete_range("b/", atomic=False), db.count()) == (100_001, 2)
