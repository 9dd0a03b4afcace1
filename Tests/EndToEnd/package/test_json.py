"""Inserts, patches, comparisons of members and queries, through both clients."""

import asyncio
import copy
import json
import pickle
import random
import statistics
from concurrent.futures import ThreadPoolExecutor
from datetime import date, datetime, timedelta, timezone
from decimal import Decimal

import martlet
import pytest
from harness import WAIT_SECONDS
from harness.proxy import problem
from martlet import Compare, Insert, Merge, Patch, Put

LIKE = [{"op": "increment", "path": "/likes", "value": 1}]


@pytest.fixture
def proxied(proxy):
    with martlet.Client(proxy.url, timeout=WAIT_SECONDS) as client:
        yield client


def test_concurrent_patches_keep_the_digits_and_the_expiry(db):
    key, version = db.insert("posts/", {"price": Decimal("100.10"), "draft": True}, ttl=3600)
    expiry = db.get(key).expires_at
    step = {"op": "increment", "path": "/price", "value": 0.2}
    assert db.patch(key, [step], if_version=version).entry is None
    with ThreadPoolExecutor(20) as pool:
        assert len(set(pool.map(lambda _: db.patch(key, LIKE).version, range(20)))) == 20
    version, entry = db.merge(key, {"draft": None}, return_entry=True)
    assert entry == martlet.Entry(key, b'{"price":100.30,"likes":20}', version, expiry)


@pytest.mark.parametrize(
    "member",
    [
        *("1.234567890123456789", "9007199254740993.0", "123456789012345678901234567890"),
        *("1e400", "-1E-400", "4e-324", "1e99999999999999999999", "-0.0", "0.30000000000000004"),
        *('"\\ud800 \\\\udc00 é"', '{"\\udc00":[[0.10000000000000000001]],"__proto__":1}'),
    ],
)
def test_a_member_that_is_only_passed_on_stays_the_same(db, member):
    db.put("a", f'{{"name":"a","member":{member}}}')
    value = db.get("a").json() | {"name": "b"}
    for each in value, copy.deepcopy(value), pickle.loads(pickle.dumps(value)):
        db.put("a", each)
        assert db.get("a").text == f'{{"name":"b","member":{member}}}'


def test_only_a_long_number_is_a_special_float(db):
    digits = "1.234567890123456789"
    db.put("t/a", f'{{"long":{digits},"others":[1.50,1e2,0.1000000000000000000,1.5E300]}}')
    entry = db.get("t/a")
    long, others = entry.json().values()
    assert {type(each) for each in (*others, long + 1)} == {float}
    assert (type(long), long, str(long)) == (martlet.LongFloat, float(digits), digits)
    assert entry.json(parse_float=Decimal)["long"] == Decimal(digits)
    assert entry.json(parse_int=str)["long"].text == digits
    assert db.txn([Compare("t/a", path="/long", op="eq", value=long)])
    assert list(db.query("t/", columns={"long": "decimal(20,18)"}, where=[("long", "eq", long)]))
    db.put("mean", [statistics.mean([long, long])])
    assert db.get("mean").text == json.dumps([float(digits)])
    cycle = [long]
    cycle.append(cycle)
    pytest.raises(ValueError, db.put, "a", cycle)


def test_a_patch_takes_a_ttl_only_with_create(db):
    version = db.merge("a", {}, create=True, ttl=3600).version
    pytest.raises(ValueError, db.merge, "a", {"n": 1}, ttl=60).match("touch")
    pytest.raises(ValueError, db.patch, "a", LIKE, ttl=60).match("touch")
    assert db.get("a").version == version


def test_only_the_prefix_of_an_index_in_bytes_may_look_like_a_variable(db):
    with pytest.raises(martlet.InvalidRequest):
        db.create_index("own", "todo/{sub}/", columns={"a": "text"})
    assert db.create_index("own", b"todo/{sub}/", columns={"a": "text"}).prefix == b"todo/{sub}/"


