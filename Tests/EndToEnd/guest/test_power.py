"""Losses of power under load: for one node, for three at once, and during a snapshot."""

import contextlib

import pytest
from harness import SMALL, Failure, Programs, guarantee, voters

from guest.cache import on_host
from guest.load import BORDER, WRITES, Load
from guest.power import PoweredGuest, stop_all

pytestmark = pytest.mark.long


def check_each_copy(cluster, load):
    """Lets each node lead all its regions, so that a complete copy hides no incomplete one."""
    for node in cluster.nodes:
        for region in cluster.regions():
            if node.id in voters(region):
                cluster.transfer_leader(region["region_id"], node.id)
        load.check(node)


def test_control_only_synced_files_survive(tmp_path):
    folder = tmp_path / "files"
    folder.mkdir()
    with PoweredGuest(tmp_path / "guest", [], [folder]) as guest:
        guest.run(f"cd {folder}; echo kept | tee synced unsynced; sync synced .")
        guest.lose_power()
        guest.return_files()
    assert (folder / "synced").read_text() == "kept\n"
    assert (folder / "unsynced").read_text() == ""


def test_control_a_node_without_syncs_loses_writes(new_cluster, tmp_path):
    cluster, load = new_cluster(1), Load()
    (node,) = cluster.nodes
    node.stop()
    guest = PoweredGuest(tmp_path / "guest", [node])
    guest.payload["no-sync.so"] = on_host("dpkg -L libeatmydata1 | grep 'libeatmydata.so$'").strip()
    with guest:
        guest.run("echo /payload/no-sync.so >/etc/ld.so.preload")
        guest.start(node)
        # The files of the start are saved, so that the store opens afterwards.
        guest.run("rm /etc/ld.so.preload; sync")
        with load.running([node]):
            guest.wait_for(load.has_advanced(WRITES // 10), load)
            guest.lose_power()
        guest.return_files()
    cluster.start([node])
    with pytest.raises(Failure, match="has lost"):
        load.check(node)


@pytest.mark.parametrize("is_encrypted", [False, True], ids=["plain", "encrypted"])
def test_a_new_node_keeps_its_writes_through_two_losses(new_cluster, tmp_path, is_encrypted):
    cluster, load = new_cluster(0), Load()
    node = cluster.new_node()
    if is_encrypted:
        key = node.folder / "store.key"
        key.touch(0o600)
        key.write_text("5a" * 32)
        node.options += ["--encryption-key-file", key]
    with PoweredGuest(tmp_path / "guest", [node]) as guest:
        for border in (BORDER, "load/k/5"):
            if not guest.process:
                guest.boot()
            guest.start(node)
            load.check(node)
            node.id = node.get("/v1/status")["store_id"]
            with load.running([node]):
                guest.wait_for(load.has_advanced(WRITES // 2), load)
                cluster.split(border, "kv")
                guest.wait_for(load.has_advanced(WRITES // 2), load)
                guest.lose_power()
        guest.return_files()
    cluster.start([node])
    load.check(node)
    starts = {region.get("start") for region in cluster.regions()}
    guarantee({BORDER, "load/k/5"} <= starts, f"a split is lost: {starts}")
    load.write_on_host(cluster)


def test_three_nodes_lose_their_power_at_once(cluster, tmp_path):
    load = Load()
    cluster.divide(["load/k/5"], [BORDER])
    stop_all(cluster)
    with PoweredGuest(tmp_path / "guest", cluster.nodes) as guest:
        guest.start(*cluster.nodes)
        with load.running(cluster.nodes):
            guest.wait_for(load.has_advanced(WRITES), load)
            guest.lose_power()
        guest.return_files()
    cluster.start(cluster.nodes)
    check_each_copy(cluster, load)
    load.write_on_host(cluster)


# At the last point the source has given up its copy, so only the snapshot has the earlier writes.
@pytest.mark.parametrize(
    "point", ["snapshot.whole", "snapshot.cleared", "snapshot.taken", "destroy.done"]
)
def test_the_only_copy_of_a_region_is_moving(new_cluster, tmp_path, point):
    cluster, load = new_cluster(2, replicas=1, options=[*SMALL, "--enable-failpoints"]), Load()
    cluster.configure(balance=False)
    cluster.split(BORDER, "kv")
    cluster.wait_until_settled(copies=1)
    load.write_on_host(cluster)
    region = cluster.region_of(BORDER, "kv")
    source, destination = sorted(cluster.nodes, key=lambda node: node.id not in voters(region))
    move = ["region", "move", region["region_id"], "--from", source.id, "--to", destination.id]
    held = source if point == "destroy.done" else destination
    failpoint = f"/v1/debug/failpoints/{point}"
    stop_all(cluster)

    with (
        PoweredGuest(tmp_path / "guest", cluster.nodes) as guest,
        contextlib.closing(Programs(tmp_path, source.url)) as programs,
    ):
        guest.start(*cluster.nodes)
        held.succeed("PUT", failpoint, {"actions": "pause"})
        with load.running([source]):
            guest.wait_for(load.has_advanced(WRITES // 10), load)
            assert held.get(failpoint)["hits"] == 0
            programs.start("martlet", *move, "--timeout", "10m")
            guest.wait_for(lambda: held.get(failpoint)["hits"], point)
            guest.wait_for(load.has_advanced(WRITES // 10), load)
            guest.lose_power()
        guest.return_files()

    assert held is source or list(destination.data.glob("snapshots/*/*"))
    cluster.start(cluster.nodes)
    load.check(source)

    def has_moved():
        # The cluster may have finished the move, or given it up.
        cluster.run(*move)
        return voters(cluster.region_of(BORDER, "kv")) == {destination.id}

    cluster.until(has_moved, "the move")
    load.check(destination)
