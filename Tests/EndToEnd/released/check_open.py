#!/usr/bin/env python3
"""Are open transactions refused beside an earlier program? check_open.py EARLIER"""
import os
import sys

from harness import PROGRAM, Cluster


def begin(node, key):
    body = {"ttl_seconds": 600, "ops": [{"op": "put", "key": key, "value": "1"}]}
    return node.succeed("POST", "/v1/txns", body)["txn_id"]


with Cluster() as cluster:
    for cluster.program in os.path.abspath(sys.argv[1]), PROGRAM, PROGRAM:
        cluster.add(1)
    cluster.wait_until_settled()
    earlier, *later = cluster
    for leader in earlier, later[0]:
        cluster.transfer_leader("1", leader.id)
        for node in later:
            response = node.send("POST", "/v1/txns")
            assert (response.status, response.code) == (503, "store_outdated"), response
        for node in cluster:
            assert node.get("/v1/locks")["locks"] == []
    earlier.stop()
    # A node knows only the programs that run. The earlier one has to apply what it has missed,
    # and must not get a step when it leads again.
    cluster.until(lambda: not later[1].send("POST", "/v1/txns").code, "a begin")
    done, pending = (begin(later[1], key) for key in ("done", "pending"))
    later[1].succeed("POST", f"/v1/txns/{done}/commit")
    cluster.start([earlier])
    cluster.transfer_leader("1", earlier.id)
    assert earlier.get("/v1/kv/done") == 1
    for method, path in ("DELETE", f"kv/k?txn={pending}"), ("POST", f"txns/{pending}/commit"):
        response = later[1].send(method, f"/v1/{path}")
        assert response.code == "store_outdated", response
    assert earlier.send("GET", "/v1/kv/pending").status == 404
    earlier.stop()
    earlier.program = PROGRAM
    cluster.start([earlier])
    cluster.until(lambda: not any(n.send("POST", "/v1/txns").code for n in cluster), "a begin")
    earlier.succeed("POST", f"/v1/txns/{begin(later[1], 'k')}/commit")
    assert earlier.get("/v1/kv/k") == 1
