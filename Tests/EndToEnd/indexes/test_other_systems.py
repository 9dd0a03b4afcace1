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
