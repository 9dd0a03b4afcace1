"""A leader does not search its tables for what it has just written.

Each search for a key is a miss of the record cache. That for an absent outcome ends at the filters
of the tables, which `GroupFilterTests` counts.
"""

import random
import uuid

from harness import MIB, until

KEYS = [f"counters/{number:05}" for number in range(20_000)]
KEYS_PER_BATCH = 500
SAMPLE = 500
NEW_TABLES = 'family="raw",level="0"'


def increment_all(node):
    for first in range(0, len(KEYS), KEYS_PER_BATCH):
        ops = [{"op": "increment", "key": key} for key in KEYS[first : first + KEYS_PER_BATCH]]
        node.succeed("POST", "/v1/batch", {"ops": ops})


def flush(node):
    last = node.metric("martlet_engine_tables", NEW_TABLES)

    def has_flushed():
        nonlocal last
        node.succeed("PUT", "/v1/raw/kv/ballast", bytes(MIB))
        before, last = last, node.metric("martlet_engine_tables", NEW_TABLES)
        return last > before

    until(has_flushed, "a flush", pause=0)


def searches(node):
    return node.metric("martlet_engine_record_cache_reads_total", "miss")


def searches_per_request(node):
    """Sends four requests for each key of a sample. Each needs what the one before has written."""
    before = searches(node)
    for key in random.Random(1).sample(KEYS, SAMPLE):
        put = {"op": "put", "key": key, "value": "10"}
        compared = {"compare": [{"key": key, "value": "3"}], "then": [put]}
        assert node.succeed("POST", "/v1/txn", compared)["succeeded"]
        node.succeed("PATCH", f"/v1/kv/{key}", [{"op": "increment", "path": "", "value": 1}])
        node.succeed("POST", "/v1/increment", {"key": key})
        name = {"Idempotency-Key": str(uuid.uuid4())}
        assert int(node.succeed("POST", "/v1/increment", {"key": key}, name)["value"]) == 13
    return (searches(node) - before) / (4 * SAMPLE)


def write_through_flushes(node):
    for _ in range(3):
        increment_all(node)
        flush(node)


def test_keys_that_fit_the_cache_need_no_search(start):
    node = start("--cache-size", "128MiB")
    write_through_flushes(node)
    assert searches_per_request(node) < 0.05


def test_keys_beyond_the_cache_need_one_search_for_all_their_requests(start):
    node = start("--cache-size", "8MiB")
    write_through_flushes(node)
    # An eighth of this cache holds at most a quarter of the keys.
    assert 0.75 / 4 < searches_per_request(node) < 1.2 / 4
