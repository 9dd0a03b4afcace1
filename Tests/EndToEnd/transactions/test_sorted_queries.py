"""Seeded queries with `order_by`, `where_any` and `contains` across regions, against Python."""

import json
import math
import operator
import random
from fractions import Fraction

import pytest
from harness import target
from open_txns import BORDERS

LONG = "texts that begin alike "
#: The type and the values of each member. There are few, so that many rows tie.
MEMBERS = {
    "n": ("int64", [-(2**63), -1, 0, 1, 255, 256, 2**63 - 1]),
    "d": ("decimal(38,2)", [-(10**35), -0.25, 0, 0.5, 10**35]),
    "x": ("float64", ["NaN", "Infinity", "-Infinity", -0.0, 0.0, -1.5, 5e-324]),
    "t": ("text", ["", "\0", "a", "a\0", "aab", "B", "\uffff", "😀", LONG, LONG + "a", LONG + "b"]),
    "b": ("bool", [False, True]),
    "day": ("date", ["0001-01-01", "1969-12-31", "2026-01-02"]),
    "tags": ("json", [[], ["a", 7.0], ["7"], [["a"], 70], ['"'], "a", {"a": 7}]),
}
COLUMNS = [{"name": name, "type": kind} for name, (kind, _) in MEMBERS.items()]
CONDITIONS = {
    ("n", "gt", "0"): lambda n: n > 0,
    ("b", "eq", "true"): lambda b: b,
    ("t", "contains", "ab"): lambda t: "ab" in t,
    ("t", "contains", ""): lambda t: True,
    ("tags", "contains", "a"): lambda tags: tags == ["a", 7],
    ("tags", "contains", '"'): lambda tags: tags == ['"'],
    ("tags", "contains", "7"): lambda tags: tags in (["a", 7], ["7"]),
}


@pytest.fixture
def values(cluster):
    """The stored objects in the order of their keys. The first region has no day."""
    draw, stored = random.Random(1), {}
    for border in ["0", *BORDERS]:
        for index in range(70):
            names = [name for name in draw.sample(list(MEMBERS), 6) if border + name != "0day"]
            value = {name: draw.choice([*MEMBERS[name][1], None]) for name in names}
            stored[f"{border}{index}"] = value
    puts = [{"op": "put", "key": key, "value": json.dumps(value)} for key, value in stored.items()]
    cluster.succeed("POST", "/v1/txn", {"then": puts})
    return dict(sorted(stored.items()))


def ordered(rows, order):
    """NULL comes last in both directions, and NaN is the greatest number."""
    for each in reversed(order):
        name = each["column"]

        def rank(row, name=name):
            if name != "x":
                return row[name]
            return (math.inf, 1) if row[name] == "NaN" else (float(row[name]), 0)

        known = [row for row in rows if row.get(name) is not None]
        nulls = [row for row in rows if row.get(name) is None]
        rows = sorted(known, key=rank, reverse=each["descending"]) + nulls
    return rows


def draw_order(draw, names):
    chosen = draw.sample(names, draw.randint(1, 3))
    return [{"column": name, "descending": draw.random() < 0.5} for name in chosen]


def holds(condition, value):
    return value.get(condition[0]) is not None and CONDITIONS[condition](value[condition[0]])


def test_rows_equal_sorted(cluster, values):
    for seed in range(120):
        draw = random.Random(seed)
        order = draw_order(draw, ["n", "d", "x", "t", "b", "day", "_key"])
        limit = draw.choice([1, 2, 10, 60, 10_000])
        every, some = (draw.sample(list(CONDITIONS), draw.randint(0, most)) for most in (1, 3))
        rows = [
            {**value, "_key": key}
            for key, value in values.items()
            if all(holds(each, value) for each in every)
            and (not some or any(holds(each, value) for each in some))
        ]
        keys = [row["_key"] for row in ordered(rows, order)[:limit]]
        body = {"columns": COLUMNS, "select": ["_key", "_value"], "order_by": order, "limit": limit}
        for name, conditions in (("where", every), ("where_any", some)):
            for column, op, constant in conditions:
                body.setdefault(name, []).append({"column": column, "op": op, "value": constant})
        page = cluster[seed % 3].succeed("POST", "/v1/query", body)
        assert page["rows"] == [{"_key": key, "_value": values[key]} for key in keys], seed
        assert page["scanned"] == len(values) or order[0]["column"] == "_key"
        assert "next_cursor" not in page


