"""Short runs of placement: a store takes its share of regions, and a move shows its progress."""

import pytest
from sizes import OPTIONS, REGION_SIZE


@pytest.fixture
def cluster(new_cluster):
    return new_cluster(3, replicas=3, tokens=True, options=[*OPTIONS, *REGION_SIZE])


def test_a_fourth_store_takes_its_share_and_replaces_a_dead_one(cluster, start_load):
    load = start_load(regions=4, value_bytes=256)
    # On a busy machine the start of a process can delay heartbeats until a leader steps down.
    # test_growth.py requires that no request fails during moves.
    with load.fault():
        cluster.add(1)
        cluster.wait_until_balanced()
        cluster.configure(replace_after_seconds=5)
        cluster[1].kill()
        cluster.wait_until_settled()
    load.check()


def test_a_move_reports_the_bytes_that_it_has_sent(new_cluster):
    cluster = new_cluster(1, replicas=1, options=OPTIONS)
    cluster.configure(balance=False, move_bytes_per_second=256 << 10)
    cluster.add(1)
    cluster.until(lambda: cluster.region_of("0")["region_id"] != "1", "placement")
    # The first store that joins gets every region, until placement removes the surplus.
    cluster.until(lambda: len(cluster.region_of("0")["replicas"]) == 1, "a single replica")
    source = cluster.region_of("0")["replicas"][0]["store_id"]
    (target,) = {node.id for node in cluster.nodes} - {source}
    for number in range(16):
        cluster[0].succeed("PUT", f"/v1/raw/kv/{number}", bytes(1 << 20))
    path = f"/v1/regions/{cluster.region_of('0')['region_id']}/move"
    stores = {"from_store_id": source, "to_store_id": target}
    assert cluster[0].send("POST", path, stores, {"Request-Timeout": "1"}).status == 504

    def has_sent():
        return any(move.get("sent_bytes", 0) >= 1 << 20 for move in cluster.moves()["moves"])

    cluster.until(has_sent, "the progress of the copy")
    cluster.configure(move_bytes_per_second=128 << 20)
    cluster.move("0", source, target)
