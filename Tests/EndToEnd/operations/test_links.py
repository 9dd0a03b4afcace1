"""Health and readiness while single links between stores are broken."""

from pathlib import Path

import pytest
from harness import Cluster, Node, voters
from harness.network import Network


def serving(cluster: Cluster) -> list[Node]:
    return [n for n in cluster.serving() if n.send("GET", "/readyz?serving=true").status == 200]


def lead(cluster: Cluster, node: Node, region: str = "1") -> None:
    words = ["transfer-leader", node.id, "--region", region]
    cluster.until(lambda: cluster.run(*words).returncode == 0, "the transfer")


def test_one_broken_link(tmp_path: Path) -> None:
    """A leader is not safe to stop if its followers cannot reach each other. So each store reports
    its broken links, and a majority of the other voters must all reach each other."""
    with Network(3, folder=tmp_path) as cluster:
        leader, second, third = cluster.nodes
        lead(cluster, leader)
        cluster.cuts.add((second, third))
        cluster.until(lambda: "link_broken" in cluster.run("stores").stderr, "the warning")
        view = leader.get("/v1/stores")
        assert (view["health"], view["tolerated_failures"]) == ("degraded", 0)
        assert [store.get("cut_off_from") for store in view["stores"]] == [None, ["3"], ["2"]]
        assert leader.metric("martlet_placement_broken_links") == 1
        refusal = cluster.run("stores", "--safe-to-stop", "self")
        assert refusal.returncode == 1
        assert "Stores 2 and 3 cannot reach each other" in refusal.stderr
        for command in ("stores", "status"):
            cluster.command(command)
            assert cluster.run(command, "--check", "--json").returncode == 1
        cluster.cuts.clear()
        cluster.command("stores", "--safe-to-stop", "self", "--wait")

        cluster.cut(leader, third)
        cluster.until(lambda: serving(cluster) == [leader, second], "the third node is left out")
        assert third.is_ready()
        assert "store 1 leads regions, but" in cluster.run("status", through=third).stderr
        assert cluster.run("healthcheck", "--serving", through=third).returncode == 1
        cluster.cuts.clear()
        cluster.until(lambda: serving(cluster) == cluster.nodes, "all nodes serve")
        cluster.until(lambda: cluster.run("status", "--check").returncode == 0, "good health")


@pytest.mark.long
def test_a_leader_that_reaches_no_store_does_not_serve(tmp_path: Path) -> None:
    with Network(3, folder=tmp_path) as cluster:
        leader, *others = cluster.nodes
        lead(cluster, leader)
        cluster.until(lambda: leader.get("/v1/status")["uptime_seconds"] > 10, "an idle time")
        for other in others:
            cluster.cut(leader, other)
        cluster.until(lambda: serving(cluster) == others, "the former leader is left out")
        assert not any("not_serving" in other.log.read_text() for other in others)


@pytest.mark.long
def test_a_hidden_leader_counts_and_a_lost_region_does_not(tmp_path: Path) -> None:
    with Network(5, replicas=3, folder=tmp_path) as cluster:
        cluster.configure(balance=False)
        cluster.command("moves", "--wait")
        region = cluster.region_of("a")
        members = [cluster.node(store) for store in sorted(voters(region))]
        director, stranger = (node for node in cluster.nodes if node not in members)
        lead(cluster, director)
        lead(cluster, members[0], region["region_id"])
        cluster.cut(stranger, members[0])
        rest = [node for node in cluster.nodes if node is not stranger]
        cluster.until(lambda: serving(cluster) == rest, "the node without a replica is left out")
        for member in members[:2]:
            member.kill()
        cluster.until(lambda: cluster.stores()[members[0].id]["state"] == "down", "the absence")
        cluster.until(lambda: len(serving(cluster)) == 3, "all running nodes serve")
        assert "not_serving" not in director.log.read_text()
