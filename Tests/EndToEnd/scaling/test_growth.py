"""Stores join, are emptied and are removed. No request may fail meanwhile."""

import pytest
from harness import MIB, is_system, voters
from loads import Ballast

pytestmark = pytest.mark.long


def test_a_node_without_a_replica_serves_a_region_that_moves(cluster, start_load):
    cluster.create(3)
    cluster.configure(balance=False)
    load = start_load(regions=2)
    cluster.add(1)
    cluster.wait_until_settled()
    for key, space in ((Ballast.border(0), "raw"), ("account/00", "kv"), ("~", "kv")):
        # Each replica goes round once, and returns to a store that has destroyed it.
        for _ in range(2):
            region = cluster.region_of(key, space)
            (spare,) = set(cluster.stores()) - voters(region)
            cluster.move(key, region["leader_store_id"], spare, space)
            load.wait_for_progress(5)
    load.check()


def test_a_leader_without_a_replica_of_region_1_splits(cluster):
    cluster.create(3)
    cluster.configure(balance=False)
    (node,) = cluster.add(1)
    cluster.until(lambda: any(map(is_system, cluster.regions())), "the system region")
    cluster.move("m", "1", node.id)
    region = cluster.region_of("m")["region_id"]
    cluster.command("transfer-leader", node.id, "--region", region)
    response = node.send("POST", f"/v1/regions/{region}/split", {"key": "m"})
    assert response.status == 200, response
    cluster.until(lambda: cluster.region_of("m").get("start") == "m", "the new region")


def test_three_stores_grow_to_nine(cluster, start_load):
    cluster.create(3)
    load = start_load(regions=27)
    before = cluster.placement()
    cluster.add(6)
    cluster.wait_until_balanced()
    sizes = cluster.weights().values()
    assert max(sizes) <= 0.40 * sum(sizes) / 3
    # Two thirds of the replicas have to move, and region 1 gains two.
    assert len(cluster.placement() - before) <= 1.2 * len(before) * 2 / 3 + 2
    assert cluster.tolerated_failures() == 1
    load.check()


def test_an_emptied_store_frees_its_disk_and_is_removed(cluster, start_load):
    cluster.options[-1] = "16MiB"
    cluster.create(3)
    load = start_load(regions=12, value_bytes=32768)
    # The new store gets its regions by snapshot, so they are in table files.
    (node,) = cluster.add(1)
    cluster.wait_until_balanced()
    assert node.data_bytes() > 8 * MIB
    cluster.command("drain", node.id, "--empty")
    with load.fault():
        node.stop()
        cluster.start([node])
    cluster.until(lambda: cluster.state(node) == "empty", "the state empty")
    cluster.wait_until_settled(without=[node])
    cluster.until(lambda: node.data_bytes() < MIB, "the disk space")
    load.wait_for_progress()
    node.is_serving = False
    load.wait_for_progress(2)
    cluster.command("stores", "--remove", node.id, "--yes")
    assert node.id not in cluster.stores()
    load.check()


def test_the_founder_is_emptied_restarted_and_filled_again(cluster, start_load):
    cluster.create(4)
    load = start_load(regions=12)
    founder = cluster.nodes[0]
    identity = founder.get("/v1/stores")["cluster_id"]
    cluster.command("drain", founder.id, "--empty")
    cluster.until(lambda: cluster.state(founder) == "empty", "the state empty")
    # It has neither a log of region 1 nor --join, and must not create a cluster.
    with load.fault():
        founder.kill()
        cluster.start([founder])
    view = founder.get("/v1/stores")
    assert (view["cluster_id"], len(view["stores"])) == (identity, 4)
    assert cluster.state(founder) == "empty"
    cluster.command("undrain", founder.id, through=founder)
    cluster.wait_until_balanced()
    load.check()


def test_each_region_has_a_replica_in_each_zone(cluster, start_load):
    def is_spread():
        zones = {number: tuple(store["labels"]) for number, store in cluster.stores().items()}
        regions = cluster.regions()
        return all(len({zones[number] for number in voters(each)}) == 3 for each in regions)

    cluster.create(4, zones="aabb")
    load = start_load(regions=12)
    cluster.add(2, "--label", "zone=c")
    cluster.until(is_spread, "a replica in each zone")
    cluster.wait_until_balanced()
    # The other store of its zone takes all of its regions, although it becomes the fullest.
    emptied = cluster.nodes[0]
    cluster.command("drain", emptied.id, "--empty")
    cluster.wait_until_settled(without=[emptied])
    assert is_spread()
    load.check()


def test_thirty_stores_start_and_serve(cluster, start_load):
    cluster.create(3)
    load = start_load(regions=30, value_bytes=2048)
    # The start of so many processes on few cores can delay heartbeats until a leader steps down.
    with load.fault():
        for _ in range(3):
            cluster.add(9)

    def is_each_store_used():
        used = [voters(region) for region in cluster.regions() if not is_system(region)]
        return len(set().union(*used)) == 30

    cluster.until(is_each_store_used, "a region on each store")
    assert [store["state"] for store in cluster.stores().values()] == ["up"] * 30
    load.check()
