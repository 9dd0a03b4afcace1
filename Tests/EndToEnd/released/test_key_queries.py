"""Queries that skip rows because of `_key` tell a client what the full scan of 0.4.0 told it."""

import json
import os
import subprocess
from contextlib import ExitStack

import pytest
from harness import PROGRAM, Cluster

EARLIER = os.environ.get("MARTLET_LEVEL_10_PROGRAM")
pytestmark = pytest.mark.skipif(not EARLIER, reason="MARTLET_LEVEL_10_PROGRAM names no program")

#: The members that only one row has.
OPTIONAL = {0: {"first": 1}, 50: {"middle": None}, 99: {"last": 1}}
SELECTIONS = [
    {},
    *(
        {"where": [{"column": "_key", "op": op, "value": f"k/{key}"}]}
        for op in ("eq", "lt", "ge", "prefix")
        for key in ("07", "6", "93", "x")
    ),
    {"where": [{"column": "_key", "op": "in", "values": ["k/03", "k/04", "k/97"]}]},
    {"where_any": [{"column": "_key", "op": "eq", "value": f"k/{key}"} for key in (11, 13)]},
]
SHAPES = [
    {},
    {"order_by": [{"column": "_key"}], "limit": 3},
    {"order_by": [{"column": "_key", "descending": True}], "limit": 3},
    {"order_by": [{"column": "n"}], "limit": 3},
]


@pytest.fixture(scope="module", params=[100, 5], ids=["one-region", "20-regions"])
def nodes(request, tmp_path_factory):
    """A node of 0.4.0 and a current one, with the same rows."""
    puts = [
        {"op": "put", "key": f"k/{n:02}", "value": json.dumps({"n": n} | OPTIONAL.get(n, {}))}
        for n in range(100)
    ]
    with ExitStack() as stack:
        both = []
        for program in (EARLIER, PROGRAM):
            cluster = stack.enter_context(Cluster(replicas=1, folder=tmp_path_factory.mktemp("k")))
            cluster.program = program
            cluster.create(1)
            for border in range(request.param, 100, request.param):
                cluster.split(f"k/{border:02}", "kv")
            cluster.succeed("POST", "/v1/txn", {"then": puts})
            both.append(cluster[0])
        yield both


def read(node, body):
    """Joins the pages as the released clients do."""
    rows, reports, cursor = [], [], None
    for _ in range(100):
        page = node.succeed("POST", "/v1/query", body | {"prefix": "k/", "cursor": cursor})
        rows += page["rows"]
        if page["scanned"]:
            reports.append(set(page.get("missing_columns", [])))
        if not (cursor := page.get("next_cursor")):
            return rows, set.intersection(*reports or [set()])
    pytest.fail("the pages do not end")


@pytest.mark.parametrize("names", ["n first middle last", "n first last typo a.b"])
def test_rows_and_missing_columns_are_equal(nodes, names):
    columns = [{"name": name, "type": "int64"} for name in names.split()]
    for selection in SELECTIONS:
        for shape in [*SHAPES, {"group_by": names.split()}]:
            body = {"columns": columns} | selection | shape
            earlier, current = (read(node, body) for node in nodes)
            assert current == earlier, body
            assert ("typo" in current[1]) == ("typo" in names), body


@pytest.mark.parametrize(
    "fields",
    [{"columns": [{"name": "n", "type": "text"}]}, {"limit": 0}, {"cursor": "x"}, {"at": "9" * 18}],
)
def test_errors_are_equal(nodes, fields):
    for selection in SELECTIONS[:5]:
        for shape in SHAPES:
            body = {"start": "k/05", "end": "k/10", "columns": [{"name": "n", "type": "int64"}]}
            body |= selection | shape | fields
            earlier, current = (node.send("POST", "/v1/query", body) for node in nodes)
            assert current.status == earlier.status, body
            for name in ("code", "key"):
                assert current.json().get(name) == earlier.json().get(name), body


@pytest.mark.parametrize("terms", ["--order-by _key --limit 2", "--where _key.eq.k/07"])
def test_the_released_command_warns_only_of_the_misspelling(nodes, terms):
    words = f"kv query k/ -c last:int64,typo:int64 {terms} --url {nodes[1].url}".split()
    ended = subprocess.run([EARLIER, *words], capture_output=True, text=True, check=True)
    assert '"typo"' in ended.stderr and '"last"' not in ended.stderr
