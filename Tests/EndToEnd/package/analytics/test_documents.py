"""Queries of real documents: paths, floats, and members that are listed instead of declared."""

import json
import math
import random
from datetime import datetime
from decimal import Decimal
from fractions import Fraction

import duckdb
import martlet
import polars as pl
import pytest
from martlet._analytics.values import arrays_of
from tables import as_json, store

pytestmark = pytest.mark.filterwarnings("error::UserWarning")


@pytest.fixture
def regions(new_cluster):
    """A node whose regions begin at t/1, t/2 and t/3, and its client."""
    (node,) = cluster = new_cluster(1)
    for number in 1, 2, 3:
        cluster.split(f"t/{number}", "kv")
    with martlet.Client(node.url) as db:
        yield node, db


def rows(node, query):
    response = node.send("GET", f"/v1/query?prefix=t/&{query}")
    assert response.status == 200, response
    return [tuple(json.loads(line).values()) for line in response.body.splitlines()]


def test_paths_lead_through_objects_arrays_and_names_with_dots(node, db):
    values = {
        ' { "a" : { "\\u0069n" : [0, 1] } }': 1,
        '{"a":{"in":{"1":2}}}': 2,
        # elastic/elasticsearch#154642 and ClickHouse/ClickHouse#97278
        '{"a":"text","a.in.1":3}': 3,
        '{"a.in":[0,4]}': 4,
        '{"a":{"in.1":5,"in":[0,0]}}': 5,
        '{"a":{"in":[0,6]},"a":{}}': None,
        '{"a":{"in":"[0,7]"},"A":{"in":[0,7]}}': None,
        '{"a":null}': None,
    }
    store(db, ((f"t/{number}", text) for number, text in enumerate(values)))
    query = "columns=a.in.1:int64&where=a.in.1.gt.1.5&aggregates=sum.a.in.1"
    assert rows(node, query) == [(14,)]
    shot, schema = martlet.snapshot(db), {"a.in.1": "int64"}
    table = shot.table("t", schema)
    # The package converts the values of changes itself.
    for column in table.to_table()[0], arrays_of(table._plan.query, list(db.scan("t/")))[0]:
        assert column.to_pylist() == list(values.values())
    assert shot.table("t", schema, where="a.in.1.gt.1.5").count_rows() == 4
    columns = [{"name": name, "path": "a.in.1", "type": "int64"} for name in "xy"]
    columns.append({"name": "a.in.1", "type": "int64"})
    page = node.succeed("POST", "/v1/query", {"prefix": "t/0", "columns": columns})
    assert page["rows"] == [{"x": 1, "y": 1, "a.in.1": 1}]
    columns[-1]["path"] = "/a.in.1"
    page = node.succeed("POST", "/v1/query", {"prefix": "t/0", "columns": columns})
    assert page["missing_columns"] == ["a.in.1"]


def test_floats_have_one_order_and_sums_are_rounded_once(regions):
    """apache/datafusion#11264 and #24432, ClickHouse/ClickHouse#79776."""
    node, db = regions
    chance = random.Random(1)
    groups = [[1e308, 1e308, -1e308], [1e100, 1.0, -1e100], [5e-324] * 3, [0.1] * 10, [1.0, -1.0]]
    groups += [[2.0**53, 1.0, tiny] for tiny in (0.0, 5e-324, -5e-324)]
    for least in range(-1100, 940, 10):
        powers = chance.choices(range(least, least + 70), k=5)
        groups.append([math.ldexp(chance.uniform(-1, 1), power) for power in powers])
    expected = [(float(sum(map(Fraction, each))), min(each), max(each)) for each in groups]
    groups += [[math.nan, 1.0], [math.inf, -math.inf], [-math.inf, -0.0], [1e308] * 2]
    expected += [("NaN", 1, "NaN"), ("NaN", "-Infinity", "Infinity")]
    expected += [("-Infinity", "-Infinity", 0), ("Infinity", 1e308, 1e308)]
    values = [{"g": number, "x": x} for number, group in enumerate(groups) for x in group]
    store(db, ((f"t/{chance.randrange(4)}/{n}", as_json(row)) for n, row in enumerate(values)))
    query = "columns=g:int64,x:float64&group_by=g&aggregates=sum.x,min.x,max.x"
    assert [row[1:] for row in rows(node, query)] == expected
    query = "columns=x:float64&where=x.in.NaN,-0&group_by=x&aggregates=count"
    assert rows(node, query) == [(0, sum(row["x"] == 0 for row in values)), ("NaN", 1)]


LISTED = [
    ("int64", "1e3", "null", str(-(2**63))),
    # ClickHouse/ClickHouse#120503 and #110563, duckdb/duckdb#25828
    ("decimal(38,0)", "1", str(2**63)),
    ("decimal(38,2)", str(2**53 + 1), "-1.50"),
    ("decimal(38,20)", "0.12345678901234567891"),
    ("decimal(38,4)", "1.5E-3", "12"),
    ("decimal", "1" * 39),
    ("decimal", "1e99999999999999999999", "1e-999"),
    ("decimal", str(2**53 + 1), '"NaN"'),
    ("float64", "1", "0.30000000000000004"),
    ("float64", "1E300"),
    ("float64", '"NaN"', "1"),
    ("bool", "true", "false"),
    ("date", '"2026-01-02"'),
    ("timestamp", '"2026-01-02T03:04:05\\u002B01:00"'),
    ("timestamp_ntz", '"2026-01-02"', '"2026-01-02 03:04:05"'),
    ("text", '"2026-01-02T03:04:05Z"', '"2026-01-02T03:04:05"'),
    ("text", '"NaN"'),
    # ClickHouse/ClickHouse#120634 and duckdb/duckdb#25786
    ("json", "1", '"007"'),
    ("json", "1.5", "true"),
    ("json", "null"),
    ("json", '[{"a":1}]', "{}"),
]


