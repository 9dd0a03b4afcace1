"""The program of level 10, 07664069, reads the reports and records that have gained fields."""

import os

import pytest
from harness import MIB, PROGRAM, Cluster, patience, until

EARLIER = os.environ.get("MARTLET_LEVEL_10_PROGRAM")
pytestmark = pytest.mark.skipif(not EARLIER, reason="MARTLET_LEVEL_10_PROGRAM names no program")


@pytest.mark.parametrize("planner", [0, 1], ids=["earlier", "later"])
def test_the_progress_of_a_copy(tmp_path, planner):
    with Cluster(replicas=1, folder=tmp_path) as cluster:
        cluster.program = [EARLIER, PROGRAM][planner]
        cluster.create(1)
        cluster.configure(balance=False)
        cluster.program = [PROGRAM, EARLIER][planner]
        cluster.add(1)
        earlier, later = cluster[planner], cluster[1 - planner]
        cluster.until(lambda: cluster.region_of("0")["region_id"] != "1", "placement")
        cluster.until(lambda: len(cluster.region_of("0")["replicas"]) == 1, "a single replica")
        if cluster.region_of("0")["replicas"][0]["store_id"] == earlier.id:
            cluster.move("0", earlier.id, later.id)
        for number in range(8):
            later.succeed("PUT", f"/v1/raw/kv/{number}", bytes(MIB))
        # The copy lasts for several reports.
        cluster.configure(move_bytes_per_second=MIB)
        path = f"/v1/regions/{cluster.region_of('0')['region_id']}/move"
        stores = {"from_store_id": later.id, "to_store_id": earlier.id}
        assert later.send("POST", path, stores, {"Request-Timeout": "1"}).status == 504
        cluster.until(lambda: not earlier.get("/v1/moves")["moves"], "the end of the move")
        assert [each["store_id"] for each in cluster.region_of("0")["replicas"]] == [earlier.id]
        for node in cluster:
            assert not node.metric("martlet_peer_refused_total", "malformed", is_optional=True)


@pytest.mark.long
def test_the_debt_of_the_cleanup(start):
    node = start()
    node.succeed("PATCH", "/v1/settings", {"history_seconds": 60})
    for number in range(12):
        node.succeed("PUT", f"/v1/kv/{number}", os.urandom(MIB))
    until(lambda: "oldest_version" in node.get("/v1/settings"), "the first cleanup")
    # Only a large region has debts, and only its tables count.
    node.stop()
    node.start()

    def has_debt():
        node.succeed("PUT", "/v1/kv/counter", b"1")
        # In the log, a tag and the record's length follow its key. It has 91 bytes with a debt.
        return any(b"cleanup\x22\x5b" in file.read_bytes() for file in node.data.rglob("*.log"))

    until(has_debt, "a record with a debt", patience(240), 1)
    node.kill()
    node.program = EARLIER
    node.start()
    collected = "martlet_store_versions_collected_total"
    until(lambda: node.metric(collected), "a cleanup by the earlier program", patience(240), 1)
    assert node.send("GET", "/v1/kv/counter").text == "1"
