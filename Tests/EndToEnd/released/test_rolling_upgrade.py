"""Four stores of the previous release become this program one by one, under load.

MARTLET_PREVIOUS_PROGRAM names the program of that release.
"""

import os
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from declared import UNIQUE, add_users, declare, holders
from harness import PROGRAM, WAIT_SECONDS, Cluster, Node, voters
from loads import ACCOUNTS, Ballast, Load
from sizes import OPTIONS, REGION_SIZE

PREVIOUS = os.environ.get("MARTLET_PREVIOUS_PROGRAM", "")
pytestmark = [
    pytest.mark.long,
    pytest.mark.skipif(not PREVIOUS, reason="MARTLET_PREVIOUS_PROGRAM names no program"),
]

HOLD = "--hold-upgrade"
# A request that needs a message which the previous release does not know.
NEW_REQUEST = "PATCH", "/v1/kv/post", [{"op": "remove_elements", "path": "/tags", "value": "a"}]
MERGE = "POST", "/v1/regions/merge", {"key": ACCOUNTS[10], "space": "kv"}


@pytest.fixture
def load(tmp_path: Path) -> Iterator[Load]:
    """Its cluster runs the previous program, and has tokens, placement and a unique index."""
    options = [*OPTIONS, *REGION_SIZE]
    with Cluster(replicas=3, tokens=True, options=options, folder=tmp_path) as cluster:
        cluster.program = PREVIOUS
        cluster.create(4)
        load = Load(cluster, Ballast(regions=4))
        load.divide()
        load.prepare()
        add_users(cluster[0], a="ada")
        declare(cluster[0], UNIQUE)
        cluster.succeed("PUT", "/v1/kv/post", {"tags": ["a", "b"]})
        try:
            load.start()
            yield load
        finally:
            load.stop()


def restart(load: Load, node: Node, program: str | Path, *options: str) -> None:
    """The node then leads all its regions, so that each program leads beside the other."""
    cluster = load.cluster
    with load.fault():
        node.stop()
        node.program = program
        node.options = [word for word in node.options if word != HOLD] + list(options)
        cluster.start([node])
        cluster.wait_until_settled()
        for region in cluster.regions():
            if node.id in voters(region):
                cluster.transfer_leader(region["region_id"], node.id)
    assert holders(node, "ada") == ["users/a"]
    assert node.send("PUT", "/v1/kv/users/b", {"email": "ada"}).code == "unique_violation"
    for each in cluster:
        assert not each.metric("martlet_peer_refused_total", "malformed", is_optional=True)


def test_nodes_are_upgraded_and_can_return_until_the_upgrade_is_finished(load: Load) -> None:
    *others, last = cluster = load.cluster
    for node in others:
        restart(load, node, PROGRAM)
        assert node.send(*NEW_REQUEST).code == "store_outdated"
    restart(load, others[0], PREVIOUS)
    restart(load, others[0], PROGRAM)

    # One node keeps the way back open for all.
    restart(load, last, PROGRAM, HOLD)
    assert others[0].send(*NEW_REQUEST).code == "store_outdated"
    assert "after the upgrade" in others[0].send(*MERGE).json()["detail"]
    restart(load, others[1], PREVIOUS)
    restart(load, others[1], PROGRAM)
    restart(load, last, PROGRAM)

    cluster.until(lambda: others[0].send(*NEW_REQUEST).status == 200, "the new request")
    assert last.get("/v1/kv/post") == {"tags": ["b"]}
    cluster.succeed(*MERGE)
    load.check()
    last.stop()
    last.program = PREVIOUS
    refusal = subprocess.run(last.command(), capture_output=True, timeout=WAIT_SECONDS)
    assert b"data_newer_format" in refusal.stderr


@pytest.fixture
def previous(tmp_path: Path) -> Iterator[Cluster]:
    """Three idle stores of the previous release. Further nodes run this program."""
    with Cluster(replicas=3, options=OPTIONS, folder=tmp_path) as cluster:
        cluster.program = PREVIOUS
        cluster.create(3)
        cluster.program = PROGRAM
        cluster.succeed("PUT", "/v1/kv/post", {"tags": ["a", "b"]})
        yield cluster


def expect_the_end_of_the_upgrade(cluster: Cluster) -> None:
    node = cluster.serving()[0]
    cluster.until(lambda: node.send(*NEW_REQUEST).status == 200, "the new request")
    assert node.get("/v1/kv/post") == {"tags": ["b"]}


def test_a_dead_store_holds_the_upgrade_until_it_is_removed(previous: Cluster) -> None:
    dead, *others = previous
    dead.kill()
    for node in others:
        node.stop()
        node.program = PROGRAM
        previous.start([node])
    previous.add(1)
    assert others[0].send(*NEW_REQUEST).code == "store_outdated"
    previous.command("stores", "--remove", dead.id, "--yes")
    expect_the_end_of_the_upgrade(previous)


def test_new_stores_replace_the_old_ones(previous: Cluster) -> None:
    for node in list(previous):
        previous.add(1)
        previous.wait_until_settled()
        node.is_serving = False
        previous.command("stores", "--remove", node.id, "--yes")
        node.stop()
        previous.nodes.remove(node)
    expect_the_end_of_the_upgrade(previous)


def test_the_previous_program_cannot_join_an_upgraded_cluster(tmp_path: Path) -> None:
    with Cluster(1, folder=tmp_path) as cluster:
        late = cluster.new_node()
        late.program = PREVIOUS
        late.launch()
        advice = "Restart that node with the version of the other nodes"
        cluster.until(lambda: advice in late.log.read_text(), "the refusal")
        cluster.succeed("PUT", "/v1/kv/post", {"tags": ["a", "b"]})
        late.stop()
        late.program = PROGRAM
        cluster.start([late])
        cluster.until(lambda: late.send(*NEW_REQUEST).status == 200, "the new request")
        assert len(cluster.stores()) == 2


@pytest.mark.parametrize("step", ["destroy.begin", "destroy.done"])
def test_a_merge_that_the_previous_program_has_decided_is_finished(
    tmp_path: Path, step: str
) -> None:
    """Its seed contains the keys, because the stores erase those of the sources."""
    with Cluster(replicas=3, options=[*OPTIONS, "--enable-failpoints"], folder=tmp_path) as cluster:
        cluster.program = PREVIOUS
        cluster.create(3)
        add_users(cluster[0], a="ada", z="zoe")
        declare(cluster[0], UNIQUE)
        cluster.split("users/m", "kv")
        path = f"/v1/debug/failpoints/{step}"
        for node in cluster:
            node.succeed("PUT", path, {"actions": "pause"})

        def is_paused() -> bool:
            border = {"key": "users/m", "space": "kv"}
            cluster[0].send("POST", "/v1/regions/merge", border, {"Request-Timeout": "1"})
            return all(node.get(path)["hits"] for node in cluster)

        cluster.until(is_paused, step)
        for node in cluster:
            node.kill()
            node.program = PROGRAM
        cluster.start(cluster.nodes)
        cluster.until(lambda: len(cluster.regions()) == 2, "the merged region")
        for node in cluster:
            assert node.get("/v1/kv/users/a") == {"email": "ada"}
            assert node.get("/v1/kv/users/z") == {"email": "zoe"}
        write = "PUT", "/v1/kv/users/b", {"email": "zoe"}
        cluster.until(lambda: cluster[0].send(*write).status != 503, "the index")
        assert cluster[0].send(*write).code == "unique_violation"
