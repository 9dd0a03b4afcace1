#!/usr/bin/env python3
"""Are open transactions refused until the last store is upgraded? check_open.py EARLIER"""
import os
import sys

from harness import PROGRAM, Cluster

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
    assert later[1].send("POST", "/v1/txns").code == "store_outdated"
    earlier.program = PROGRAM
    cluster.start([earlier])
    cluster.until(lambda: not any(n.send("POST", "/v1/txns").code for n in cluster), "a begin")
    begun = later[1].succeed("POST", "/v1/txns", {"ops": [{"op": "put", "key": "k", "value": "1"}]})
    earlier.succeed("POST", f"/v1/txns/{begun['txn_id']}/commit")
    assert earlier.get("/v1/kv/k") == 1
