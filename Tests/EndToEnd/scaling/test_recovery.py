"""Several survivors continue after regions have lost their majority."""

import pytest
from harness import voters
from loads import Ballast

pytestmark = pytest.mark.long


def lag(node):
    # Only a store that leads a region has the metric.
    return node.metric("martlet_raft_log_lag_entries", is_optional=True)


def lose(cluster, load, lost):
    """Kills all nodes, and returns the arguments of `recover` that all survivors share."""
    # A write that only the lost stores have may be lost, so each replica gets every write first.
    load.check()
    cluster.until(lambda: not any(map(lag, cluster.nodes)), "complete logs")
    identity = cluster.succeed("GET", "/v1/stores")["cluster_id"]
    for node in cluster.nodes:
        node.kill()
    cluster.nodes = [node for node in cluster.nodes if node.id not in lost]
    files = [cluster.folder / f"{node.name}.json" for node in cluster.nodes]
    for node, file in zip(cluster.nodes, files, strict=True):
        words = ["--data-dir", node.data, "--lost", ",".join(sorted(lost)), "--describe"]
        file.write_text(cluster.command("recover", *words))
    return ["--plan", *files, "--confirm", identity]


def test_survivors_recover_all_data_and_restore_the_copies(cluster, start_load):
    cluster.create(5)
    load = start_load(regions=12)
    cluster.wait_until_balanced()
    lost = sorted(voters(cluster.region_of("account/00", "kv")))[:2]
    plan = lose(cluster, load, lost)
    for node in cluster.nodes:
        cluster.command("recover", "--data-dir", node.data, *plan)
    cluster.start(cluster.nodes)
    assert set(cluster.stores()) == {node.id for node in cluster.nodes}
    # A region with one copy has no follower to read from.
    with load.fault():
        load.start()
        cluster.wait_until_settled()
    cluster.add(1)
    cluster.wait_until_balanced()
    load.check()


def test_a_range_without_a_copy_is_named_and_needs_consent(cluster, start_load):
    cluster.create(3)
    cluster.configure(balance=False)
    load = start_load(regions=3)
    lost = {node.id for node in cluster.add(3)}
    cluster.wait_until_settled()
    for source, destination in zip("123", sorted(lost), strict=True):
        cluster.move(Ballast.border(1), source, destination)
    plan = lose(cluster, load, lost)
    refusal = cluster.run("recover", "--data-dir", cluster.nodes[0].data, *plan)
    assert refusal.returncode != 0
    for word in (Ballast.border(1), Ballast.border(2), "--accept-loss"):
        assert word in refusal.stdout + refusal.stderr
    for node in cluster.nodes:
        cluster.command("recover", "--data-dir", node.data, *plan, "--accept-loss")
    cluster.start(cluster.nodes)
    load.ballast.check(cluster, lost=[1])
    load.ballast.write(cluster)
    load.start()
    cluster.wait_until_settled()
    load.check()


def test_the_directory_from_before_starts_beside_stores_that_return(cluster):
    cluster.create(4)
    cluster.succeed("PUT", "/v1/raw/kv/a", b"1")
    survivor, *others = nodes = list(cluster.nodes)
    cluster.split("m", "kv")
    cluster.wait_until_settled()
    identity = cluster.succeed("GET", "/v1/stores")["cluster_id"]
    for node in nodes:
        node.stop()
    words, plan = ["recover", "--data-dir", survivor.data], cluster.folder / "plan.json"
    lost = ",".join(node.id for node in others)
    plan.write_text(cluster.command(*words, "--lost", lost, "--describe"))
    cluster.command(*words, "--plan", plan, "--confirm", identity, "--accept-loss")
    (kept,) = (survivor.data / "recovered").iterdir()
    survivor.data = kept.rename(survivor.folder / "from-before")
    cluster.start(nodes)
    assert survivor.get("/v1/stores")["cluster_id"] == identity
    assert survivor.send("GET", "/v1/raw/kv/a").body == b"1"
