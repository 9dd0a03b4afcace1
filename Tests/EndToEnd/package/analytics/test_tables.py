"""Snapshots and tables without an engine: types, conditions and written rows."""

import functools
import gc
import itertools
import json
import operator
import random
import threading
from datetime import date, datetime, timezone
from decimal import Decimal

import martlet
import pyarrow as pa
import pyarrow.dataset as ds
import pytest
from harness import until
from martlet._analytics import node_source, snapshot
from martlet._analytics.changes import changes, newest_change
from martlet._analytics.row_writer import RowWriter
from martlet._analytics.values import arrays_of
from tables import SCHEMA, comparable, describe, store, store_random_rows

pytestmark = pytest.mark.filterwarnings("ignore:No (key begins|value below)")

EXACT = {
    "int64": {"1.0": 1, "1e3": 1000, "-0": 0, "120e-1": 12, str(-(2**63)): -(2**63), "null": None},
    "decimal(20,2)": {"123456789012345678.91": Decimal("123456789012345678.91"), "1.500": 1.5},
    "decimal(38,0)": {"9" * 38: Decimal("9" * 38)},
    "decimal": {"1" * 5000: "1" * 5000, "1.10": "1.10", '"NaN"': "NaN"},
    "float64": {"0.1": 0.1, "3": 3.0, '"-Infinity"': float("-inf")},
    "text": {'"\\ud83d\\ude00\\u0000"': "😀\0", '""': "", '"1","v":"last"': "last"},
    "bool": {"false": False},
    "date": {'"0001-01-01"': date.min, '"2024-02-29"': date(2024, 2, 29)},
    "timestamp": {
        '"1970-01-01T00:59:59.500000000+01:00"': datetime(
            1969, 12, 31, 23, 59, 59, 500000, timezone.utc
        )
    },
    "timestamp_ntz": {
        '"2026-03-29 02:30:00.5"': datetime(2026, 3, 29, 2, 30, 0, 500000),
        '"2023-01-01T00:00:00Z"': datetime(2023, 1, 1),
        '"1969-12-31T23:59"': datetime(1969, 12, 31, 23, 59),
        '"0001-01-01"': datetime.min,
    },
    "bytes": {'"/wA="': b"\xff\0"},
    "json": {'{"a": [1.10, 1e999, "é", null]}': '{"a":[1.10,1e999,"é",null]}', '"a"': '"a"'},
}
WRONG = {
    "int64": ["1.5", '"12"', "true", str(2**63), "1e19", "1e999999999999999999999", "[1]"],
    "decimal(4,2)": ["1.005", "100", '"1"', '"NaN"', "1e-999999", "1.00" + "0" * 40 + "1"],
    "decimal": ['"1"', "[]"],
    "float64": ['"1"', "1e999", '"nan"', "false"],
    "text": ["1", "{}", '"\\ud800"'],
    "bool": ["1", '"true"'],
    "date": ['"2023-02-29"', '"20230101"', '"2023-01-01T00:00:00Z"', '"infinity"', "[]"],
    "timestamp": ['"2023-01-01T00:00:00"', '"2023-01-01T00:00:00.0000001Z"', "0"],
    "timestamp_ntz": ['"2023-01-01T00:00Z"', '"2023-01-01 00:00+01"', '"2023-01-01 00"', '""'],
    "bytes": ['"/wA"', '"_wA="', '"/wB="', '"é"'],
    "json": ['["\\ud800"]'],
}


def read(db, schema, **options):
    table = martlet.snapshot(db).table("s/t", schema, **options).to_table()
    table.validate(full=True)
    return table


@pytest.mark.parametrize("kind", EXACT)
def test_conversions_are_exact(db, kind):
    store(db, ((f"s/t/{n}", f'{{"v":{text}}}') for n, text in enumerate(EXACT[kind])))
    db.put("s/t/missing", '{"other":1}')
    assert read(db, {"v": kind})["v"].to_pylist() == [*EXACT[kind].values(), None]


@pytest.mark.parametrize("kind", WRONG)
def test_a_wrong_type_names_its_key(db, kind):
    not_objects = [b"", b"[]", b"null", b"\xff", b'{"v":NaN}', b"{} {}", b"[" * 100_000]
    db.put("s/t/a", "{}")
    for value in [f'{{"v":{text}}}' for text in WRONG[kind]] + not_objects:
        db.put("s/t/wrong", value)
        with pytest.raises(martlet.TypeMismatch, match='"s/t/wrong"') as caught:
            read(db, {"v": kind})
        assert caught.value.key == b"s/t/wrong"
        assert read(db, {"v": kind}, invalid="null")["v"].to_pylist() == [None, None]


