"""`Client.transact`: isolation, reads of own writes, and retries."""

import random

import martlet
import pytest
from harness import patience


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
