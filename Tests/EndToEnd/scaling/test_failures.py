"""Stores die, restart, are cut off and fill up. Nothing that was acknowledged may be lost."""

import itertools
import os

import pytest
from harness import MIB

pytestmark = pytest.mark.long

REPLACE_AFTER_SECONDS = 5


def test_two_stores_die_in_turn_and_are_replaced(cluster, start_load):
    cluster.create(6)
    cluster.configure(replace_after_seconds=REPLACE_AFTER_SECONDS)
    load = start_load()
    cluster.wait_until_balanced()
    # The first one plans the moves. The second dies while the first is still a member.
    for choose in (cluster.leader, lambda: cluster.serving()[-1]):
        victim = choose()
        with load.fault():
            victim.kill()
        cluster.wait_until_settled()
        assert cluster.state(victim) == "dead"
        cluster.until(lambda: cluster.tolerated_failures() == 1, "a tolerated failure")
    load.check()


def test_a_replaced_store_returns_and_drops_its_replicas(cluster, start_load):
    cluster.create(4)
    cluster.configure(replace_after_seconds=REPLACE_AFTER_SECONDS)
    load = start_load(regions=9)
    cluster.wait_until_balanced()
    cluster.configure(balance=False)
    node = cluster.nodes[1]
    with load.fault():
        node.kill()
    cluster.wait_until_settled()
    cluster.start([node])
    cluster.until(lambda: node.metric("martlet_raft_regions") == 0, "no replica")
    load.wait_for_progress()
    load.check()


def test_all_stores_are_killed_during_moves(cluster, start_load):
    cluster.create(3)
    load = start_load()
    cluster.configure(move_bytes_per_second=MIB)
    cluster.add(3)
    cluster.until(lambda: cluster.moves()["moves"], "a move")
    with load.fault():
        for node in cluster.nodes:
            node.kill()
        cluster.start(cluster.nodes)
    cluster.configure(move_bytes_per_second=128 * MIB)
    cluster.wait_until_balanced()
    load.check()


def test_a_rolling_restart_copies_little(cluster, start_load):
    cluster.create(6)
    load = start_load()
    cluster.wait_until_balanced()
    before = cluster.placement()
    for node in cluster.nodes:
        with load.fault():
            node.stop()
            cluster.start([node])
    # The clients change the sizes, and so may cause a move or two.
    assert len(cluster.placement() - before) <= 3
    load.check()


def test_a_zone_that_is_cut_off_is_not_replaced(cluster, start_load):
    cluster.create(3, zones="abc")
    load = start_load(regions=12)
    for name in "abc":
        cluster.add(1, "--label", f"zone={name}")
    cluster.wait_until_balanced()
    cluster.configure(replace_after_seconds=REPLACE_AFTER_SECONDS)
    before = cluster.placement()
    zone = cluster.nodes[0::3]
    with load.fault():
        for node in zone:
            node.freeze()
        cluster.until(lambda: {*map(cluster.state, zone)} == {"dead"}, "two dead stores")
    cluster.until(lambda: cluster.moves()["blocked"], "the reason of the pause")
    load.wait_for_progress(30)
    assert len(cluster.placement() - before) <= 3
    assert cluster.tolerated_failures() == 0
    for node in zone:
        node.thaw()
    cluster.admit(zone)
    cluster.until(lambda: cluster.tolerated_failures() == 1, "a tolerated failure")
    assert len(cluster.placement() - before) <= 3
    load.check()


def test_full_stores_refuse_writes_until_the_cluster_grows(cluster, start_load):
    def write(key, value):
        response = cluster.nodes[0].send("PUT", f"/v1/raw/kv/{key}", value)
        assert response.status in (200, 507), response
        return response.status == 200

    cluster.options[-1] = "8MiB"
    cluster.create(3, "--capacity", "64MiB")
    load = start_load(regions=6)
    written = {}
    with load.fault():
        for number in itertools.count():
            assert number < 1000, "four times the capacity was accepted"
            key, value = f"fill/{number:04}", os.urandom(MIB // 4)
            if not write(key, value):
                break
            written[key] = value
        load.ballast.check(cluster)
        cluster.add(3, "--capacity", "1GiB")
        cluster.until(lambda: write("fill/last", b"1"), "space for a write")
        cluster.until(
            lambda: not any(node.metric("martlet_store_disk_full") for node in cluster.nodes),
            "space on all stores",
        )
    for (key, value), node in zip(written.items(), itertools.cycle(cluster.nodes)):
        assert node.send("GET", f"/v1/raw/kv/{key}").body == value, key
    load.check()
