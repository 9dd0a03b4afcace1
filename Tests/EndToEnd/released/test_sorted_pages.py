"""Queries between a gateway and a leader of which one is a store of 0.4.0."""

import json
import os

import pytest
from harness import PROGRAM, Cluster

EARLIER = os.environ.get("MARTLET_LEVEL_10_PROGRAM")
pytestmark = pytest.mark.skipif(not EARLIER, reason="MARTLET_LEVEL_10_PROGRAM names no program")

#: More rows than one step reads.
COUNT = 51_000
BODY = {"prefix": "k/", "columns": [{"name": "n", "type": "int64"}]}
NEWEST = {"order_by": [{"column": "_key", "descending": True}], "limit": 2}
RELEASED = [
    (NEWEST, [COUNT - 1, COUNT - 2]),
    (NEWEST | {"where": [{"column": "n", "op": "lt", "value": "5"}]}, [4, 3]),
    (NEWEST | {"where": [{"column": "_key", "op": "le", "value": "k/00010"}]}, [10, 9]),
    ({"order_by": [{"column": "_key"}], "limit": 12}, range(12)),
    ({"where": [{"column": "_key", "op": "eq", "value": "k/00007"}]}, [7]),
    ({"aggregates": [{"op": "count", "name": "n"}]}, [COUNT]),
]
ADDED = [
    NEWEST | {"paged": True},
    {"aggregates": [{"op": "avg", "column": "n"}]},
    {"columns": [{"name": "t", "type": "text_lower"}]},
    {"index": "best"},
]


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    """Only the first node is of the earlier release."""
    with Cluster(replicas=3, folder=tmp_path_factory.mktemp("cluster")) as cluster:
        cluster.program = EARLIER
        cluster.create(1)
        cluster.program = PROGRAM
        cluster.add(2)
        cluster.wait_until_settled()
        cluster.configure(balance=False)
        cluster.split("k/00010", "kv")
        lead(cluster, cluster[0])
        puts = [
            {"op": "put", "key": f"k/{n:05}", "value": json.dumps({"n": n})} for n in range(COUNT)
        ]
        for start in range(0, COUNT, 1000):
            cluster[0].succeed("POST", "/v1/txn", {"then": puts[start : start + 1000]})
        yield cluster


def lead(cluster, node):
    for region in cluster.regions():
        cluster.transfer_leader(region["region_id"], node.id)


def send(node, fields):
    return node.send("POST", "/v1/query?timeout_ms=60000", BODY | fields)


@pytest.mark.parametrize(("gateway", "leader"), [(1, 0), (0, 1), (2, 1)])
def test_released_queries_keep_their_rows(cluster, gateway, leader):
    lead(cluster, cluster[leader])
    for fields, numbers in RELEASED:
        page = cluster[gateway].succeed("POST", "/v1/query?timeout_ms=60000", BODY | fields)
        assert page["rows"] == [{"n": n} for n in numbers], fields


@pytest.mark.parametrize(("gateway", "leader"), [(1, 0), (0, 1), (2, 1)])
def test_a_misspelt_column_is_reported(cluster, gateway, leader):
    lead(cluster, cluster[leader])
    page = send(cluster[gateway], NEWEST | {"columns": [{"name": "m", "type": "text"}]}).json()
    assert (page["missing_columns"], page["scanned"]) == (["m"], COUNT)


def test_an_earlier_leader_gets_nothing_that_it_would_misread(cluster):
    lead(cluster, cluster[0])
    assert cluster[1].succeed("POST", "/v1/query", BODY | {"index": "none", "paged": True})["rows"]
    for fields in ADDED:
        assert send(cluster[1], fields).code == "store_outdated", fields
    ranking = {"group_by": ["n"], "order_by": [{"column": "n"}], "limit": 1}
    assert send(cluster[1], ranking).code == "too_many_groups"