def test_a_step_is_no_merge(db):
    patched = db.merge("a", {}, create=True)
    pytest.raises(martlet.InvalidRequest, db.merge, "a", LIKE[0])
    assert pickle.loads(pickle.dumps(patched)) == (db.get("a").version, None)


def test_a_lost_response_repeats_no_insert_or_patch(proxied, proxy):
    proxy.steps = ["lose", None, "lose"]
    post = proxied.insert("posts/", {})
    proxied.patch(post.key, LIKE)
    assert [(e.key_text, e.json()) for e in proxied.scan()] == [(post.key_text, {"likes": 1})]


@pytest.mark.parametrize(
    ("value", "error"),
    [
        (None, martlet.KeyNotFound),
        ("text", martlet.NotJSON),
        ({"likes": "1"}, martlet.PatchFailed),
        ({"likes": 10**38 - 1}, martlet.NumberOverflow),
    ],
)
def test_a_failed_patch_is_an_outcome_after_a_lost_response(proxied, proxy, value, error):
    if value:
        proxied.put("a", value)
    proxy.steps = ["lose"]
    with pytest.raises(error):
        proxied.patch("a", LIKE)


def test_a_false_condition_raises_also_in_a_repetition(proxied, proxy):
    version = proxied.merge("a", {}, create=True).version
    with pytest.raises(martlet.PreconditionFailed):
        proxied.patch("a", LIKE, if_version=version - 1)
    proxy.steps = ["lose", problem(401, "unauthenticated")]
    with pytest.raises(martlet.OutcomeUnknown) as unknown:
        proxied.patch("a", LIKE, if_version=version - 1)
    with pytest.raises(martlet.PreconditionFailed):
        proxied.repeat(pickle.loads(pickle.dumps(unknown.value)))


def test_a_transaction_compares_members(db):
    db.put("a", {"left": 1, "name": "1", "none": None})
    assert not db.txn([Compare("a", path="/left", op="eq", value="1")])
    outcome = db.txn(
        [
            Compare("a", path="/left", op="ge", value=Decimal("1.0")),
            Compare("a", path="/name", op="eq", value="1"),
            Compare("a", path="/none", op="eq", value=None),
            Compare("a", path="", op="not_null"),
        ],
        [Merge("a", {"likes": 1}), Patch("a", LIKE, return_entry=True), Insert(b"\xff/", "b")],
    )
    nothing, entry, key = outcome.results
    assert (nothing, entry.json()["likes"], db.get(key).text) == (None, 2, "b")


def test_an_open_transaction_survives_a_failed_patch_but_no_lost_one(proxied, proxy):
    with proxied.transaction(ttl=600) as tx:
        with pytest.raises(martlet.KeyNotFound):
            tx.patch("a", LIKE)
        tx.merge("a", {"likes": 1}, create=True)
        tx.patch("a", LIKE)
    proxy.is_write, proxy.steps = lambda request: "/batch" in request.path, ["lose"]
    with pytest.raises(martlet.TransactionAborted), proxied.transaction(ttl=600) as tx:
        tx.patch("a", LIKE)
    assert proxied.get("a").json() == {"likes": 2}


