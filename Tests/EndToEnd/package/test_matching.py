"""Comparisons of ranges, writes by a condition, and cursors that continue at the newest version."""

import asyncio
from concurrent.futures import ThreadPoolExecutor

import martlet
import pytest
from harness import WAIT_SECONDS
from martlet import Changed, Compare, DeleteRows, Matching, MergeRows, PatchRows

COLUMNS = {"n": "int64"}
ADD = [{"op": "increment", "path": "/n", "value": 100}]


def rows(op, constant, prefix="r/", **options):
    return Matching(prefix, columns=COLUMNS, where=[("n", op, constant)], **options)


def fill(db, count):
    db.batch(martlet.Put(f"r/{n:05}", {"n": n}) for n in range(count))


def numbers(entries):
    return [entry.json()["n"] for entry in entries]


def test_one_of_many_bookings_succeeds(db):
    fill(db, 3)
    booking = [Compare(rows("eq", 7), exists=False)], [martlet.Insert("r/", {"n": 7})]
    with ThreadPoolExecutor(8) as pool:
        assert sum(pool.map(lambda _: bool(db.txn(*booking)), range(8))) == 1
    ranges = Matching("r/", start="r/x"), Matching(start="a", end="r"), Matching("r/")
    assert db.txn([Compare(each, exists=False) for each in ranges]).failed_compare == 2


def test_a_transaction_and_a_batch_change_the_matching_rows(db):
    fill(db, 4)
    first, second = rows("gt", 0, end="r/00002"), rows("ne", 2, start="r/00002")
    assert (
        db.txn(then=[PatchRows(first, ADD), DeleteRows(second)]).results
        == [Changed(1, [], None)] * 2
    )
    either = Matching("r/", columns=COLUMNS, where_any=[("n", "eq", 0), ("n", "eq", 2)])
    assert db.batch([MergeRows(either, {"n": 5})]) == [Changed(2, [], None)]
    assert numbers(db.scan()) == [5, 101, 5]
    assert db.change_all(DeleteRows(rows("ge", 0, start="s"))) == 0


def test_next_continues_with_keys_that_are_no_text_and_without_an_end(db):
    db.batch(martlet.Put(bytes([255, n]), {"n": n}) for n in (1, 2, 3))
    write = DeleteRows(rows("gt", 0, b"\xff"), limit=1, return_previous=True)
    (first,) = db.txn(then=[write]).results
    assert (first.count, numbers(first.entries)) == (1, [1])
    assert b"\xff\x01" < first.next.start <= b"\xff\x02"
    db.put(b"\xff\x00", {"n": 9})
    assert (db.change_all(DeleteRows(first.next, limit=1)), numbers(db.scan())) == (2, [9])


def test_each_row_is_taken_once_although_responses_are_lost(db, proxy):
    fill(db, 9)
    proxy.steps = ["lose", "lose"]
    with martlet.Client(proxy.url, timeout=WAIT_SECONDS) as client, ThreadPoolExecutor(4) as pool:
        taken = list(pool.map(client.take, [PatchRows(rows("lt", 100), ADD)] * 10))
    assert sorted(map(numbers, taken)) == [[], *([n] for n in range(100, 109))]
    assert numbers(db.take(DeleteRows(rows("gt", 103), limit=2))) == [104, 105]


def test_change_all_meets_each_row_once(db, proxy):
    fill(db, 2500)
    proxy.steps = [None, "lose"]
    with martlet.Client(proxy.url, timeout=WAIT_SECONDS) as client:
        assert client.change_all(PatchRows(rows("ge", 0), ADD)) == 2500
    assert numbers(db.scan()) == list(range(100, 2600)) and len(proxy.writes) >= 4


def test_steps_pass_regions_without_a_match(new_cluster):
    cluster = new_cluster(1)
    for key in ("r/00002", "r/00004"):
        cluster.split(key, "kv")

    async def change():
        async with martlet.AsyncClient(cluster[0].url, timeout=WAIT_SECONDS) as db:
            await db.batch(martlet.Put(f"r/{n:05}", {"n": n}) for n in range(6))
            assert numbers(await db.take(MergeRows(rows("eq", 5), {"n": 50}))) == [50]
            assert await db.take(DeleteRows(rows("eq", 5)), idempotency_key=False) == []
            assert await db.change_all(DeleteRows(rows("in", [0, 4, 50]))) == 3
            assert numbers([entry async for entry in db.scan()]) == [1, 2, 3]

    asyncio.run(change())


def test_a_row_of_another_type_is_named_or_skipped(db):
    fill(db, 2)
    db.put("r/odd", {"n": "one"})
    refused = pytest.raises(martlet.TypeMismatch, db.change_all, DeleteRows(rows("ge", 0)))
    assert refused.value.key == b"r/odd"
    assert db.change_all(DeleteRows(rows("ge", 0, invalid="null"))) == 2


def test_no_mistake_widens_a_write(db):
    fill(db, 2)
    every = rows("ge", 0)
    for bounds in {"prefix": None}, {"prefix": ""}, {"end": ""}, {"prefix": None, "start": "r"}:
        pytest.raises(ValueError, rows, "ge", 0, **bounds)
    for unconditional in "r/", Matching("r/"), Matching("r/", where=None):
        pytest.raises(TypeError, DeleteRows, unconditional)
    for empty in {"where": []}, {"where_any": []}, {"columns": COLUMNS}:
        pytest.raises(martlet.InvalidRequest, db.change_all, DeleteRows(Matching("r/", **empty)))
    pytest.raises(TypeError, Compare, every, exists=True)
    pytest.raises(TypeError, db.delete, every)
    pytest.raises(TypeError, db.take, martlet.Delete("r/00000"))
    pytest.raises(ValueError, db.take, DeleteRows(every), idempotency_key="one")
    pytest.raises(ValueError, db.change_all, DeleteRows(every, return_previous=True))
    assert numbers(db.scan()) == [0, 1]


def test_a_cursor_continues_at_the_newest_version(db):
    fill(db, 3)
    query = {"columns": COLUMNS, "order_by": ["n.desc"], "limit": 1}
    page, ranked = db.page("r/", limit=1), db.query_page("r/", **query)
    version = db.delete("r/00001")
    assert numbers(db.page("r/", cursor=page.cursor).entries) == [1, 2]
    later = db.page("r/", cursor=page.cursor, at="latest")
    assert numbers(later.entries) == [2] and later.version >= version
    assert db.query_page("r/", **query, cursor=ranked.cursor, at="latest").rows == [{"n": 0}]
    assert numbers(db.page("r/", at="latest").entries) == [0, 2]
    pytest.raises(TypeError, db.get_many, ["a", "b"], at="latest")
