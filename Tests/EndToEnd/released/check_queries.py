#!/usr/bin/env python3
"""Does a store of release 0.2.0 get only the queries that it knows? check_queries.py EARLIER"""
import os
import sys

from harness import CORES, PROGRAM, Cluster

KNOWN = "query?columns=n:int64,x:float64&aggregates=sum.n,count.x"
ADDED = {
    "query?columns=a.b:int64": '{"a.b":2}',
    "query?columns=t:timestamp_ntz": "03:04:00",
    "query?columns=x:float64&where=x.gt.0": "0.5",
    "query?columns=x:float64&aggregates=sum.x": "0.5",
    "query?columns=n:int64&order_by=n.desc&limit=1": '{"n":1}',
    "query?columns=n:int64&where_any=n.eq.2&aggregates=count": '{"count":0}',
    "query?columns=t:text&where=t.contains.03": "03:04",
    "query?select=_value": '{"_value":{"n":1,',
    "columns": '"path":"a.b"',
}


def check(cluster, leader, gateway):
    cluster.transfer_leader("1", leader.id)
    cluster.until(lambda: gateway.get("/v1/regions/1").get("leader_store_id") == leader.id,
                  "the gateway knows the leader")
    for node in cluster:
        assert node.get(f"/v1/{KNOWN}") == {"sum_n": 1, "count_x": 1}
    for target, text in ADDED.items():
        response = gateway.send("GET", f"/v1/{target}")
        expected = (200, text) if leader.program == PROGRAM else (503, "store_outdated")
        assert response.status == expected[0] and expected[1] in response.text, response


with Cluster(options=CORES) as cluster:
    for cluster.program in os.path.abspath(sys.argv[1]), PROGRAM, PROGRAM:
        cluster.add(1)
    cluster.wait_until_settled()
    *leaders, gateway = cluster
    gateway.succeed("PUT", "/v1/kv/k", {"n": 1, "x": 0.5, "a": {"b": 2}, "t": "2026-01-02 03:04"})
    for leader in leaders:
        check(cluster, leader, gateway)
