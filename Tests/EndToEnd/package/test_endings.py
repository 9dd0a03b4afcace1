"""At the end of a transaction no read leaves it, and no message advises a second write."""

import asyncio
import copy
import threading

import martlet
import pytest
from harness import WAIT_SECONDS
from harness.proxy import problem
from martlet import _reads

DENIED = problem(403, "permission_denied")


@pytest.fixture
def pages(db, monkeypatch):
    monkeypatch.setattr(_reads, "PAGE_ENTRIES", 1)
    db.txn(then=[martlet.Put(key, "") for key in "abc"])


def test_later_pages_are_checked_by_the_commit_and_refused_after_it(db, pages):
    with pytest.raises(martlet.Conflict), db.transaction(ttl=600) as tx:
        tx.put("count", str(len(list(tx.scan()))))
        db.put("d", "")
    with db.transaction(ttl=600) as tx:
        next(scan := tx.scan())
    for _ in range(2):
        with pytest.raises(RuntimeError, match="not open"):
            next(scan)


def test_a_failed_page_is_not_the_end_of_the_range(proxy, pages):
    def keys(reader):
        proxy.steps, scan = [DENIED], reader.scan()
        first = next(scan)
        pytest.raises(martlet.AccessDenied, next, scan)
        return "".join(entry.key_text for entry in (first, *scan))

    proxy.is_write = lambda request: "cursor" in request.path
    with martlet.Client(proxy.url) as db, db.transaction(ttl=600) as tx:
        assert keys(db) == keys(tx) == db.transact(keys) == "abc"
        (scan := db.scan()).close()
        assert list(scan) == []


def test_a_read_that_outlives_the_function_is_checked_by_the_commit(db):
    async def function(tx):
        pytest.raises(TypeError, copy.deepcopy, tx)
        read = asyncio.create_task(tx.get("a"))
        await asyncio.sleep(0)
        if not db.get("a"):
            db.put("a", "meanwhile")
        tx.put("b", "")
        return read

    async def main():
        return await (await martlet.AsyncClient(db.url).transact(function))

    assert asyncio.run(main()) == db.get("a")


@pytest.mark.parametrize(
    "rollback, advice", [(None, "has committed. Do not"), (DENIED, "may take effect. Do not")]
)
def test_a_cancelled_commit_is_not_to_be_run_again(db, proxy, caplog, rollback, advice):
    has_ended = threading.Event()

    async def main():
        loop, task = asyncio.get_running_loop(), asyncio.current_task()
        proxy.steps = [
            lambda: (loop.call_soon_threadsafe(task.cancel), has_ended.wait(WAIT_SECONDS)),
            rollback,
        ]
        async with martlet.AsyncClient(proxy.url).transaction(ttl=600) as tx:
            await tx.put("a", "1")

    proxy.is_write = lambda request: "/txns/" in request.path
    pytest.raises(asyncio.CancelledError, asyncio.run, main())
    has_ended.set()
    assert db.get("a") and advice in caplog.text and "Begin" not in caplog.text


def test_a_step_after_a_commit_is_no_conflict(db, node):
    for end, kind in ("commit", martlet.InvalidRequest), ("rollback", martlet.Conflict):
        with pytest.raises(kind), db.transaction(ttl=600) as tx:
            tx.put("a", "1")
            node.succeed("POST", f"/v1/txns/{tx.id}/{end}", b"")
            tx.get("a")


def test_a_keepalive_that_the_commit_overtakes_reports_no_failure(db, proxy):
    has_committed = threading.Event()

    async def main():
        async with martlet.AsyncClient(proxy.url).transaction(ttl=600) as tx:
            await tx.put("a", "1")
            keepalive = asyncio.create_task(tx.keepalive())
            await asyncio.sleep(0)
        has_committed.set()
        await keepalive

    proxy.is_write = lambda each: "/keepalive" in each.path and has_committed.wait(WAIT_SECONDS)
    asyncio.run(main())
    assert db.get("a") and len(proxy.writes) == 1


@pytest.mark.parametrize(
    "key, steps",
    [(None, ["lose", problem(409, "lock_timeout")]), (False, [problem(504, "outcome_unknown")])],
)
def test_an_unknown_outcome_does_not_repeat_the_advice_of_the_node(proxy, key, steps):
    proxy.is_write, proxy.steps = lambda _: True, list(steps)
    with pytest.raises(martlet.OutcomeUnknown, match=r"ended with: \w+$"):
        martlet.Client(proxy.url).increment("n", idempotency_key=key)