def test_damaged_json_is_null_or_agrees_with_another_parser(db):
    chance = random.Random(1)
    texts = [text for group in (*EXACT.values(), *WRONG.values()) for text in group]
    values = []
    for text in chance.choices([text for text in texts if len(text) < 99], k=3000):
        value = bytearray(f'{{"v":{text}}}'.encode())
        value[chance.randrange(4, len(value))] = chance.choice(b'0159eE.-+"\\[{,:T \xff')
        values.append(bytes(value))
    store(db, ((f"s/t/{number:04}", value) for number, value in enumerate(values)))
    columns = {kind: read(db, {"v": kind}, invalid="null")["v"] for kind in EXACT}
    entries = list(db.scan("s/t/"))
    for kind, column in columns.items():
        # The package converts the values of changes itself.
        query = martlet.snapshot(db).table("s/t", {"v": kind}, invalid="null")._plan.query
        assert repr(arrays_of(query, entries)[0].to_pylist()) == repr(column.to_pylist()), kind
    for kind in ("int64", "decimal(20,2)", "text"):
        found = [pair for pair in zip(values, columns[kind].to_pylist(), strict=True) if pair[1]]
        assert len(found) > 50
        assert all(json.loads(text, parse_float=Decimal)["v"] == value for text, value in found)


def test_a_sql_table_has_the_types_of_its_description_at_the_snapshot(db):
    expected = store_random_rows(db, 100)
    store(db, [("s/t.index/1", "s/t/1"), ("s/t0", "other"), ("s/t", "other")])
    describe(db, "t", SCHEMA, ["id"])
    before = martlet.snapshot(db)
    assert read(db, {"id": "decimal(9,1)"}).schema.field("id").type == pa.decimal128(9, 1)
    for change, kind in [
        ({"state": "clearing"}, "dropped"),
        ({"format": 6}, "Upgrade"),
        ({"format": 2, "layout": {}}, "VACUUM FULL"),
    ]:
        describe(db, "t", SCHEMA, ["id"], **change)
        with pytest.raises(martlet.MartletError, match=kind):
            read(db, None)
    table = before.table("s/t")
    assert table.schema == expected.schema
    assert comparable(table.to_table()) == comparable(expected)
    assert (table.count_rows(), table.head(3)["id"].to_pylist()) == (100, [0, 1, 2])
    assert table.to_table(columns=[]).num_rows == 100


@pytest.mark.parametrize("number", [3, 4, 5])
def test_further_kinds_of_indexes_and_checks_do_not_concern_a_reader(db, number):
    expected = store_random_rows(db, 10)
    describe(db, "t", SCHEMA, ["id"], format=number)
    assert comparable(martlet.snapshot(db).table("s/t").to_table()) == comparable(expected)


def test_a_sql_column_with_a_dot_is_no_member_of_another(db):
    store(db, [("s/t/1", '{"id":1,"a":{"b":7}}'), ("s/t/2", '{"id":2,"a":{"b":7},"a.b":1}')])
    describe(db, "t", {"id": "int64", "a": "json", "a.b": "int64"}, ["id"])
    assert martlet.snapshot(db).table("s/t").to_table()["a.b"].to_pylist() == [None, 1]


def test_functions_of_pyarrow_that_bypass_the_reader_fail(db):
    db.put("s/t/1", '{"v":1}')
    table = martlet.snapshot(db).table("s/t", {"v": "int64"})
    with pytest.raises(OSError, match="to_table"):
        ds.Scanner.from_dataset(table).to_table()
    with pytest.raises(TypeError, match="where="):
        table.filter(ds.field("v") == 1)


def test_a_filter_beyond_the_limits_of_a_node_stays_in_the_engine(db):
    store(db, ((f"s/t/{number}", f'{{"v":{number}}}') for number in range(100)))
    terms = [ds.field("v") != number for number in range(99)]
    deep = functools.reduce(operator.and_, terms)
    while len(terms) > 1:
        terms = [*terms[2:], terms[0] & terms[1]]
    table = martlet.snapshot(db).table("s/t", {"v": "int64"})
    for expression, pushed_count in (terms[0], 64), (deep, 0):
        assert len(table.scanner(filter=expression).query.where) == pushed_count
        assert table.to_table(filter=expression).to_pylist() == [{"v": 99}]


