"""A queue and ascending keys with a time to live leave no trail of empty regions."""

import hashlib

import pytest
from harness import MIB, patience, require
from loads import scan

pytestmark = pytest.mark.long

VALUE_BYTES = 8192
KEYS_PER_BATCH = 128
BATCHES_PER_ROUND = 32 * MIB // (VALUE_BYTES * KEYS_PER_BATCH)
ROUNDS = 3
# Region 1, the region with the newest keys, and a few whose garbage is not worth a compaction.
REGIONS_LEFT_MAX = 5
# An idle region records its time every ten minutes, and compactions drop nothing beyond that.
EXPIRY_SECONDS = 600 + patience(300)


def value(key):
    return hashlib.shake_128(key.encode()).hexdigest(VALUE_BYTES // 2)


def batch(cluster, ops):
    results = cluster.succeed("POST", "/v1/raw/batch", {"ops": ops})["results"]
    require(all(each["ok"] for each in results), str(results)[:400])


def append(cluster, turn, **options):
    """Writes ascending keys until the regions have split. Returns the keys in batches."""
    before = len(cluster.regions())
    batches = []
    for number in range(BATCHES_PER_ROUND):
        keys = [f"jobs/{turn}/{number:03}/{each:03}" for each in range(KEYS_PER_BATCH)]
        batch(cluster, [{"op": "put", "key": k, "value": value(k), **options} for k in keys])
        batches.append(keys)
    cluster.until(lambda: len(cluster.regions()) >= before + 6, "splits")
    return batches


def kill_during_a_merge(cluster):
    """Kills the director as soon as regions begin to merge."""
    most = len(cluster.regions())

    def has_begun():
        nonlocal most
        count = len(cluster.regions())
        most = max(most, count)
        return count < most

    cluster.until(has_begun, "a merge", pause=0.05, seconds=EXPIRY_SECONDS)
    victim = cluster.leader()
    victim.kill()
    cluster.start([victim])


def require_few_regions(cluster, kept):
    cluster.until(
        lambda: len(cluster.regions()) <= REGIONS_LEFT_MAX, "few regions", seconds=EXPIRY_SECONDS
    )
    for node in cluster.serving():
        assert scan(node, "/v1/raw/scan", "jobs/") == kept


def test_a_queue_keeps_few_regions(cluster):
    cluster.create(4)
    cluster.configure(merge_after_seconds=2)
    kept = {}
    for turn in range(ROUNDS):
        for keys in append(cluster, turn):
            # One job of each batch is never finished.
            kept[keys[0]] = "stuck"
            ops = [{"op": "delete", "key": key} for key in keys[1:]]
            batch(cluster, [*ops, {"op": "put", "key": keys[0], "value": "stuck"}])
        kill_during_a_merge(cluster)
        require_few_regions(cluster, kept)


def test_ascending_keys_with_a_ttl_keep_few_regions(cluster):
    cluster.create(4)
    cluster.configure(merge_after_seconds=2)
    kept = {}
    for keys in append(cluster, 0, ttl_seconds=20):
        kept[keys[0]] = "permanent"
        # So little data would stay in memory without a delete, and only tables are compacted.
        delete = {"op": "delete", "key": keys[1]}
        batch(cluster, [delete, {"op": "put", "key": keys[0], "value": "permanent"}])
    kill_during_a_merge(cluster)
    require_few_regions(cluster, kept)


def test_merges_by_hand_lose_nothing_under_load(cluster, start_load):
    cluster.create(4)
    load = start_load(regions=6, value_bytes=64)
    for region in range(1, 6):
        if region == 3:
            with load.fault():
                for node in cluster.nodes:
                    node.kill()
                cluster.start(cluster.nodes)
        with load.fault():
            cluster.command("region", "merge", "--raw", load.ballast.border(region))
    for key in load.bank.borders:
        with load.fault():
            cluster.succeed("POST", "/v1/regions/merge", {"key": key, "space": "kv"})
    assert len(cluster.regions()) == 2
    load.check()
