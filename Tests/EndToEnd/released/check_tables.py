#!/usr/bin/env python3
"""Do two programs read each other's tables? check_tables.py EARLIER PROGRAM

EARLIER is a released program with versions, whose tables have no filters for groups of versions.
The two take turns on one data directory. Each writes and deletes random keys, and leaves them in
tables. Exits 0 if each finds exactly the keys of all turns, one by one and in scans."""

import os
import random
import sys
import tempfile

sys.dont_write_bytecode = True
from check_mixed import Node  # noqa: E402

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
    status, answer = node.ask("POST", "/v1/txn", {"then": operations})
    assert status == 200, answer
    return answer["version"]


def compare(node, expected, version=None):
    keys = [name(number) for number in range(KEYS)]
    gets = [{"op": "get", "key": key} for key in keys]
    at = f"&at={version}" if version else ""
    for start in range(0, 0 if version else KEYS, 500):
        status, answer = node.ask("POST", "/v1/txn", {"then": gets[start : start + 500]})
        assert status == 200, answer
        found = [result.get("entry", {}).get("value") for result in answer["results"]]
        assert found == [expected.get(key) for key in keys[start : start + 500]]
    for key in keys[::15]:
        status, value = node.ask("GET", f"/v1/kv/{key}?timeout_ms=10000{at}")
        assert (value if status == 200 else status) == expected.get(key, 404), key
    for reverse in (False, True):
        status, page = node.ask("GET", f"/v1/scan?limit=10000&reverse={str(reverse).lower()}{at}")
        assert status == 200, page
        found = [(entry["key"], entry["value"]) for entry in page["entries"]]
        assert found == sorted(expected.items(), reverse=reverse)


def check(programs, folder):
    chance, expected, past = random.Random(1), {}, []
    node = Node(1, programs[0], folder)
    try:
        for turn in range(TURNS):
            node.program = programs[turn % 2]
            node.start()
            compare(node, expected)
            for version, state in past[-2:]:
                compare(node, state, version)
            past.append((write(node, chance, expected), dict(expected)))
            compare(node, expected)
            node.end()
        print(f"{len(expected)} keys were found by both programs in {TURNS} turns")
    finally:
        if node.process:
            node.process.kill()
            node.process.wait()


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as folder:
        check([os.path.abspath(path) for path in sys.argv[1:3]], folder)