def test_conditions_on_the_key_select_what_a_comparison_does(db):
    keys = [b"s/t/", b"s/t/a", b"s/t/a\0", b"s/t/ab", b"s/t/b", b"s/t/\xff"]
    store(db, ((key, "{}") for key in keys))
    tests = {"eq": bytes.__eq__, "lt": bytes.__lt__, "le": bytes.__le__, "gt": bytes.__gt__}
    tests |= {"ge": bytes.__ge__, "ne": bytes.__ne__, "prefix": bytes.startswith}
    bounds = [*keys, b"", b"a", b"z", b"s/t/a" + b"a" * 4091]
    for (op, test), bound in itertools.product(tests.items(), bounds):
        found = read(db, {"_key": "bytes"}, where=[("_key", op, bound)])
        assert found["_key"].to_pylist() == [key for key in keys if test(key, bound)], (op, bound)
    db.put("s/t/b", "no object")
    found = read(db, {"v": "text"}, columns=["_key", "_version"], where="_key.eq.s/t/a")
    assert found.to_pylist() == [{"_key": "s/t/a", "_version": db.get("s/t/a").version}]


@pytest.mark.parametrize(
    "options",
    [
        {"where": "n.less.5"},
        {"where": "m.lt.5"},
        {"where": "n.lt.five"},
        {"where": "n.lt"},
        {"where": "n.prefix.1"},
        {"where": "name.in.ab"},
        {"where": "ratio.gt.nan"},
        {"where": ("n", "lt", 5)},
        {"where": [("n", "eq", None)]},
        {"where": [("n", "eq", True)]},
        {"where": [("amount", "eq", 0.1)]},
        {"where": [("name", "eq", 1)]},
        {"columns": ["m"]},
        {"columns": "n"},
        {"invalid": "skip"},
    ],
    ids=str,
)
def test_a_mistake_in_a_query_is_an_error_at_once(db, options):
    with pytest.raises((TypeError, ValueError)):
        martlet.snapshot(db).table("s/t", SCHEMA, **options)


def test_a_read_survives_splits_writes_and_the_loss_of_its_node(cluster, monkeypatch):
    monkeypatch.setattr(node_source, "PAGE_ROWS_MAX", 10)
    first = cluster.leader()
    db = martlet.Client([first.url, *(node.url for node in cluster if node is not first)])
    store(db, ((f"s/t/{number:02}", f'{{"v":{number}}}') for number in range(100)))
    shot = martlet.snapshot(db.url)
    batches = shot.table("s/t", {"v": "int64"}).to_batches()
    found = [next(batches)]
    cluster.split("s/t/55", "kv")
    db.delete_range("s/t/")
    first.kill()
    assert pa.Table.from_batches([*found, *batches])["v"].to_pylist() == list(range(100))


def test_a_snapshot_is_renewed_as_long_as_a_frame_needs_it(db, monkeypatch):
    holds, hold = [], snapshot._hold

    def hold_and_fail_once(client, version):
        holds.append((threading.current_thread(), version))
        if len(holds) == 2:
            raise martlet.Unavailable("Injected.")
        hold(client, version)

    gc.collect()
    monkeypatch.setattr(snapshot, "RENEWAL_SECONDS", 0.05)
    monkeypatch.setattr(snapshot, "_hold", hold_and_fail_once)
    version = db.put("s/t/1", "{}")
    frame = martlet.snapshot(db, at=version).table("s/t", {"v": "int64"}).polars()
    gc.collect()
    until(lambda: len(holds) > 4, "the snapshot is renewed")
    assert holds[4][1] == version
    del frame
    until(lambda: gc.collect() >= 0 and not holds[4][0].is_alive(), "the renewals end")


def test_a_token_for_the_rows_is_enough_to_read_a_table(start):
    node = start()
    martlet.Client(node.url).put("s/t/1", '{"v":1}')
    rights = [{"space": "kv", "prefix": "s/t/", "read": True}]
    for name, terms in ("anonymous", {"rights": rights}), ("admin", {"role": "admin"}):
        assert node.send("PUT", f"/v1/tokens/{name}", terms).status == 201
    with martlet.snapshot(node.url) as shot:
        assert shot.table("s/t", {"v": "int64"}).to_table().to_pylist() == [{"v": 1}]
        assert shot.table("s/t").schema.names == ["v"]
        with pytest.raises(martlet.AccessDenied):
            shot.table("s/u")


