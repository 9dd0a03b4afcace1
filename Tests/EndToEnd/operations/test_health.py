"""What a cluster says about its health is what happens when a node stops."""

import random
import subprocess

import pytest
from harness import MIB, PROGRAM, SMALL, clean_environment, patience, voters

OPTIONS = [*SMALL, "--enable-failpoints"]


def await_health(cluster, state, tolerated):
    def view():
        found = cluster.succeed("GET", "/v1/stores")
        return (found["health"], found["tolerated_failures"]) == (state, tolerated) and found

    return cluster.until(view, f"the health {state}")


def hang(node, failpoint):
    node.succeed("PUT", f"/v1/debug/failpoints/{failpoint}", {"actions": "pause"})


def test_a_rolling_restart_waits_for_a_slow_snapshot(new_cluster):
    # A leader keeps an eighth of this capacity as log for an absent store.
    cluster = new_cluster(3, tokens=True, options=[*OPTIONS, "--capacity", "256MiB"])
    first, second, third = cluster
    cluster.command("stores", "--safe-to-stop", third.id, "--wait")
    third.stop()
    refusal = cluster.run("stores", "--safe-to-stop", "self", through=second)
    assert refusal.returncode == 1
    assert f"Store {third.id} does not answer" in refusal.stderr
    for _ in range(10):
        first.succeed("PUT", "/v1/raw/kv/large", random.randbytes(4 * MIB))

    third.options += ["--failpoints", "snapshot.whole=pause;log.sync=pause"]
    third.start()
    third.is_serving = False
    cluster.until(lambda: cluster.stores()[third.id]["reachable"], "a connection")
    assert await_health(cluster, "degraded", 0)["stores"][2]["regions_behind"] == 1
    assert first.send("GET", f"/v1/stores?safe_to_stop={second.id}").code == "store_needed"
    assert first.send("GET", "/v1/stores?safe_to_stop=9").code == "store_not_found"
    cluster.command("stores", "--safe-to-stop", third.id, "--wait")
    third.succeed("DELETE", f"/v1/stores/{third.id}/drain")

    words = ["stores", "--safe-to-stop", second.id, "--wait", "--url", first.url]
    with subprocess.Popen(
        [PROGRAM, *words, "--timeout", f"{patience(120):.0f}s", *cluster.token_options],
        env=clean_environment(),
    ) as waiting:
        third.succeed("DELETE", "/v1/debug/failpoints")
        assert waiting.wait() == 0
    second.stop()
    first.succeed("PUT", "/v1/raw/kv/after", b"1")


def test_a_lost_volume_is_replaced_and_the_cluster_grows(new_cluster):
    cluster = new_cluster(3, replicas=3, tokens=True, options=OPTIONS)
    first, second, lost = cluster
    first.succeed("PUT", "/v1/kv/a", b"1")
    lost.close()
    # A short log needs no snapshot.
    lost.options += ["--failpoints", "snapshot.whole=pause;log.sync=pause"]
    lost.start()
    assert cluster.run("stores", "--safe-to-stop", "self", through=second).returncode == 1
    lost.succeed("DELETE", "/v1/debug/failpoints")
    cluster.admit([lost])
    cluster.add(1, "--failpoints", "snapshot.whole=sleep(500)")
    cluster.command("moves", "--wait")
    cluster.command("stores", "--safe-to-stop", "self", "--wait", through=second)
    second.kill()
    assert lost.succeed("POST", "/v1/increment", {"key": "a", "delta": 1})["value"] in (2, "2")


def test_a_lost_majority_is_called_so(new_cluster):
    cluster = new_cluster(5, replicas=3)
    cluster.configure(balance=False)
    cluster.until(lambda: not cluster.moves()["moves"], "the end of the moves")
    await_health(cluster, "ok", 1)
    lost = sorted(voters(cluster.region_of("a")))[:2]
    for store in lost:
        cluster.node(store).kill()
    await_health(cluster, "unavailable", -1)
    cluster.until(lambda: "without a majority" in cluster.run("stores").stderr, "the verdict")
    assert cluster.region_of("a").get("leader_store_id") not in lost
    metric = "martlet_placement_tolerated_failures"
    cluster.until(lambda: cluster.leader().metric(metric, is_optional=True) == -1, "the metric")


def test_a_frozen_store_does_not_count_for_a_sleeping_region(cluster):
    await_health(cluster, "ok", 1)
    leader = cluster.leader()
    with next(node for node in cluster if node is not leader).frozen():
        assert leader.get("/v1/stores")["tolerated_failures"] < 1