def test_queries_page_filter_group_and_sort(db):
    draw = random.Random(1).randrange
    posts = [
        {"id": n, "price": Decimal(f"{draw(50)}.{'1' * 20}"), "by": {"name": f"a,{draw(3)}"}}
        for n in range(1100)
    ]
    posts[7] |= {"tags": ["swift"], "day": "2026-01-02"}
    at = db.txn(then=[Put(f"p/{post['id']:04}", post) for post in posts]).version
    db.put("p/0000", {"id": "text"})
    columns = {"id": "int64", "price": "decimal(30,20)", "by.name": "text"}
    columns |= {"tags": "json", "day": "date"}

    def values(**options):
        rows = db.query("p/", columns=columns, select=["_value"], at=at, **options)
        return [row["_value"] for row in rows]

    assert values() == posts
    assert values(limit=1001) == posts[:1001]
    best = sorted(posts, key=lambda post: (-post["price"], post["by"]["name"]))
    assert values(order_by=["price.desc", "by.name"], limit=1050) == best[:1050]
    assert values(where_any=[("tags", "contains", "swift"), ("id", "in", {8})]) == posts[7:9]
    assert values(where=[("day", "eq", date(2026, 1, 2)), ("tags", "not_null")]) == [posts[7]]
    groups = {"group_by": ["by.name"], "aggregates": ["max.id"], "order_by": ["max_id.desc"]}
    (last,) = db.query("p/", columns=columns, at=at, limit=1, **groups)
    assert last == {"by.name": posts[-1]["by"]["name"], "max_id": 1099}
    with pytest.raises(martlet.InvalidRequest):
        values(where_any=[])
    with pytest.raises(martlet.TypeMismatch) as mismatch:
        list(db.query("p/", columns=columns))
    assert mismatch.value.key == b"p/0000"


def test_asyncio(node):
    async def main():
        async with martlet.AsyncClient(node.url, timeout=WAIT_SECONDS) as db:
            key, _ = await db.insert("posts/", {})
            await db.merge(key, {"likes": 1})
            await db.patch(key, LIKE)
            return [row async for row in db.query("posts/", columns={"likes": "int64"})]

    assert asyncio.run(main()) == [{"likes": 2}]


def test_mistakes_are_refused_before_a_request(proxied, proxy):
    for mistake in [
        lambda: proxied.merge("a", LIKE),
        lambda: proxied.patch("a", LIKE[0]),
        lambda: proxied.patch("a", LIKE, if_version=None),
        lambda: proxied.query("a", order_by="likes"),
        lambda: proxied.query("a", where=("id", "eq", "ab")),
        lambda: proxied.query("a", where=[("id", "eq", None)]),
        lambda: Compare("a", path="/left", at_least=1),
        lambda: Compare("a", value=1),
    ]:
        with pytest.raises(TypeError):
            mistake()
    assert proxy.connections == 0


def test_a_misspelt_column_is_named(db):
    db.txn(then=[Insert("posts/", {"likes": 1} if n else {"title": "Hi"}) for n in range(1001)])
    columns = {"title": "text", "likes": "int64", "lkes": "int64"}
    rows = db.query("posts/", columns=columns)
    assert (len(list(rows)), rows.missing_columns) == (1001, ["lkes"])

    async def missing():
        async with martlet.AsyncClient(db.url, timeout=WAIT_SECONDS) as client:
            rows = client.query("posts/", columns=columns, aggregates=["sum.lkes"])
            return [row async for row in rows], rows.missing_columns

    assert asyncio.run(missing()) == ([{"sum_lkes": None}], ["lkes"])


def test_dates_are_written_compared_and_read(db):
    whole = datetime(2026, 1, 2, 9, tzinfo=timezone(timedelta(hours=1)))
    later, day = whole + timedelta(seconds=0.5), date(2026, 1, 2)
    db.put("a/1", {"at": whole, "day": day})
    db.put("a/2", {"at": later, "local": "2026-01-02 03:04:05.25"})
    assert db.get("a/1").json() == {"at": "2026-01-02T08:00:00.000000Z", "day": "2026-01-02"}
    assert db.txn([Compare("a/1", path="/at", op="lt", value=later)]).succeeded
    with pytest.raises(TypeError, match="astimezone"):
        db.put("a/3", {"at": datetime(2026, 1, 2)})

    def rows(**options):
        columns = {"at": "timestamp", "day": "date", "local": "timestamp_ntz"}
        return [list(row.values()) for row in db.query("a/", columns=columns, **options)]

    local = datetime(2026, 1, 2, 3, 4, 5, 250000)
    assert rows(dates=True) == [[whole, day, None], [later, None, local]]
    assert rows(dates=True, aggregates=["max.at", "count.day"]) == [[later, 1]]
    assert rows(where=[("at", "lt", later)], select=["day"]) == [["2026-01-02"]]
