#!/usr/bin/env python3
"""Can a cluster that has used versions return to an earlier program? check_back.py EARLIER PROGRAM

EARLIER is the first released program, which does not know the versioned space. Three nodes write
versions, return to EARLIER one after the other, delete every raw key there, and send one of them a
snapshot. Then they become PROGRAM again. Exits 0 if every version is still there at each store."""
import os, sys, tempfile
sys.dont_write_bytecode = True
from check_mixed import Node, expect

# More than the log that a leader keeps for followers, which then need a snapshot (Limits).
LOG_BYTES, VALUE = 300 << 20, "x" * 4_000_000


def state(node, at=None):
    """All versioned keys as that store answers, now or at a version."""
    past = f"&at={at}" if at else ""
    status, page = node.ask("GET", f"/v1/scan?limit=10000{past}")
    assert status == 200 and "next_cursor" not in page, page
    return {entry["key"]: (entry["value"], entry["version"]) for entry in page["entries"]}


def write_versions(node):
    """Returns a version in the middle, and a key that is deleted at the end."""
    versions = []
    for number in range(200):
        answer = node.ask("PUT", "/v1/entry", {"key": f"k{number % 40}", "value": str(number)})
        expect(answer, 200, "version")
        versions.append(answer[1]["version"])
    expect(node.ask("POST", "/v1/txn", {"then": [
        {"op": "delete", "key": "k7"},
        {"op": "put", "key": "short", "value": "1", "ttl_seconds": 3000},
    ]}), 200, '"succeeded": true')
    return versions[len(versions) // 2]


def replace(node, program):
    node.end()
    node.program = program
    node.start()


def check(earlier, program, folder):
    nodes = [Node(store, program, folder) for store in (1, 2, 3)]
    try:
        for node in nodes:
            node.start(*[] if node is nodes[0] else ["--join", nodes[0].url])
        middle = write_versions(nodes[1])
        now, then = state(nodes[0]), state(nodes[0], middle)
        assert len(now) == 40 and len(then) == 40 and now != then

        for node in nodes:
            expect(node.ask("PUT", "/v1/raw/entry", {"key": "raw", "value": "1"}), 200)
            replace(node, earlier)
            expect(node.ask("GET", "/v1/raw/count"), 200, '"count": 1}')
        expect(nodes[0].ask("POST", "/v1/raw/delete-range", {"all": True}), 200, '"count": 1,')
        nodes[2].end()
        for _ in range(LOG_BYTES // len(VALUE)):
            expect(nodes[0].ask("PUT", "/v1/raw/entry", {"key": "big", "value": VALUE}), 200)
        nodes[2].start()
        with open(f"{folder}/3.log") as log:
            assert "snapshot_installed" in log.read(), "store 3 has received no snapshot"

        for node in nodes:
            replace(node, program)
        for node in nodes:
            node.lead(nodes)
            assert state(node) == now, f"store {node.store} has lost versions"
            assert state(node, middle) == then, f"store {node.store} has lost old versions"
        expect(nodes[0].ask("PUT", "/v1/entry", {
            "key": "k1", "value": "later", "if_version": now["k1"][1]}), 200)
        print(f"{len(now)} keys have all their versions at every store")
    finally:
        for node in nodes:
            if node.process:
                node.process.kill()
                node.process.wait()


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as folder:
        check(os.path.abspath(sys.argv[1]), os.path.abspath(sys.argv[2]), folder)
