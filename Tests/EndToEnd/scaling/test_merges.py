"""Regions of any size merge in place, and a queue leaves no trail of empty ones."""

import hashlib
import threading

import pytest
from declared import UNIQUE, declare
from harness import MIB, patience, require
from loads import ACCOUNTS, Ballast, Load, scan
from sizes import OPTIONS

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


def test_merges_by_hand_move_the_regions_and_lose_nothing_under_load(large_regions):
    cluster = large_regions(4)
    load = started(Load(cluster, Ballast(regions=6, value_bytes=64)))
    try:
        cluster.wait_until_balanced()
        merge_all(load)
        load.check()
    finally:
        load.stop()


@pytest.fixture
def large_regions(new_cluster):
    """A function that creates a cluster whose regions have the default size."""

    def create(count):
        cluster = new_cluster(0, replicas=3, options=[*OPTIONS, "--enable-failpoints"])
        cluster.create(count)
        return cluster

    return create


def started(load):
    load.divide()
    load.prepare()
    load.start()
    return load


def merge(cluster, key, space):
    cluster.succeed("POST", "/v1/regions/merge", {"key": key, "space": space})


def merge_all(load):
    """The clients fail the test with their first error."""
    for region in range(1, load.ballast.regions):
        merge(load.cluster, load.ballast.border(region), "raw")
    for key in load.bank.borders:
        merge(load.cluster, key, "kv")
    assert len(load.cluster.regions()) == 2


def copied_bytes(cluster):
    name = "martlet_snapshot_transferred_bytes_total"
    return sum(node.metric(name, is_optional=True) for node in cluster)


USERS = 4_000
USERS_PER_REGION = 400


def add_users(cluster):
    """Returns the borders between them."""
    declare(cluster[0], UNIQUE)
    borders = [f"users/{first:05}" for first in range(0, USERS, USERS_PER_REGION)]
    for first, border in zip(range(0, USERS, USERS_PER_REGION), borders, strict=True):
        cluster.split(border, "kv")
        ops = [
            {"op": "put", "key": f"users/{number:05}", "value_json": {"email": f"u{number}"}}
            for number in range(first, first + USERS_PER_REGION)
        ]
        cluster.succeed("POST", "/v1/txn", {"then": ops})
    return borders


def require_index(node):
    for number in range(0, USERS, 333):
        where = [{"column": "email", "op": "eq", "value": f"u{number}"}]
        query = {"prefix": "users/", "columns": UNIQUE["columns"], "select": ["_key"]}
        query["where"] = where
        answer = node.succeed("POST", "/v1/query", query)
        assert (answer["index"], answer["rows"]) == ("email", [{"_key": f"users/{number:05}"}])
        taken = node.send("PUT", "/v1/kv/users/new", {"email": f"u{number}"})
        assert taken.code == "unique_violation"


class Receipts(threading.Thread):
    """Follows the receipts of the bank by long polls."""

    def __init__(self, node):
        super().__init__(daemon=True)
        self.node = node
        self.since = node.get("/v1/version")["version"]
        self.keys = []
        self.is_running = True

    def run(self):
        while self.is_running:
            page = self.node.get(f"/v1/changes?prefix=receipt/&wait_seconds=1&since={self.since}")
            self.keys += [each["key"] for commit in page["commits"] for each in commit["changes"]]
            self.since = page["version"]


def test_fifty_regions_with_a_gibibyte_become_one_without_a_copy_or_a_failure(large_regions):
    cluster = large_regions(3)
    # The bank and the users have the other 15 regions.
    load = Load(cluster, Ballast(regions=35, value_bytes=1024 * MIB // 35 // 100))
    receipts = Receipts(cluster[1])
    receipts.start()
    borders = add_users(cluster)
    started(load)
    try:
        assert len(cluster.regions()) == 50
        before = copied_bytes(cluster)
        for key in borders[:0:-1]:
            merge(cluster, key, "kv")
            require_index(cluster[2])
        merge(cluster, borders[0], "kv")
        merge_all(load)
        assert copied_bytes(cluster) == before
        load.check()
        cluster.until(lambda: len(receipts.keys) >= len(load.bank.acknowledged), "all receipts")
        assert sorted(receipts.keys) == sorted(load.bank.acknowledged)
        require_index(cluster[0])
    finally:
        receipts.is_running = False
        load.stop()


STEPS = ["merge.frozen", "merge.secured", "merge.begin", "merge.written", "merge.flushed"]
STEPS += ["destroy.marked", "destroy.cleared"]


@pytest.mark.parametrize("victims", [slice(0, 1), slice(1, 2), slice(0, 3)], ids=["1", "2", "all"])
def test_a_kill_at_each_step_loses_and_copies_nothing(large_regions, victims):
    cluster = large_regions(3)
    load = started(Load(cluster, Ballast(regions=len(STEPS) + 1)))
    try:
        merge(cluster, ACCOUNTS[10], "kv")
        for region, step in enumerate(STEPS, 1):
            nodes, border = cluster.nodes[victims], load.ballast.border(region)
            path = f"/v1/debug/failpoints/{step}"
            with load.fault():
                for node in nodes:
                    node.succeed("PUT", path, {"actions": "pause"})

                def is_paused(nodes=nodes, path=path, border=border):
                    body = {"key": border, "space": "raw"}
                    cluster[2].send("POST", "/v1/regions/merge", body, {"Request-Timeout": "1"})
                    return all(node.get(path)["hits"] for node in nodes)

                cluster.until(is_paused, step)
                for node in nodes:
                    node.kill()
                cluster.start(nodes)
                merge(cluster, border, "raw")
                cluster.wait_until_settled()
            assert copied_bytes(cluster) == 0, step
        load.check()
    finally:
        load.stop()


def test_backups_from_before_and_after_merges_restore_into_regions_that_merge(
    large_regions, tmp_path
):
    full, later = tmp_path / "full.ndjson", tmp_path / "later.ndjson"
    source = large_regions(3)
    borders = add_users(source)
    load = started(Load(source, Ballast(regions=4)))
    try:
        source.command("backup", full)
        for key in borders:
            merge(source, key, "kv")
        merge_all(load)
        load.wait_for_progress()
        load.check()
    finally:
        load.stop()
    source.command("backup", later, "--since", full)
    source.close()

    load.cluster = target = large_regions(3)
    load.divide()
    target.command("restore", full, later)
    merge_all(load)
    load.check()
    require_index(target[0])