def test_a_store_with_a_hung_disk_is_not_ready_and_is_replaced(new_cluster):
    cluster = new_cluster(4, replicas=3, options=OPTIONS)
    cluster.configure(balance=False, replace_after_seconds=5)
    leader = cluster.leader()
    hung = cluster.node(max(voters(cluster.region_of("a")) - {leader.id}))
    hang(hung, "log.sync")
    hung.is_serving = False

    def is_noticed():
        leader.send("PUT", "/v1/raw/kv/a?timeout_ms=1000", b"1")
        return "does not end" in hung.send("GET", "/readyz").text

    cluster.until(is_noticed, "the hung disk is noticed", pause=0.5)
    cluster.wait_until_settled(without=[hung])
    assert "disk_hung" in hung.log.read_text()


def test_a_disk_that_hangs_while_nothing_is_written_does_not_count(new_cluster):
    cluster = new_cluster(3, options=OPTIONS)
    await_health(cluster, "ok", 1)
    other, hung = (node for node in cluster if node is not cluster.leader())
    hang(hung, "disk.probe")
    cluster.until(lambda: "does not end" in hung.send("GET", "/readyz").text, "the hung disk")
    assert cluster.run("stores", "--safe-to-stop", other.id).returncode == 1
    hung.succeed("DELETE", "/v1/debug/failpoints")
    cluster.command("stores", "--safe-to-stop", other.id, "--wait")


def test_followers_without_room_for_an_entry_count_as_full(new_cluster, tmp_path):
    cluster = new_cluster(1)
    cluster.add(2, "--capacity", "64MiB")
    await_health(cluster, "ok", 1)
    cluster.command("backup", tmp_path / "file", "--prefix", "a")
    cluster[0].succeed("PUT", "/v1/kv/a", b"1")

    def is_refused():
        path, value = f"/v1/raw/kv/{random.random()}", random.randbytes(4 * MIB)
        return cluster[0].send("PUT", path, value, {"Request-Timeout": "2"}).status == 507

    def counts_as_full():
        # A slow leader hands over, and a small store refuses the entry before any follower sees it.
        cluster.transfer_leader("1", cluster[0].id)
        return is_refused() and "full" in cluster.run("stores").stderr

    cluster.until(is_refused, "the refusal")
    cluster.until(counts_as_full, "the verdict")
    restore = cluster.run("restore", tmp_path / "file", "--replace", through=cluster[0])
    assert restore.returncode == 0 or "stays closed" not in restore.stderr


def test_nodes_with_full_disks_stay_in_service(new_cluster):
    cluster = new_cluster(3, options=[*SMALL, "--capacity", "64MiB"])
    cluster.succeed("PUT", "/v1/raw/kv/a", b"1")
    for node in cluster:
        with (node.data / "ballast").open("wb") as file:
            file.truncate(64 * MIB)
    cluster.until(lambda: not any(node.is_ready() for node in cluster), "the full disks")
    for node in cluster:
        assert node.send("GET", "/readyz?serving=true").status == 200
        assert node.send("GET", "/v1/raw/kv/a").body == b"1"


@pytest.mark.parametrize("replicas", [2, 3])
def test_too_few_replicas_get_a_warning(new_cluster, replicas):
    result = new_cluster(1).run("settings", "--replicas", replicas)
    assert (result.returncode, "no store may fail" in result.stderr) == (0, replicas < 3)


def test_a_request_without_accept_fields_gets_the_health_too(new_cluster):
    cluster = new_cluster(1)
    await_health(cluster, "ok", 0)
    bare = ["curl", "--silent", "--fail", "-H", "Accept:", cluster[0].url + "/v1/stores"]
    assert b"tolerated_failures" in subprocess.check_output(bare, env=clean_environment())


def test_a_merge_names_the_restore_that_blocks_it(new_cluster, tmp_path):
    cluster = new_cluster(1, replicas=1)
    for key in "xyz":
        cluster.command("region", "split", "--kv", key)
    cluster.command("backup", tmp_path / "file", "--prefix", "x")
    cluster.command("restore", tmp_path / "file", "--more")
    merge = [PROGRAM, "region", "merge", "--kv", "y", "--timeout", "4s", "--url", cluster[0].url]
    cluster.until(
        lambda: b"restore" in subprocess.run(merge, capture_output=True, check=False).stderr,
        "the reason",
    )
