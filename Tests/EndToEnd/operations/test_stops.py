"""Stops that overlap leave a majority, and a former member may always stop."""

import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from harness import patience


def ask(node, store):
    return node.send("GET", f"/v1/stores?safe_to_stop={store.id}")


def await_approval(cluster, store):
    cluster.command("stores", "--safe-to-stop", store.id, "--wait", through=cluster[0])


def test_an_approved_stop_counts_until_it_is_over(new_cluster):
    first, second, third = cluster = new_cluster(3)
    await_approval(cluster, second)
    for node in cluster:
        cluster.until(lambda node=node: "martlet undrain 2" in ask(node, third).text, "the refusal")
        assert ask(node, first).code == "store_needed"
    await_approval(cluster, second)

    cluster.command("undrain", second.id)
    await_approval(cluster, third)
    assert ask(first, second).code == "store_needed"
    third.stop()
    cluster.start([third])
    await_approval(cluster, second)


def test_of_checks_at_the_same_moment_at_most_one_passes(new_cluster):
    cluster = new_cluster(3)
    start = threading.Barrier(3, timeout=patience(10))

    def passes(node):
        start.wait()
        return ask(node, node).status == 200

    await_approval(cluster, cluster[0])
    with ThreadPoolExecutor(3) as pool:

        def one_passes():
            for node in cluster:
                node.succeed("DELETE", f"/v1/stores/{node.id}/drain")
            count = sum(pool.map(passes, cluster.nodes))
            assert count <= 1
            return count == 1

        for _ in range(20):
            one_passes()
        cluster.until(one_passes, "an approval")


@pytest.mark.long
def test_five_replicas_allow_two_stops(new_cluster):
    cluster = new_cluster(5)
    for node in cluster[3:]:
        await_approval(cluster, node)
    assert ask(cluster[0], cluster[2]).code == "store_needed"
    for node in cluster[3:]:
        node.kill()
    cluster.until(lambda: cluster[0].send("PUT", "/v1/kv/a", b"1").status == 200, "a write")


@pytest.mark.parametrize("replicas", [3, 5], ids=["placed", "everywhere"])
def test_a_removed_store_may_stop(new_cluster, replicas):
    cluster = new_cluster(4, replicas=replicas, tokens=True)
    removed = cluster[3]
    removed.is_serving = False
    cluster.command("stores", "--remove", removed.id, "--yes")
    for name, node in ("self", removed), (removed.id, cluster[0]):
        said = cluster.command("stores", "--safe-to-stop", name, "--wait", through=node)
        assert said.strip() == f"store {removed.id} may be stopped"


def test_self_is_refused_with_several_addresses(new_cluster):
    cluster = new_cluster(3)
    refusal = cluster.run("stores", "--safe-to-stop", "self", "--url", cluster[1].url)
    assert refusal.returncode == 64 and "self_ambiguous" in refusal.stderr