def test_listed_types_and_notices_cover_all_regions(regions, programs):
    node, db = regions
    for place in range(3):
        texts = {n: texts[place] for n, (_, *texts) in enumerate(LISTED) if place < len(texts)}
        db.put(f"t/{place}", "{" + ",".join(f'"c{n}":{texts[n]}' for n in texts) + "}")
    shot = martlet.snapshot(db)
    assert list(shot.schema("t", limit=3).values()) == [kind for kind, *_ in LISTED]
    assert shot.table("t").to_table().num_rows == 3
    assert shot.schema("t", limit=1)["c1"] == "int64"

    db.put("t/2a", '{"late":null}')
    with pytest.warns(UserWarning, match="No value below 't/' has 'citty'\\."):
        martlet.snapshot(db).table("t", dict.fromkeys(["c3", "late", "citty"], "json"))
    query = f"martlet kv query t/ --url {node.url} -c c3:json,late:json,citty:json 2>&1"
    for rest in "", " --aggregates count.c3,count.late,count.citty":
        assert 'has "citty"\n' in programs.run("bash", "-ec", query + rest).text


def test_a_listing_is_bounded_and_says_what_it_leaves_out(node, db, programs):
    db.put("t/0", '{"a":' * 500 + "1" + "}" * 500)
    db.put("t/1", {"ids": dict.fromkeys(map(str, range(1500)), 1), "x" * 257: 1, "_key": 1, "z": 1})
    store(db, [("t/2", '{"broken":1,'), ("t/3", "{}")])
    found = node.get("/v1/columns?prefix=t/")
    assert [each["name"] for each in found["columns"] if "path" not in each] == ["a", "ids", "z"]
    assert (len(found["columns"]), found["scanned"], found["skipped"]) == (1003, 4, 1)
    shot = martlet.snapshot(db)
    pytest.raises(ValueError, shot.table, "t", invalid="null").match("Give a schema")
    pytest.raises(ValueError, shot.schema, "t").match("too many")
    assert shot.table("t", shot.schema("t", limit=4), invalid="null").to_table().shape == (4, 1003)
    text = programs.run("bash", "-ec", "martlet kv columns t/ --limit 3 2>&1").text
    assert all(code in text for code in ("values_skipped", "keys_unread", "list_truncated"))


def test_engines_need_no_schema_and_take_any_separator(db):
    # duckdb/duckdb#7956 had names that differ only in case.
    odd = {"": 1, "*": 2, "id": 3, "ID": 4}
    db.put("user:1", {"home": {"city": "Rome"}, "seen": "2026-01-02 03:04", "paid": 0.1, **odd})
    db.put("user:2", {"home": {"city": "Oslo"}, "seen": "2025-01-02 03:04", "paid": 2})
    db.put("users", "no row")
    shot, seen = martlet.snapshot(db), datetime(2026, 1, 2, 3, 4)
    table = shot.table("user", separator=":")
    expected = [('{"city":"Rome"}', "Rome", seen, Decimal("0.1"), 1, 2, 3, 4)]
    for where in "\"home.city\" = 'Rome'", "seen > '2026-01-01'":
        assert duckdb.from_arrow(table).filter(where).fetchall() == expected
    assert table.polars().filter(pl.col("home.city") == "Rome").collect().rows() == expected
    assert shot.table("user:", separator="", where=[("seen", "lt", seen)]).count_rows() == 1
    with pytest.raises(martlet.TypeMismatch, match="timestamp_ntz"):
        shot.table("user", {"seen": "timestamp"}, separator=":").to_table()
    with pytest.raises(martlet.KeyNotFound, match="separator"):
        shot.table("user:")
    with pytest.warns(UserWarning, match="separator"):
        shot.table("user:", {"id": "int64"})


def test_a_version_is_a_string_unless_it_is_declared(node, db):
    version = db.put("t/1", {"t": "2026-01-02 03:04"})
    query = "columns=t:timestamp_ntz&select=t,_version"
    assert rows(node, query) == [("2026-01-02T03:04:00", str(version))]
    assert rows(node, "aggregates=max._version,count._version") == [(str(version), 1)]
    assert rows(node, "columns=_version:int64") == [(version,)]


def test_only_where_lowers_the_constants_of_text_lower(db):
    store(db, ((f"t/{n}", json.dumps({"name": name})) for n, name in enumerate(["Ada", "ÉVE"])))
    db.create_index("name", "t/", columns=(schema := {"name": "text_lower"}))
    shot = martlet.snapshot(db)
    table = shot.table("t", schema)
    for column in table.to_table()[0], arrays_of(table._plan.query, list(db.scan("t/")))[0]:
        assert column.to_pylist() == ["ada", "Éve"]
    for where in "name.eq.ADA", "name.prefix.ÉV", [("name", "in", ["aDa", "éve"])]:
        assert shot.table("t", schema, where=where).count_rows() == 1
    for condition, count in ("= 'ada'", 1), ("= 'Ada'", 0), ("!= 'Ada'", 2), ("> 'Z'", 2):
        assert len(duckdb.from_arrow(table).filter(f"name {condition}").fetchall()) == count
        assert len(table.polars().filter(pl.sql_expr(f"name {condition}")).collect()) == count
