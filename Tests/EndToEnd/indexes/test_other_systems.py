"""Public bug reports on the indexes of other databases, each tried with rows in two regions."""

import json
from concurrent.futures import ThreadPoolExecutor

import pytest
from declared import built, declare, remove
from harness import Cluster


@pytest.fixture(scope="module")
def divided(tmp_path_factory):
    with Cluster(1, folder=tmp_path_factory.mktemp("reports")) as cluster:
        cluster.split("r/m", "kv")
        yield cluster[0]


@pytest.fixture
def node(divided):
    yield divided
    remove(divided, "i")
    divided.succeed("POST", "/v1/txn", {"then": [{"op": "delete_range", "prefix": "r/"}]})


def table(**types):
    return {"prefix": "r/", "columns": [{"name": name, "type": types[name]} for name in types]}


def unique(node, **types):
    return declare(node, table(**types) | {"unique": True}, "i")["state"]


def put(node, key, value):
    return node.send("PUT", f"/v1/kv/r/{key}", value).json().get("code")


def store(node, **rows):
    assert [put(node, *row) for row in rows.items()] == [None] * len(rows)


def keys(node, query, *where):
    """The last letters of the keys, on which the index and a scan must agree."""
    query = query | {"select": ["_key"], "where": [{"column": "v"} | each for each in where]}
    page, scan = (node.succeed("POST", "/v1/query", query | {"index": i}) for i in ("i", "none"))
    assert page["index"] == "i" and "next_cursor" not in page
    rows = scan["rows"]
    if cursor := scan.get("next_cursor"):
        rows += node.succeed("POST", "/v1/query", query | {"index": "none", "cursor": cursor})[
            "rows"
        ]
    assert page["rows"] == rows
    return "".join(row["_key"][-1] for row in rows)


def test_the_check_finds_a_duplicate_in_another_region(node):
    """pingcap/tidb#40698"""
    store(node, a={"v": 1}, z={"v": 1})
    assert unique(node, v="int64") == "violated"


def test_a_deleted_duplicate_leaves_the_entry_of_the_other_row(node):
    """pingcap/tidb#40464"""
    store(node, a={"v": 5}, b={"v": 5})
    node.succeed("PUT", "/v1/indexes/i", table(v="int64") | {"unique": True})
    node.succeed("DELETE", "/v1/kv/r/b")
    built(node, "i")
    assert unique(node, v="int64") == "ready"
    assert keys(node, table(v="int64"), {"op": "eq", "value": "5"}) == "a"
    assert put(node, "z", {"v": 5}) == "unique_violation"


def test_a_long_list_of_constants_repeats_no_row(node):
    """pingcap/tidb#9525"""
    declare(node, table(v="int64"), "i")
    store(node, a={"v": 0}, b={"v": 5000}, z={"v": 4999})
    values = [f"{number}{end}" for end in ("", ".0") for number in range(5000)]
    assert keys(node, table(v="int64"), {"op": "in", "values": values}) == "az"


def test_a_list_is_built_from_long_numbers(node):
    """After pingcap/tidb#51162. As floats, these elements are equal."""
    large = 2**62
    store(
        node, a={"v": [large, large + 1]}, b={"v": []}, c={"v": [large]}, z={"v": [large + 1] * 2}
    )
    declare(node, table(v="json"), "i")
    assert keys(node, table(v="json"), {"op": "contains", "value": str(large + 1)}) == "az"


@pytest.mark.parametrize(
    ("kind", "first", "equal", "other"),
    [
        ("float64", "0", "-0.0", "5e-324"),
        ("float64", '"NaN"', '"NaN"', '"Infinity"'),
        ("decimal(5,2)", "1.0", "100e-2", "1.01"),
        ("int64", "9007199254740992", "9007199254740992.0", "9007199254740993"),
        ("timestamp", '"2026-01-01T00:00:00Z"', '"2026-01-01T01:00:00+01:00"', "null"),
        ("text_lower", '"aé"', r'"\u0041\u00e9"', r'"aé\u0000"'),
    ],
)
def test_another_spelling_is_a_duplicate(node, kind, first, equal, other):
    """cockroachdb/cockroach#14345"""
    unique(node, v=kind)
    values = {"a": first, "y": equal, "z": other}
    codes = [put(node, key, f'{{"v":{value}}}'.encode()) for key, value in values.items()]
    assert codes == [None, "unique_violation", None]


def test_a_unique_index_keeps_every_row_with_a_null(node):
    unique(node, v="int64", w="int64")
    # cockroachdb/cockroach#1910 and Automattic/mongoose#3984
    store(node, a={}, b={}, c={"v": None}, x={"v": 2}, y={"v": 2}, z={"v": 1, "w": 1})
    # cockroachdb/cockroach#68071
    assert keys(node, table(v="int64"), {"op": "eq", "value": "2"}) == "xy"
    # matrixorigin/matrixone#26821
    assert keys(node, table(v="int64"), {"op": "lt", "value": "2"}) == "z"
    # cockroachdb/cockroach#38753 and yugabyte/yugabyte-db#17750
    ordered = table(v="int64", w="int64") | {"order_by": [{"column": c} for c in "vw"], "limit": 9}
    assert keys(node, ordered) == "zxyabc"
    # apache/pouchdb#6337 and apache/pouchdb#6256
    assert keys(node, ordered, {"op": "not_null"}) == "zxy"
    assert keys(node, table(v="int64"), {"op": "is_null"}) == "abc"


def test_writers_of_one_new_row_are_no_duplicates(node):
    """ReactiveMongo/ReactiveMongo#447"""
    unique(node, v="int64")
    with ThreadPoolExecutor(12) as pool:
        assert set(pool.map(lambda n: put(node, "a", {"v": 1, "n": n}), range(12))) == {None}