def read_pages(cluster, body, draw):
    """Each page has another limit and another node."""
    rows, cursor = [], None
    for number in range(1000):
        fields = {"paged": True, "cursor": cursor, "limit": draw.choice([1, 9, 50])}
        page = cluster[number % 3].succeed("POST", "/v1/query", body | fields)
        rows += page["rows"]
        if not (cursor := page.get("next_cursor")):
            return rows
    pytest.fail("the pages do not end")


def test_pages_pass_ties_and_nulls_in_columns_that_are_not_selected(cluster, values):
    rows = [{**value, "_key": key} for key, value in values.items()]
    for seed in range(8):
        draw = random.Random(seed)
        order = draw_order(draw, ["n", "d", "x", "t", "b", "day", "_key"])
        body = {"columns": COLUMNS, "select": ["_key"], "order_by": order}
        expected = [{"_key": row["_key"]} for row in ordered(rows, order)]
        assert read_pages(cluster, body, draw) == expected, seed


def test_a_cursor_keeps_its_version_and_its_query(cluster, values):
    body = {"prefix": "h", "columns": COLUMNS, "order_by": [{"column": "n"}], "paged": True}
    whole = cluster.succeed("POST", "/v1/query", body | {"limit": 100})
    first = cluster.succeed("POST", "/v1/query", body | {"limit": 5})
    cluster.succeed("POST", "/v1/delete-range", {"prefix": "h"})
    body |= {"cursor": first["next_cursor"], "limit": 100}
    rest = cluster.succeed("POST", "/v1/query", body | {"index": "none"})
    assert first["rows"] + rest["rows"] == whole["rows"]
    assert rest["version"] == first["version"] and "next_cursor" not in rest
    for change in [
        {"prefix": "p"},
        {"at": whole["version"]},
        {"paged": False},
        {"select": ["n"]},
        {"order_by": None},
        {"order_by": [{"column": "n", "descending": True}]},
        {"where": [{"column": "n", "op": "is_null"}]},
    ]:
        assert cluster[0].send("POST", "/v1/query", body | change).code == "cursor_mismatch", change
    damaged = body | {"cursor": body["cursor"][:-3]}
    assert cluster[0].send("POST", "/v1/query", damaged).code == "cursor_invalid"


def test_a_cursor_has_a_limit_of_bytes(cluster):
    cluster.succeed("PUT", "/v1/kv/a", {"t": "x" * 7000})
    body = {"columns": COLUMNS, "order_by": [{"column": "t"}], "limit": 1}
    assert cluster.succeed("POST", "/v1/query", body)["rows"]
    assert cluster[0].send("POST", "/v1/query", body | {"paged": True}).code == "answer_too_large"


@pytest.mark.parametrize("descending", [False, True])
def test_an_order_by_key_reads_only_its_rows(cluster, values, descending):
    keys = sorted(values, reverse=descending)
    order = [{"column": "_key", "descending": descending}]
    body = {"columns": COLUMNS, "select": ["_key", "day"], "order_by": order, "limit": 50}
    for start in range(0, len(keys), 50):
        page = cluster.succeed("POST", "/v1/query", body | {"paged": True})
        assert [row["_key"] for row in page["rows"]] == keys[start : start + 50]
        assert page["scanned"] == len(page["rows"]) and "missing_columns" not in page
        body["cursor"] = page.get("next_cursor")


@pytest.mark.parametrize("descending", [False, True])
def test_keys_that_are_no_text_come_last(cluster, descending):
    for number, key in enumerate(["a", "i", "q", "0%FF", "h%FF", "z%FF"]):
        cluster.succeed("PUT", f"/v1/kv/{key}", {"n": number})
    order = [{"column": "_key", "descending": descending}]
    body = {"columns": COLUMNS, "order_by": order, "invalid": "null", "paged": True, "limit": 1}
    for number in [*sorted(range(3), reverse=descending), 3, 4, 5]:
        page = cluster.succeed("POST", "/v1/query", body)
        assert [row["n"] for row in page["rows"]] == [number]
        body["cursor"] = page["next_cursor"]


def test_a_condition_on_the_key_narrows_the_range(cluster, values):
    tests = {name: getattr(operator, name) for name in ("eq", "lt", "le", "gt", "ge")}
    for op, test in {**tests, "prefix": str.startswith}.items():
        for constant in ["", "03", "h", "h3", "p69", "z", "h" * 9000]:
            count = sum(test(key, constant) for key in values)
            where = [{"column": "_key", "op": op, "value": constant}]
            counts = [{"op": "count"}, {"op": "count", "column": "day"}]
            body = {"columns": COLUMNS, "where": where, "aggregates": counts}
            page = cluster.succeed("POST", "/v1/query", body)
            assert page["rows"][0]["count"] == count and "missing_columns" not in page, where
            assert page["scanned"] == count or len(constant) == 9000, where


