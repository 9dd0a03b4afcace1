"""`Client.transact`: isolation, reads of own writes, and retries."""

import itertools
import random
import time

import martlet
import pytest
from harness import patience
from martlet import KEEP
from martlet._reads import Reads


@pytest.mark.parametrize("seed", range(20))
def test_a_transaction_behaves_like_a_dictionary(db, seed):
    chance = random.Random(seed)
    keys = [bytes([a, b]) for a in b"ab\xff" for b in b"\x00x\xff"]
    model = {key: b"old" for key in chance.sample(keys, 5)}
    db.txn(then=[martlet.Put(key, value) for key, value in model.items()])

    def steps(tx):
        for step in range(40):
            key, kind = chance.choice(keys), chance.randrange(10)
            if kind < 4:
                model[key] = b"%d" % step
                tx.put(key, model[key])
            elif kind == 4:
                model.pop(key, None)
                tx.delete(key)
            elif kind == 5:
                for gone in [other for other in model if other[0] == key[0]]:
                    del model[gone]
                tx.delete_range(key[:1])
            elif kind == 6:
                assert getattr(tx.get(key), "value", None) == model.get(key)
                assert [entry and entry.value for entry in tx.get_many(keys)] == [
                    model.get(each) for each in keys
                ]
            else:
                limit, reverse = chance.choice([None, 0, 1, 3]), chance.random() < 0.5
                found = tx.scan(start=key, limit=limit, reverse=reverse)
                expected = sorted((i for i in model.items() if i[0] >= key), reverse=reverse)
                assert [(entry.key, entry.value) for entry in found] == expected[:limit]

    db.transact(steps)
    assert {entry.key: entry.value for entry in db.scan()} == model


@pytest.mark.parametrize(
    "read",
    [lambda tx: tx.get("room/bob"), lambda tx: list(tx.scan("room/")), lambda tx: list(tx.scan())],
)
def test_a_change_of_what_was_read_repeats_the_function(db, read):
    calls = []

    def book(tx):
        calls.append(bool(read(tx)))
        if len(calls) == 1:
            db.put("room/bob", "booked")
        tx.put("room/ada", "waits" if calls[-1] else "booked")
        return len(calls)

    assert db.transact(book) == 2
    assert db.get("room/ada").text == "waits"


def conflicts(db, read, key):
    """Whether a write of `key` after the function's reads repeats the function."""
    results = []

    def function(tx):
        results.append(read(tx))
        if len(results) == 1:
            db.put(key, "meanwhile")
        tx.put("result", "")

    db.transact(function)
    return len(results) > 1


def after(write, **options):
    def read(tx):
        write(tx)
        return list(tx.scan("q/", **options))

    return read


@pytest.mark.parametrize(
    "read, conflicting",
    [
        (lambda tx: list(tx.scan("q/", limit=1)), "12"),
        (lambda tx: list(tx.scan("q/", limit=1, reverse=True)), "67"),
        (lambda tx: list(tx.scan("q/", limit=3)), "123456"),
        (lambda tx: list(tx.scan("q/", limit=4)), "1234567"),
        (lambda tx: list(tx.scan("q/", limit=0)), ""),
        (lambda tx: next(tx.scan("q/")), "12"),
        (lambda tx: list(itertools.islice(tx.scan("q/", reverse=True), 2)), "4567"),
        (lambda tx: tx.scan("q/") and None, ""),
        (after(lambda tx: tx.delete("q/2"), limit=1), "1234"),
        (after(lambda tx: tx.delete_range(start="q/2", end="q/5"), limit=1), "123456"),
        (after(lambda tx: tx.put("q/3", ""), limit=2), "123"),
        (after(lambda tx: tx.put("q/5", ""), limit=2, reverse=True), "567"),
        # These scans outlive the function.
        (lambda tx: tx.scan("q/", limit=2), "1234567"),
        (lambda tx: (scan := tx.scan("q/"), next(scan)), "1234567"),
        (lambda tx: (scan := tx.scan("q/", limit=1), next(scan)), "12"),
    ],
    ids=range(15),
)
def test_a_scan_conflicts_with_exactly_what_it_has_shown(db, read, conflicting):
    found = ""
    for name in "1234567":
        db.txn(then=[martlet.DeleteRange("q/"), *(martlet.Put(f"q/{n}", "") for n in "246")])
        found += name * conflicts(db, read, f"q/{name}")
    assert found == conflicting