def test_changes_end_at_the_version_of_their_batch(db):
    since = db.put("s/t/0", '{"v":0}')
    last = [db.put(f"s/t/{n}", json.dumps({"v": n, "fill": "x" * (3 << 20)})) for n in (1, 2, 3)]
    query = martlet.snapshot(db).table("s/t", {"v": "int64"})._plan.query
    assert [newest_change(db, query, each)[1] for each in (since, last[-1])] == [True, False]
    db.put("s/t/4", "a later change")
    rows = pa.Table.from_batches(changes(db, query, since)).to_pylist()
    assert rows == [{"v": number, "_change": "put"} for number in (1, 2, 3)]


def write(db, rows, key=()):
    RowWriter(db, "s/w", rows.schema, key).write(rows.to_batches())


def test_written_rows_have_the_keys_of_sql(db):
    row = {"n": -1, "name": "a/~ é.", "flag": True, "day": date(2026, 1, 2)}
    row |= {"moment": datetime(2026, 1, 2, 3, 4, 5), "nested": [{"a": 1.5}], "none": None}
    write(db, pa.Table.from_pylist([row]), list(row)[:5])
    (entry,) = db.scan()
    key = "s/w/-9223372036854775807/a~2F~7E~20é./true/2026-01-02/2026-01-02T03:04:05.000000Z"
    assert (entry.key_text, entry.text) == (
        key,
        '{"n":-1,"name":"a/~ é.","flag":true,"day":"2026-01-02",'
        '"moment":"2026-01-02T03:04:05.000","nested":[{"a":1.5}]}',
    )


def test_large_rows_are_written_in_several_transactions(db):
    write(db, pa.table({"id": range(6), "text": ["x" * (3 << 20)] * 6}), ["id"])
    assert len({entry.version for entry in db.scan(keys_only=True)}) == 6


@pytest.mark.parametrize(
    "members, rows, message",
    [
        ({"indexes": [{"name": "by_v"}]}, {"id": [1], "v": [1]}, "indexes"),
        ({"checks": [{"name": "positive"}]}, {"id": [1], "v": [1]}, "checks"),
        ({"foreign_keys": [{"name": "parent"}]}, {"id": [1], "v": [1]}, "foreign keys"),
        ({}, {"id": [1]}, "exactly the table's columns"),
        ({}, {"id": [1], "v": [1.5]}, "id=1 has no int64 in 'v'"),
        ({}, {"id": [None], "v": [1]}, "NULL in 'id'"),
    ],
)
def test_a_write_that_would_damage_a_sql_table_is_refused(db, members, rows, message):
    describe(db, "w", {"id": "int64", "v": "int64"}, ["id"], **members)
    with pytest.raises((ValueError, martlet.TypeMismatch), match=message):
        write(db, pa.table(rows))
    assert db.count("s/w/") == 0


def test_a_write_ends_when_its_table_gets_an_index(db):
    describe(db, "w", {"id": "int64", "doc": "json"}, ["id"])
    rows = pa.table({"id": [1], "doc": ['{"a": 1.10}']})
    writer = RowWriter(db, "s/w", rows.schema, [])
    writer.write(rows.to_batches())
    assert db.get(f"s/w/{1:019}").text == '{"id":1,"doc":{"a":1.10}}'
    describe(db, "w", {"id": "int64", "doc": "json"}, ["id"], indexes=[{"name": "new"}])
    with pytest.raises(martlet.Conflict):
        writer.write(rows.to_batches())


@pytest.mark.parametrize("unused", [["c" * 300], [f"c{n}" for n in range(3000)]])
def test_a_schema_may_exceed_the_limits_of_a_query(db, unused):
    db.put("t/1", {"id": 1})
    with martlet.snapshot(db) as snapshot:
        table = snapshot.table("t", dict.fromkeys(["id", *unused], "int64"), columns=["id"])
        assert table.to_table().to_pylist() == [{"id": 1}]


def test_changes_have_the_times_and_maps_of_both_writers_for_spark(db):
    db.put("t/1", {"at": "2026-01-02T03:04:05Z", "map": [["a", 1]]})
    db.put("t/2", {"at": "2026-01-02T03:04:05.000", "map": {"a": 1}})
    with martlet.snapshot(db) as snapshot:
        query = snapshot.table("t", {"at": "timestamp_ntz", "map": "json"})._plan.query
    times, maps = arrays_of(query, list(db.scan()))
    assert times.to_pylist() == [datetime(2026, 1, 2, 3, 4, 5)] * 2
    assert maps.to_pylist() == ['[["a",1]]', '{"a":1}']
