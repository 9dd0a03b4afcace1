#!/usr/bin/env python3
"""Do two programs read each other's tables? check_tables.py EARLIER

EARLIER is a released program with versions, whose tables have no filters for groups of versions.
The two take turns on one data directory. Each writes and deletes random keys, and leaves them in
tables. Exits 0 if each finds exactly the keys of all turns, one by one and in scans."""

import os
import random
import sys

from check_mixed import ask
from harness import CORES, PROGRAM, Cluster

KEYS, TURNS, WRITES = 1500, 8, 400


def name(number):
    return f"{number}/" + "k" * (number % 19)


def write(node, chance, expected):
    """Returns the version of the writes."""
    operations = []
    for key in map(name, chance.sample(range(KEYS), WRITES)):
        if chance.random() < 0.3:
            expected.pop(key, None)
            operations.append({"op": "delete", "key": key})
        else:
            expected[key] = chance.randbytes(chance.randrange(1, 500)).hex()
            operations.append({"op": "put", "key": key, "value": expected[key]})
    status, answer = ask(node, "POST", "/v1/txn", {"then": operations})
    assert status == 200, answer
    return answer["version"]


def compare(node, expected, version=None):
    keys = [name(number) for number in range(KEYS)]
    gets = [{"op": "get", "key": key} for key in keys]
    at = f"&at={version}" if version else ""
    for start in range(0, 0 if version else KEYS, 500):
        status, answer = ask(node, "POST", "/v1/txn", {"then": gets[start : start + 500]})
        assert status == 200, answer
        found = [result.get("entry", {}).get("value") for result in answer["results"]]
        assert found == [expected.get(key) for key in keys[start : start + 500]]
    for key in keys[::15]:
        status, value = ask(node, "GET", f"/v1/kv/{key}?timeout_ms=10000{at}")
        assert (value if status == 200 else status) == expected.get(key, 404), key
    for reverse in (False, True):
        status, page = ask(node, "GET", f"/v1/scan?limit=10000&reverse={str(reverse).lower()}{at}")
        assert status == 200, page
        found = [(entry["key"], entry["value"]) for entry in page["entries"]]
        assert found == sorted(expected.items(), reverse=reverse)


def check(earlier, cluster):
    chance, expected, past = random.Random(1), {}, []
    node = cluster.new_node()
    for turn in range(TURNS):
        node.program = PROGRAM if turn % 2 else earlier
        cluster.start([node])
        compare(node, expected)
        for version, state in past[-2:]:
            compare(node, state, version)
        past.append((write(node, chance, expected), dict(expected)))
        compare(node, expected)
        node.stop()
    print(f"{len(expected)} keys were found by both programs in {TURNS} turns")


if __name__ == "__main__":
    with Cluster(options=CORES) as cluster:
        check(os.path.abspath(sys.argv[1]), cluster)