@pytest.mark.parametrize(
    "key, following",
    [(b"q", b"q\0"), (b"q" * 4096, b"q" * 4095 + b"r"), (b"q" + b"\xff" * 4095, b"r")],
    ids=range(3),
)
def test_a_scan_ends_exactly_after_its_last_key(db, key, following):
    db.put(key, "")
    assert conflicts(db, lambda tx: next(tx.scan()), key)
    assert not conflicts(db, lambda tx: next(tx.scan()), following)


def test_the_end_of_a_scan_reaches_the_caller_as_it_is(db):
    with pytest.raises(StopIteration):
        db.transact(lambda tx: next(tx.scan()))


def test_a_write_keeps_the_expiry_that_it_sees(db):
    db.txn(then=[*(martlet.Put(key, "", ttl=5000) for key in "abcde"), martlet.Put("f", "")])

    def function(tx):
        tx.put("b", "", ttl=9000)
        tx.delete("c")
        tx.delete_range("d")
        for key in "aabcdfg":
            tx.put(key, "new", ttl=KEEP)

    db.transact(function)
    with pytest.raises(martlet.PreconditionFailed):
        db.put("e", "new", ttl=KEEP, if_version=1)
    with pytest.raises(martlet.PreconditionFailed):
        db.put("e", "new", ttl=KEEP, if_absent=True)
    assert db.put("e", "new", ttl=KEEP, if_version=db.get("e").version) == db.get("e").version
    lives = [e.expires_at and round(e.expires_at.timestamp() - time.time(), -3) for e in db.scan()]
    assert lives == [5000, 9000, None, None, 5000, None, None]
    assert {entry.text for entry in db.scan()} == {"new"}
    assert conflicts(db, lambda tx: tx.put("a", "", ttl=KEEP), "a")
    assert db.get("a").expires_at is None


def test_a_kept_expiry_does_not_drift(db, monkeypatch):
    """Each write stays in its interval of two seconds, unless its commit takes over a second."""
    versions, version = [], Reads.version

    async def recorded(reads):
        versions.append(await version(reads))
        return versions[-1]

    monkeypatch.setattr(Reads, "version", recorded)
    db.put("a", "", ttl=3)
    entry = db.get("a")
    for _ in range(500):
        if entry is None or entry.expires_at is None:
            return
        interval = entry.expires_at.timestamp() // 2
        delay = (db.put("a", "", ttl=KEEP) >> 18) - (versions[-1] >> 18)
        if (entry := db.get("a")) and entry.expires_at and delay < 1000:
            assert entry.expires_at.timestamp() // 2 == interval
        time.sleep(0.02)
    pytest.fail("the key lives for ever")


def test_conflicts_end_at_the_timeout(db):
    def always_late(tx):
        db.increment("a")
        tx.put("a", "never")

    with pytest.raises(martlet.Conflict) as caught:
        db.with_timeout(patience(1.5)).transact(always_late)
    assert caught.value.problem["conflicts"][0]["key"] == "a"
    assert db.get("a").text != "never"


def test_an_exception_of_the_function_discards_its_writes_and_is_not_retried(db):
    calls = []

    def failing(tx):
        calls.append(tx)
        tx.put("a", "1")
        raise martlet.Conflict("of another transaction")

    with pytest.raises(martlet.Conflict):
        db.transact(failing)
    assert (len(calls), db.get("a")) == (1, None)
    with pytest.raises(RuntimeError, match="has ended"):
        calls[0].put("a", "2")


@pytest.mark.filterwarnings("ignore:coroutine")
def test_a_function_whose_body_would_run_later_is_refused(db):
    async def coroutine(tx):
        tx.put("a", "1")

    def generator(tx):
        yield tx.put("a", "1")

    for function in (coroutine, generator):
        with pytest.raises(TypeError, match="plain function"):
            db.transact(function)