@pytest.mark.parametrize(
    "fields",
    [
        {"order_by": [{"column": "_key"}], "limit": 3},
        {"where": [{"column": "_key", "op": "eq", "value": "03"}]},
        {"where": [{"column": "_key", "op": "eq", "value": "absent"}]},
    ],
)
def test_skipped_rows_tell_an_optional_member_from_a_misspelt_one(cluster, values, fields):
    columns = [*COLUMNS, {"name": "dya", "type": "date"}]
    page = cluster.succeed("POST", "/v1/query", fields | {"columns": columns})
    assert (page["missing_columns"], page["scanned"]) == (["dya"], len(values))


def test_an_average_is_that_of_all_regions(cluster, values):
    for name in "nd":
        numbers = [Fraction(row[name]) for row in values.values() if row.get(name) is not None]
        body = {"columns": COLUMNS, "aggregates": [{"op": "avg", "column": name}]}
        expected = pytest.approx(float(sum(numbers) / len(numbers)), rel=1e-15)
        assert cluster.succeed("POST", "/v1/query", body)["rows"] == [{f"avg_{name}": expected}]


def test_groups_are_sorted_after_all_regions_are_merged(cluster, values):
    aggregates = [{"op": "count"}, {"op": "sum", "column": "n"}, {"op": "max", "column": "day"}]
    body = {"columns": COLUMNS, "group_by": ["t", "b"], "aggregates": aggregates}
    groups = cluster.succeed("POST", "/v1/query", body)["rows"]
    assert sum(group["count"] for group in groups) == len(values)
    for seed in range(30):
        draw = random.Random(seed)
        order, limit = draw_order(draw, list(groups[0])), draw.choice([1, 5, None])
        page = cluster.succeed("POST", "/v1/query", {**body, "order_by": order, "limit": limit})
        assert page["rows"] == ordered(groups, order)[:limit], seed
    assert read_pages(cluster, body | {"order_by": order}, draw) == ordered(groups, order)


def test_the_short_forms(cluster, values):
    path = target("/v1/query", columns="n:int64", select="_key", order_by="n.desc,_key", limit=40)
    path += "&where_any=n.eq.1&where_any=n.eq.255"
    keys = [key for n in (255, 1) for key, value in values.items() if value.get("n") == n]
    lines = cluster[0].send("GET", path).text.splitlines()
    assert [json.loads(line)["_key"] for line in lines] == keys[:40]
    assert cluster[0].send("HEAD", path).status == 200


def test_refusals(cluster, values):
    by_n = {"order_by": [{"column": "n"}], "limit": 1}
    cursor = cluster.succeed("POST", "/v1/query", {"select": [], "limit": 1})["next_cursor"]
    for fields, status, words in [
        ({**by_n, "limit": None}, 400, "Required with order_by"),
        ({**by_n, "limit": 10_001}, 400, "10000"),
        ({**by_n, "cursor": cursor}, 400, "cursor_mismatch"),
        ({**by_n, "group_by": ["t"]}, 400, "The groups have no column"),
        ({**by_n, "order_by": [{"column": "tags"}]}, 400, "has no order"),
        ({**by_n, "order_by": [{"column": "n"}] * 17}, 400, "at most 16"),
        ({**by_n, "columns": [{"name": "n", "type": "text"}]}, 422, "type_mismatch"),
        ({"index": ""}, 400, "the name of an index"),
        ({"index": "absent"}, 409, "index_unusable"),
        ({"aggregates": [{"op": "avg", "column": "t"}]}, 400, "has no sum"),
        ({"where_any": []}, 400, "An empty list"),
        ({"where_any": [{"column": "n", "op": "contains", "value": "1"}]}, 400, "/where_any/0"),
    ]:
        response = cluster[0].send("POST", "/v1/query", {"columns": COLUMNS, **fields})
        assert response.status == status and words in response.text, fields


def test_the_rows_of_all_regions_share_one_limit_of_bytes(cluster):
    for key in ["0", *BORDERS]:
        cluster.succeed("PUT", f"/v1/kv/{key}", {"t": "x" * 30_000})
    columns = [{"name": f"c{index}", "path": "t", "type": "text"} for index in range(100)]
    body = {"columns": columns, "order_by": [{"column": "_key"}]}
    assert len(cluster.succeed("POST", "/v1/query", {**body, "limit": 2})["rows"]) == 2
    response = cluster[0].send("POST", "/v1/query", {**body, "limit": 3})
    assert (response.status, response.code) == (413, "answer_too_large")