def test_a_transaction_that_is_older_than_the_index_maintains_it(node):
    """Before PostgreSQL 9.6.2, a session could overlook an index that was built beside it."""
    store(node, a={"v": 1}, b={"v": 2})
    ops = [{"op": "put", "key": key, "value": json.dumps({"v": 3})} for key in ("r/a", "r/z")]
    first, second = (node.succeed("POST", "/v1/txns", {"ops": [op]})["txn_id"] for op in ops)
    assert unique(node, v="int64") == "ready"
    node.succeed("POST", f"/v1/txns/{first}/commit")
    assert node.send("POST", f"/v1/txns/{second}/commit").code == "unique_violation"
    assert keys(node, table(v="int64"), {"op": "eq", "value": "3"}) == "a"


LIVE = {"where": [{"name": "w", "type": "int64", "op": "eq", "value": "1"}], "unique": True}
IS_LIVE = {"column": "w", "op": "eq", "value": "1"}
PAIRS = table(v="int64", w="int64")


def results(node, query, index="i"):
    """The rows of all pages, on which the index and a scan must agree."""

    def read(name):
        pages = [node.succeed("POST", "/v1/query", query | {"index": name})]
        while (cursor := pages[-1].get("next_cursor")) and len(pages) < 100:
            more = {"index": name, "cursor": cursor}
            pages.append(node.succeed("POST", "/v1/query", query | more))
        return [tuple(row.values()) for page in pages for row in page["rows"]]

    found = read(index)
    assert found == read("none")
    return found


def test_a_row_claims_its_value_while_it_meets_the_condition(node):
    declare(node, table(v="int64") | LIVE, "i")
    # cockroachdb/cockroach#52603
    store(node, a={"v": 1, "w": 1}, z={"v": 1, "w": 0})
    # FirebirdSQL/firebird#8084
    assert put(node, "z", {"v": 1, "w": 1}) == "unique_violation"
    # yugabyte/yugabyte-db#4939
    store(node, a={"v": 1, "w": 0})
    assert keys(node, PAIRS, {"op": "eq", "value": "1"}, IS_LIVE) == ""
    store(node, z={"v": 1, "w": 1})
    assert keys(node, PAIRS, {"op": "eq", "value": "1"}, IS_LIVE) == "z"
    # pingcap/tidb#70267
    lookup = PAIRS | {"where": [{"column": "v", "op": "eq", "value": "1"}]}
    assert results(node, lookup, None) == [(1, 0), (1, 1)]


def test_two_indexes_with_conditions_both_follow_an_update(node):
    """cockroachdb/cockroach#74385"""
    declare(node, table(v="int64") | LIVE, "i")
    declare(node, table(x="int64") | LIVE, "other")
    for v in 1, 2:
        store(node, a={"v": v, "w": 1, "x": 7})
    query = table(v="int64", w="int64", x="int64") | {"where": [IS_LIVE]}
    assert results(node, query, "i") == results(node, query, "other") == [(2, 1, 7)]
    remove(node, "other")


def test_a_condition_on_the_last_column_finds_rows_behind_a_null(node):
    """orioledb/orioledb#1069"""
    triples = table(v="int64", w="int64", x="int64")
    declare(node, triples, "i")
    store(node, a={"v": 2, "w": 1, "x": 1}, b={"v": 2, "x": 9}, c={"v": 3, "w": 1, "x": 8}, z={})
    where = [{"column": "v", "op": "ge", "value": "0"}, {"column": "x", "op": "gt", "value": "5"}]
    assert results(node, triples | {"where": where}) == [(2, None, 9), (3, 1, 8)]


@pytest.mark.parametrize("is_descending", [False, True])
def test_extremes_and_pages_in_both_directions_pass_nulls(node, is_descending):
    columns = [PAIRS["columns"][0], PAIRS["columns"][1] | {"descending": is_descending}]
    declare(node, PAIRS | {"columns": columns}, "i")
    store(node, a={"v": 5}, b={"v": 5, "w": 2}, c={"v": 5, "w": -5}, y={"v": 5}, z={"v": 5, "w": 2})
    fixed = PAIRS | {"where": [{"column": "v", "op": "eq", "value": "5"}]}
    least, greatest = ({"aggregates": [{"op": op, "column": "w"}]} for op in ("min", "max"))
    # CUBRID/cubrid#7460
    assert results(node, fixed | least) + results(node, fixed | greatest) == [(-5,), (2,)]
    # cockroachdb/cockroach#15725
    assert results(node, fixed | least | {"group_by": ["w"]}) == [(-5, -5), (2, 2), (None, None)]
    # dolthub/doltlite#2109
    below = {"where": [*fixed["where"], {"column": "w", "op": "lt", "value": "-5"}]}
    assert results(node, fixed | below | greatest) == [(None,)]
    # orientechnologies/orientdb#10807 and ExtendDB/extenddb#362
    pages = {"order_by": [{"column": "w", "descending": True}], "limit": 1, "paged": True}
    found = results(node, fixed | pages | {"select": ["_key"]})
    assert "".join(key[-1] for (key,) in found) == "bzcay"


def test_a_row_that_meets_two_alternatives_comes_once(node):
    """jsayol/FireSQL#3"""
    declare(node, table(v="int64"), "i")
    declare(node, table(w="int64"), "other")
    store(node, a={"v": 1, "w": 1}, b={"v": 1, "w": 0}, c={"v": 0, "w": 0}, z={"v": 0, "w": 1})
    query = PAIRS | {"where_any": [IS_LIVE, IS_LIVE | {"column": "v"}]}
    assert results(node, query, None) == [(1, 1), (1, 0), (0, 1)]
    assert results(node, query | {"aggregates": [{"op": "count"}]}, None) == [(3,)]
    remove(node, "other")
