"""Indexes, pages and followed queries in the Python package."""

import asyncio
import json
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import quote

import martlet
import pytest
from harness import WAIT_SECONDS, until
from harness.proxy import Proxy, problem

N = {"n": "int64"}


@pytest.fixture
def node(start):
    return start()


@pytest.fixture
def proxy(node):
    with Proxy(node) as server:
        yield server
        server.shutdown()


def test_sorted_pages_use_an_index_and_keep_their_version(db):
    db.txn(then=[martlet.Put(f"p/{n}", {"n": n}) for n in range(150)])
    index = db.create_index("best", "p/", columns=N, descending=["n"])
    expected = martlet.Index("best", b"p/", N, ["n"], False, "ready", None, [])
    assert [index] == db.indexes() == [expected]
    first = db.query_page("p/", columns=N, order_by=["n.desc"])
    assert (first.index, len(first.rows)) == ("best", 100) and first.scanned < 150
    db.delete("p/0")
    last = db.query_page("p/", columns=N, order_by=["n.desc"], cursor=first.cursor, index="none")
    assert (last.index, last.cursor, last.version) == (None, None, first.version)
    assert [row["n"] for row in first.rows + last.rows] == list(range(149, -1, -1))
    with pytest.raises(martlet.InvalidRequest, match="cursor_mismatch"):
        db.query_page("q/", columns=N, order_by=["n.desc"], cursor=first.cursor)
    assert db.query_page("p/", columns=N, aggregates=["avg.n"]).rows == [{"avg_n": 75}]
    assert db.query_page("p/", columns=N, group_by=["n"], order_by=["n"]).cursor
    assert [db.remove_index("best"), db.remove_index("best"), db.indexes()] == [True, False, []]


def test_programs_that_start_together_declare_the_same_indexes(node):
    async def main():
        async with martlet.AsyncClient(node.url, timeout=WAIT_SECONDS) as db:
            calls = [db.create_index(n, "", columns={n: "text"}, unique=True) for n in "abababab"]
            assert {index.state for index in await asyncio.gather(*calls)} == {"ready"}

    asyncio.run(asyncio.wait_for(main(), WAIT_SECONDS))


def test_a_duplicate_is_no_conflict_and_no_unknown_outcome(db, proxy):
    db.txn(then=[martlet.Put(key, {"n": 1}) for key in ("u/1", "u/2")])
    with pytest.raises(martlet.UniqueViolation, match="u/1"):
        db.create_index("one", "u/", columns=N, unique=True)
    db.delete("u/2")
    db.create_index("one", "u/", columns=N, unique=True)
    calls = []
    with pytest.raises(martlet.UniqueViolation) as refusal:
        db.transact(lambda tx: calls.append(tx.put(b"u/\xff", {"n": 1})))
    assert (refusal.value.index, refusal.value.key, len(calls)) == ("one", b"u/\xff", 1)
    with pytest.raises(martlet.UniqueViolation), db.transaction() as tx:
        tx.put("u/3", {"n": 1})
    # The refusals are final only because the cluster repeats them after their cause has gone.
    with martlet.Client(proxy.url, timeout=WAIT_SECONDS) as distant:
        proxy.steps = [lambda: db.delete("u/1")]
        with pytest.raises(martlet.UniqueViolation):
            distant.put("u/3", {"n": 1})
        proxy.steps = [lambda: db.remove_index("one")]
        with pytest.raises(martlet.TypeMismatch):
            distant.put("u/3", {"n": "one"})
    assert db.count("u/") == 0


def test_follow_skips_equal_rows_and_outlasts_lost_history(db, proxy):
    proxy.is_write = lambda request: request.path.startswith("/v1/changes")
    proxy.steps = [problem(410, "history_lost"), problem(413, "answer_too_large")]
    db.put("p/1", {"n": 1})
    with ThreadPoolExecutor() as pool, martlet.Client(proxy.url) as distant:
        results = distant.follow("p/", columns={"n": "json"})
        next(results).rows.clear()
        pending = pool.submit(next, results)
        db.put("p/1", {"n": 1, "other": 2})
        until(lambda: len(proxy.writes) >= 3, "two more runs")
        version = db.put("p/1", {"n": True})
        result = pending.result(WAIT_SECONDS)
        assert result.rows[0]["n"] is True and result.version >= version
        db.touch("p/1", ttl=1)
        assert next(results).rows == []
        pending = pool.submit(list, results)
        distant.close()
        assert pending.result(WAIT_SECONDS) == []


def test_follow_does_not_run_again_for_other_rows(db, node):
    columns = {"room.id": "int64", "text": "text"}
    with db.follow("p/", columns=columns, where=[("room.id", "eq", 5)]) as results:
        assert next(results).rows == []
        with ThreadPoolExecutor() as pool:
            pending = pool.submit(next, results)
            until(lambda: node.metric("martlet_watches_open"), "the long poll")
            version = db.put("p/0", {"room": {"id": 0}})
            for room in range(1, 5):
                db.put(f"p/{room}", {"room": {"id": room}})
            matching = json.dumps(
                {
                    "columns": [{"name": "room", "type": "int64", "path": "room.id"}],
                    "where_any": [{"column": "room", "op": "eq", "value": "5"}],
                }
            )
            target = f"/v1/changes?since={version}&wait_seconds=1&matching={quote(matching)}"
            assert node.get(target)["commits"] == []
            db.put("p/5", {"room": {"id": 5}, "text": "hello"})
            assert pending.result(WAIT_SECONDS).rows == [{"room.id": 5, "text": "hello"}]
        db.put("p/5", {"room": {"id": 6}})
        assert next(results).rows == []
    assert node.metric("martlet_http_requests_total", "/v1/query") == 3


@pytest.mark.parametrize("text", ["", "[]", '{"limit":1}', '{"where":[{}]}', "{}" + " " * 1024])
def test_invalid_conditions_of_a_watch_are_refused(node, text):
    refusal = node.send("GET", f"/v1/changes?matching={quote(text)}")
    assert refusal.code == "invalid_argument" and "matching" in refusal.text


def test_a_cancelled_read_of_follow_loses_nothing(node):
    async def main():
        async with martlet.AsyncClient(node.url) as db, db.follow("p/", columns=N) as results:
            assert (await anext(results)).rows == []
            with pytest.raises(asyncio.TimeoutError):
                await asyncio.wait_for(anext(results), 0.2)
            await db.put("p/1", {"n": 1})
            assert (await anext(results)).rows == [{"n": 1}]

    asyncio.run(asyncio.wait_for(main(), WAIT_SECONDS))
