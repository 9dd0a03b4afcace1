"""An index stays right through kills, splits, moves, merges, recoveries and a full disk."""

import contextlib
import itertools
import json
import os
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from declared import UNIQUE, add_users, built, declare, names, remove
from harness import SMALL, guarantee, patience, until, voters

OPTIONS = (*SMALL, "--enable-failpoints")
TAGS = {"prefix": "r/", "columns": [{"name": "tags", "type": "json"}]}
READS = "/v1/debug/failpoints/read.begin"
ROWS = 200


def put(number, shift=0, tags=1, padding=0):
    """Every tenth row has the tag t0. Further tags only make the build longer."""
    row = {"tags": [f"t{(number + shift) % 10}", *range(1, tags)], "x": os.urandom(padding).hex()}
    return {"op": "put", "key": f"r/{number % ROWS:03}", "value": json.dumps(row)}


def fill(node, **shape):
    ops = [put(number, **shape) for number in range(ROWS)]
    return node.succeed("POST", "/v1/txn", {"then": ops})["version"]


def is_indexed(node, at=None):
    """Compares the index with a scan, and returns whether every region has used it."""
    at = at or node.get("/v1/version")["version"]
    is_used = True
    for tag in ("t0", "t1", "t7"):
        query = TAGS | {"where": [{"column": "tags", "op": "contains", "value": tag}], "at": at}
        query |= {"select": ["_key"], "order_by": [{"column": "_key"}], "limit": ROWS}
        found = node.succeed("POST", "/v1/query", query | {"index": "tags"})
        scan = node.succeed("POST", "/v1/query", query | {"index": "none"})
        guarantee(found["rows"] == scan["rows"], f"the index differs from a scan: {found} {scan}")
        assert scan["rows"]
        is_used &= found["scanned"] == len(found["rows"])
    return is_used


