#!/usr/bin/env python3
"""Can a cluster that has used versions return to an earlier program? check_back.py EARLIER

EARLIER is the first released program, which does not know the versioned space. Three nodes write
versions, return to EARLIER one after the other, delete every raw key there, and send one of them a
snapshot. Then they become PROGRAM again. Exits 0 if every version is still there at each store."""
import os, sys
from check_mixed import ask, expect, lead, replace
from harness import CORES, PROGRAM, Cluster

# More than the log that a leader keeps for followers, which then need a snapshot (Limits).
LOG_BYTES, VALUE = 300 << 20, "x" * 4_000_000


def state(node, at=None):
    """All versioned keys as that store answers, now or at a version."""
    past = f"&at={at}" if at else ""
    status, page = ask(node, "GET", f"/v1/scan?limit=10000{past}")
    assert status == 200 and "next_cursor" not in page, page
    return {entry["key"]: (entry["value"], entry["version"]) for entry in page["entries"]}


def write_versions(node):
    """Returns a version in the middle, and a key that is deleted at the end."""
    versions = []
    for number in range(200):
        answer = ask(node, "PUT", "/v1/entry", {"key": f"k{number % 40}", "value": str(number)})
        expect(answer, 200, "version")
        versions.append(answer[1]["version"])
    expect(ask(node, "POST", "/v1/txn", {"then": [
        {"op": "delete", "key": "k7"},
        {"op": "put", "key": "short", "value": "1", "ttl_seconds": 3000},
    ]}), 200, '"succeeded": true')
    return versions[len(versions) // 2]


def check(earlier, cluster):
    cluster.create(3)
    nodes = cluster.nodes
    middle = write_versions(nodes[1])
    now, then = state(nodes[0]), state(nodes[0], middle)
    assert len(now) == 40 and len(then) == 40 and now != then

    for node in nodes:
        expect(ask(node, "PUT", "/v1/raw/entry", {"key": "raw", "value": "1"}), 200)
        replace(cluster, node, earlier)
        expect(ask(node, "GET", "/v1/raw/count"), 200, '"count": 1}')
    expect(ask(nodes[0], "POST", "/v1/raw/delete-range", {"all": True}), 200, '"count": 1,')
    nodes[2].stop()
    for _ in range(LOG_BYTES // len(VALUE)):
        expect(ask(nodes[0], "PUT", "/v1/raw/entry", {"key": "big", "value": VALUE}), 200)
    cluster.start([nodes[2]])
    assert "snapshot_installed" in nodes[2].log.read_text(), "store 3 has received no snapshot"

    for node in nodes:
        replace(cluster, node, PROGRAM)
    for node in nodes:
        lead(cluster, node)
        assert state(node) == now, f"store {node.id} has lost versions"
        assert state(node, middle) == then, f"store {node.id} has lost old versions"
    expect(ask(nodes[0], "PUT", "/v1/entry", {
        "key": "k1", "value": "later", "if_version": now["k1"][1]}), 200)
    print(f"{len(now)} keys have all their versions at every store")


if __name__ == "__main__":
    with Cluster(options=CORES) as cluster:
        check(os.path.abspath(sys.argv[1]), cluster)
