"""Stores with different numbers of event loops, whose connections are on different ones."""

import subprocess

import pytest
from harness import PROGRAM

pytestmark = pytest.mark.long

EVENTS = "martlet_peer_connection_events_total"


def test_connections_on_any_loop_carry_moves_and_survive_faults(cluster, start_load):
    def use_cores(count):
        cluster.options[cluster.options.index("--cores") + 1] = str(count)

    use_cores(4)
    cluster.create(3)
    load = start_load(regions=9)
    for count in (3, 5):
        use_cores(count)
        cluster.add(1)
    cluster.wait_until_balanced()
    # A silent store is noticed by the hub, and a dead one by the loop that has the socket.
    with load.fault():
        cluster.nodes[1].freeze()
        cluster.until(lambda: cluster.nodes[0].metric(EVENTS, '"lost"') > 0, "the loss")
        cluster.nodes[1].thaw()
        cluster.admit([cluster.nodes[1]])
    with load.fault():
        cluster.nodes[2].kill()
        cluster.start([cluster.nodes[2]])
    load.check()
    for node in cluster.nodes:
        node.stop()


def test_reads_that_fill_a_loop_split_their_region_in_the_middle_until_they_end(cluster):
    """The split depends on CPU time, so the only loop of the store needs a core to itself."""
    cluster.options[cluster.options.index("--cores") + 1] = "1"
    cluster.create(3)
    node = cluster.nodes[0]
    command = [PROGRAM, "bench", node.url, "--load", "--keys", "1000", "--duration", "600s"]
    command += ["--workload", "get", "--http", "2", "--connections", "8", "--streams", "64"]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL) as load:
        try:
            cluster.until(
                lambda: len(node.get("/v1/regions")["regions"]) > 1, "a split", 1, seconds=120
            )
        finally:
            load.kill()
    border = node.get("/v1/regions")["regions"][0]["end"]
    # The border is the median of only 32 samples.
    assert 100 <= node.get(f"/v1/raw/count?end={border}")["count"] <= 900
    cluster.configure(merge_after_seconds=5)

    def has_merged():
        return all(region.get("end") != border for region in node.get("/v1/regions")["regions"])

    cluster.until(has_merged, "a merge", 1, seconds=120)
    assert node.get("/v1/raw/count")["count"] == 1000