@contextlib.contextmanager
def writing(node):
    """Changes one row at a time, and beside that two rows that a split may separate."""
    ends = threading.Event()

    def write(offsets):
        for count in itertools.count():
            ops = [put(count * 7 + offset, shift=1 + count // ROWS) for offset in offsets]
            node.succeed("POST", "/v1/txn", {"then": ops})
            if ends.wait(0.01):
                return

    with ThreadPoolExecutor() as pool:
        writers = [pool.submit(write, offsets) for offsets in ([0], [3, 103])]
        try:
            yield
        finally:
            ends.set()
        for writer in writers:
            writer.result()


def hold_builds(cluster, after=""):
    for node in cluster.serving():
        node.succeed("PUT", READS, {"actions": f"{after}return(unreadable)"})


def restart(cluster):
    for node in cluster.nodes:
        node.kill()
    cluster.start(cluster.nodes)


def test_a_build_under_writes_includes_the_history(cluster):
    before = fill(cluster[0], shift=5, tags=30)
    fill(cluster[0])
    with writing(cluster[1]):
        declare(cluster[0], TAGS, "tags")
    assert is_indexed(cluster[2])
    assert is_indexed(cluster[2], at=before)


def test_a_build_and_a_removal_continue_after_a_kill(new_cluster):
    cluster = new_cluster(1, options=OPTIONS)
    node = cluster[0]
    fill(node, tags=200)
    hold_builds(cluster)
    node.succeed("PUT", "/v1/indexes/tags", TAGS)

    def has_begun():
        hold_builds(cluster, after="1*off->")
        return node.get("/v1/indexes/tags").get("built_ratio") != 0

    until(has_begun, "the first steps", pause=0.5)
    restart(cluster)
    built(node, "tags")
    assert is_indexed(node)
    hold_builds(cluster, after="2*off->")
    assert node.succeed("DELETE", "/v1/indexes/tags")["state"] == "removing"
    restart(cluster)
    until(lambda: not names(node), "the removal")


def test_no_query_scans_after_splits_under_writes(cluster):
    fill(cluster[0], tags=10)
    declare(cluster[0], TAGS, "tags")
    with writing(cluster[1]):
        for border in ("r/100", "r/050", "r/150", "r/", "s"):
            cluster.split(border, "kv")
            assert is_indexed(cluster[2]), border
    cluster.spread_leaders()
    assert is_indexed(cluster[0])
    remove(cluster[0], "tags")


def test_a_split_outlasts_its_request_and_a_kill_of_all_nodes(new_cluster):
    cluster = new_cluster(3, options=OPTIONS)
    fill(cluster[0])
    declare(cluster[0], TAGS, "tags")
    hold_builds(cluster)
    region = cluster.region_of("r/100", "kv")
    leader = cluster.node(region["leader_store_id"])
    path = f"/v1/regions/{region['region_id']}/split"
    response = leader.send("POST", path, {"key": "r/100", "space": "kv"})
    assert response.code == "outcome_unknown" and "splits by itself" in response.text
    assert leader.send("POST", path, {"key": "r/1", "space": "kv"}).code == "change_in_progress"
    restart(cluster)
    cluster.until(lambda: cluster.region_of("r/100", "kv").get("start") == "r/100", "the split")
    assert is_indexed(cluster[1])


def test_the_command_waits_for_a_split_beside_other_changes(new_cluster):
    cluster = new_cluster(2, options=OPTIONS)
    fill(cluster[0])
    declare(cluster[0], TAGS, "tags")
    hold_builds(cluster)
    words = ("region", "split", "--kv", "r/100", "--json")
    leader = cluster.leader()
    (other,) = (node for node in cluster if node is not leader)
    assert "splits by itself" in cluster.run(*words, "--timeout", "8s").stdout

    def refusals():
        return leader.metric("martlet_http_requests_total", 'code="504"')

    before = refusals()
    with ThreadPoolExecutor() as pool:
        command = pool.submit(cluster.command, *words)
        try:
            until(lambda: refusals() >= before + 2, "a repetition")
            cluster.transfer_leader("1", other.id)
            assert not command.done()
        finally:
            for node in cluster:
                node.send("DELETE", READS)
    assert json.loads(command.result())["regions"][-1]["start"] == "r/100"
    assert is_indexed(leader)


def test_a_removal_ends_the_preparation_of_a_split(new_cluster):
    [node] = cluster = new_cluster(1, options=OPTIONS)
    fill(node)
    declare(node, TAGS, "tags")
    hold_builds(cluster)
    border = {"key": "r/100", "space": "kv"}
    assert node.send("POST", "/v1/regions/1/split", border).code == "outcome_unknown"
    node.succeed("DELETE", "/v1/indexes/tags")
    until(lambda: len(cluster.regions()) == 2, "the split")
    node.send("DELETE", READS)
    node.succeed("POST", "/v1/regions/merge", border)
    until(lambda: not names(node), "the removal")


def test_a_split_during_the_first_build(new_cluster):
    cluster = new_cluster(1, options=OPTIONS)
    fill(cluster[0], tags=100)
    cluster[0].succeed("PUT", READS, {"actions": "10*sleep(200)"})
    cluster.succeed("PUT", "/v1/indexes/tags", TAGS)
    until(lambda: cluster[0].get("/v1/indexes/tags").get("built_ratio") != 0, "the first step")
    cluster.split("r/150", "kv")
    built(cluster[0], "tags")
    assert is_indexed(cluster[0])


def test_a_large_region_splits_by_itself(new_cluster):
    cluster = new_cluster(1, options=(*SMALL, "--region-size", "2MiB"))
    declare(cluster[0], TAGS, "tags")
    fill(cluster[0], padding=25_000)
    cluster.until(lambda: len(cluster.regions()) >= 3, "two splits")
    assert is_indexed(cluster[0])


def test_a_moved_replica_has_the_entries_and_a_merged_region_builds_them(new_cluster):
    cluster = new_cluster(4, replicas=3)
    cluster.configure(balance=False)
    fill(cluster[0])
    declare(cluster[0], TAGS, "tags")
    cluster.split("r/100", "kv")
    cluster.wait_until_settled()
    region = cluster.region_of("r/100", "kv")
    (new,) = set(cluster.stores()) - voters(region)
    cluster.move("r/100", min(voters(region)), new, "kv")
    cluster.transfer_leader(region["region_id"], new)
    assert is_indexed(cluster[0])
    cluster.succeed("POST", "/v1/regions/merge", {"key": "r/100", "space": "kv"})
    with writing(cluster[1]):
        cluster.until(lambda: is_indexed(cluster[0]), "the section of the merged region")
    assert is_indexed(cluster[2])


@pytest.mark.parametrize("stores", [2, 4])
def test_a_recovery_builds_all_indexes_again(new_cluster, stores):
    cluster = new_cluster(stores, replicas=3)
    fill(cluster[0])
    add_users(cluster[0], a="ada")
    declare(cluster[0], TAGS, "tags")
    declare(cluster[0], UNIQUE)
    cluster.split("r/100", "kv")
    identity = cluster.succeed("GET", "/v1/stores")["cluster_id"]
    lost = sorted(voters(cluster.region_of("r/100", "kv")))[1:]

    def lags(node):
        return node.metric("martlet_raft_log_lag_entries", is_optional=True)

    cluster.until(lambda: not any(map(lags, cluster.nodes)), "complete logs")
    for node in cluster.nodes:
        node.kill()
    cluster.nodes = [node for node in cluster.nodes if node.id not in lost]
    words = ["--lost", ",".join(lost)]
    if stores == 4:
        files = {node: cluster.folder / f"{node.name}.json" for node in cluster.nodes}
        for node, file in files.items():
            description = cluster.command("recover", "--data-dir", node.data, *words, "--describe")
            file.write_text(description)
        words = ["--plan", *files.values()]
    for node in cluster.nodes:
        cluster.command("recover", "--data-dir", node.data, *words, "--confirm", identity)
    cluster.start(cluster.nodes)
    assert [built(cluster[0], name)["state"] for name in ("tags", "email")] == ["ready"] * 2
    assert is_indexed(cluster[0])
    assert cluster[0].send("PUT", "/v1/kv/users/b", {"email": "Ada"}).code == "unique_violation"


def test_a_full_disk_pauses_a_build_but_no_removal(new_cluster):
    """A full disk must not keep the index that has filled it. So only builds pause, whereas orders
    and sweeps count as deletions."""
    cluster = new_cluster(1, options=(*OPTIONS, "--capacity", "1GiB"))
    node = cluster[0]
    fill(node)
    declare(node, TAGS, "old")
    hold_builds(cluster)
    node.succeed("PUT", "/v1/indexes/tags", TAGS)
    with (node.data / "sparse").open("wb") as file:
        file.truncate(2**30)
    until(lambda: node.metric("martlet_store_disk_full"), "a full disk")
    node.send("DELETE", READS)
    remove(node, "old")
    assert node.get("/v1/indexes/tags")["state"] == "building"
    assert not is_indexed(node)
    (node.data / "sparse").unlink()
    built(node, "tags")
    assert is_indexed(node)


@pytest.mark.long
def test_the_removal_of_an_index_frees_the_disk_that_its_build_has_filled(start):
    node = start("--capacity", "64MiB")
    # Each entry repeats its key, which does not compress.
    ops = [put(0, tags=60) | {"key": f"r/{os.urandom(1700).hex()}"} for _ in range(600)]
    for first in range(0, len(ops), 100):
        node.succeed("POST", "/v1/batch", {"ops": ops[first : first + 100]})
    node.succeed("PUT", "/v1/indexes/tags", TAGS)
    until(lambda: node.metric("martlet_store_disk_full"), "a full disk", patience(120))
    node.succeed("DELETE", "/v1/indexes/tags")
    until(lambda: not names(node), "the removal", patience(120), 0.5)
    until(lambda: node.data_bytes() < 20e6, "the space", patience(120), 0.5)
    fill(node)


def test_a_restore_during_the_preparation_of_a_split_reaches_both_sections(new_cluster):
    [node] = cluster = new_cluster(1, options=OPTIONS)
    fill(node, shift=3)
    backup = node.send("GET", "/v1/backup").text
    fill(node, tags=30)
    declare(node, TAGS, "tags")
    hold_builds(cluster, after="1*off->")
    border = {"key": "r/010", "space": "kv"}
    assert node.send("POST", "/v1/regions/1/split", border).code == "outcome_unknown"
    node.succeed("PUT", READS, {"actions": "20*sleep(200)"})
    node.succeed("PUT", "/v1/restore?replace=true", backup)
    until(lambda: len(cluster.regions()) == 2, "the split")
    assert node.get("/v1/kv/r/010")["tags"] == ["t3"] and is_indexed(node)


def test_postponed_writes_end_with_their_leadership(new_cluster):
    cluster = new_cluster(2)
    declare(cluster[0], TAGS, "tags")
    leader = cluster.leader()
    (other,) = (node for node in cluster if node is not leader)
    ops = [put(number, tags=50) for number in range(ROWS)]
    with ThreadPoolExecutor() as pool:
        batch = pool.submit(leader.send, "POST", "/v1/batch", {"ops": ops})
        until(lambda: leader.send("GET", "/v1/kv/r/000").status == 200, "the first", pause=0.001)
        cluster.transfer_leader("1", other.id)
    assert "deadline" not in batch.result().text
    cluster.transfer_leader("1", leader.id)
    fill(leader)
    assert is_indexed(other)


def test_a_batch_keeps_its_order_if_a_reader_thread_parses_a_value(start):
    node = start()
    declare(node, TAGS, "tags")
    ops = [put(0, padding=100_000), put(0, tags=250), put(0, shift=1)]
    node.succeed("POST", "/v1/batch", {"ops": ops})
    assert node.get("/v1/kv/r/000")["tags"] == ["t1"]
