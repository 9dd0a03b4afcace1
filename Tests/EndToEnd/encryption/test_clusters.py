"""Encrypted stores join, receive snapshots and recover, and their files reveal nothing."""

import contextlib
import re
import shutil

import pytest
from encrypted import (
    FLAG,
    MARKER,
    check_entries,
    data_key_ids,
    gather,
    lose_a_store,
    run,
    write_entries,
)
from harness import SMALL, Programs, voters


@pytest.mark.parametrize("point", ["taken", pytest.param("cleared", marks=pytest.mark.long)])
def test_an_interrupted_snapshot_is_encrypted_and_can_be_converted(new_cluster, old, point):
    cluster = new_cluster(1, replicas=1, tokens=True)
    write_entries(cluster[0])
    (node,) = cluster.add(1, *old, "--enable-failpoints")
    gather(cluster)
    failpoint = f"/v1/debug/failpoints/snapshot.{point}"
    node.succeed("PUT", failpoint, {"actions": "pause"})
    node.is_serving = False
    region = cluster.region_of(MARKER)["region_id"]
    move = ["region", "move", region, "--from", cluster[0].id, "--to", node.id]
    with contextlib.closing(Programs(cluster.folder, cluster[0].url)) as programs:
        programs.start("martlet", *move, *cluster.token_options)
        cluster.until(lambda: node.get(failpoint)["hits"], "the snapshot")
    node.kill()
    assert list(node.data.glob("snapshots/*/*.sst")) and len(data_key_ids(node.data)) == 1
    for command in ("decrypt", "encrypt"):
        assert not run(command, node.data, *old).stderr
    assert len(data_key_ids(node.data)) == 1
    cluster.start([node])
    # The cluster gives up a move whose destination stays away for some seconds.
    cluster.until(lambda: cluster.run(*move).returncode == 0, "the command")
    cluster.until(lambda: voters(cluster.region_of(MARKER)) == {node.id}, "the move")
    check_entries(node)


def test_a_join_syncs_the_data_keys_before_they_seal_its_secret(new_cluster, old, fault):
    cluster = new_cluster(1, replicas=1, tokens=True)
    node = cluster.new_node(*old)
    node.variables = fault("trace")
    cluster.start([node])
    calls = re.findall(r"(?m)^step (.*)", node.log.read_text())
    renamed = calls.index(f"rename {node.data}/DATA_KEYS.new")
    used = calls.index(f"write {node.data}/PEER_SECRET.new")
    assert f"sync {node.data}/DATA_KEYS.new" in calls[:renamed]
    assert f"sync {node.data}" in calls[renamed:used]


def test_an_interrupted_recovery_continues_from_sealed_descriptions(new_cluster, old, fault):
    cluster = new_cluster(2, replicas=1, tokens=True, options=[*SMALL, *old])
    plan, node = lose_a_store(cluster, old), cluster[0]
    trial = shutil.copytree(node.data, node.folder / "trial")
    trace = run("recover", trial, *old, *plan, variables=fault("trace")).stderr
    calls = re.findall(r"(?m)^step (.*)", trace)
    begin, end = (calls.index(f"rename {trial}/RECOVERING{suffix}") for suffix in (".new", ""))
    run("recover", node.data, *old, *plan, status=-9, variables=fault("kill", (begin + end) // 2))
    for command in ("serve", "decrypt", "recover"):
        text = run(command, node.data, *old, status=78).text
        assert f"martlet recover --data-dir {node.data} {FLAG} {old[1]}" in text
    plan[1] = node.data / "recovered/new/store1.json"
    assert "from where it had stopped" in run("recover", node.data, *old, *plan).text
    assert len(data_key_ids(node.data)) == 1
    cluster.start([node])
    check_entries(node)


@pytest.mark.long
def test_encrypt_includes_the_copy_and_the_report_of_a_recovery(new_cluster, old):
    cluster = new_cluster(2, replicas=1, tokens=True)
    plan, data = lose_a_store(cluster, []), cluster[0].data
    run("recover", data, *plan)
    (copy,) = (data / "recovered").iterdir()
    assert MARKER in (copy / "RECORD").read_text()
    assert not run("encrypt", data, *old).stderr
    assert len(data_key_ids(data)) == 1
    run("doctor", copy, *old)


@pytest.mark.long
def test_a_cluster_is_encrypted_during_a_rolling_restart(new_cluster, old):
    cluster = new_cluster(3, tokens=True)
    write_entries(cluster[0])
    for node in cluster:
        node.stop()
        run("encrypt", node.data, *old)
        node.options += old
        cluster.start([node])
        cluster.wait_until_settled()
        check_entries(node)
    assert set(cluster.stores()) == {"1", "2", "3"}
