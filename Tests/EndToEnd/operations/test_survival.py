"""What `martlet status` says that a cluster would survive, and what the cluster then does."""


import pytest
from harness import PROGRAM
from harness.regions import voters

SECOND = 1000 << 18


def survival(node):
    return node.succeed("GET", "/v1/stores", headers={"Accept": "application/json"})["survival"]


def zones(node):
    return {zone["name"]: zone.get("may_fail") for zone in survival(node)["zones"]}


def may_fail(node):
    return {(each["label"], each.get("may_fail")) for each in survival(node)["domains"]}


def warnings(node):
    return [warning["code"] for warning in survival(node)["warnings"]]


def report(node, header, age=None):
    """Sends the request of a writer whose newest restorable moment has that age."""
    present = int(node.get("/v1/backup/changes")["version"])
    query = "" if age is None else f"?stored={present - age * SECOND}"
    node.succeed("GET", f"/v1/backup/changes{query}", headers={"Martlet-Archive": header})


def await_event(cluster, name):
    cluster.until(lambda: name in cluster.run("events").stdout, name)


def await_three_voters(cluster):
    cluster.until(lambda: {len(voters(each)) for each in cluster.regions()} == {3}, "three voters")
    cluster.until(lambda: zones(cluster[1]) == dict.fromkeys("abc", True), "no needed zone")


@pytest.mark.long
def test_a_fourth_store_keeps_the_survival_of_its_zone(new_cluster):
    cluster = new_cluster(0)
    cluster.create(3, zones="abc")
    cluster.add(1, "--label", "zone=a")
    cluster.until(lambda: len(cluster.regions()) == 2, "the system region")
    await_three_voters(cluster)
    for node in cluster[0::3]:
        node.kill()
    cluster.until(lambda: cluster[1].send("PUT", "/v1/kv/a", "1").status == 200, "a write")
    cluster.until(lambda: zones(cluster[1]) == {"a": True, "b": False, "c": False}, "the risk")


@pytest.mark.long
def test_zones_that_cost_copies_are_reported_until_that_is_accepted(new_cluster):
    cluster = new_cluster(0)
    cluster.create(3, zones="abc")
    cluster.until(lambda: "no further store" in cluster.command("status"), "the reason")
    cluster.until(lambda: cluster.run("stores", "--strict").returncode == 0, "no warning")
    cluster.add(2, "--label", "zone=a")
    cluster.until(lambda: warnings(cluster[4]) == ["fewer_copies"], "the warning")
    assert "3 copies, although replicas is 5" in cluster.run("stores", "--strict").stderr
    cluster.until(lambda: cluster.run("stores", "--check").returncode == 0, "a healthy cluster")
    await_event(cluster, "fewer_copies")
    cluster.command("settings", "--replicas", "3")
    cluster.until(lambda: cluster.run("stores", "--strict").returncode == 0, "no warning")
    assert "fewer_copies" not in survival(cluster[4])


def test_a_needed_zone_fails_only_the_strict_check(new_cluster):
    cluster = new_cluster(0)
    cluster.create(3, zones="aab")
    cluster.until(lambda: warnings(cluster[0]) == ["zone_needed"], "the warning")
    for command in "status", "stores":
        result = cluster.run(command, "--check")
        assert result.returncode == 0 and "the loss of zone a would stop" in result.stderr
        assert cluster.run(command, "--strict", "--json").returncode == 1
    assert "writes stop without a; writes go on without b" in cluster.command("status")
    assert cluster.leader().metric("martlet_placement_zone_may_fail", 'lost_zone="a"') == 0


@pytest.mark.parametrize("replicas", [3, 5], ids=["placed", "everywhere"])
def test_a_majority_on_one_host_fails_the_strict_check(new_cluster, replicas):
    cluster = new_cluster(0)
    cluster.add(1, "--replicas", str(replicas), "--label", "host=a", "--label", "room=1")
    for host, room in ["a2", "b3"] + ["b4"] * (replicas == 3):
        cluster.add(1, "--label", f"host={host}", "--label", f"room={room}")
    for node in cluster:
        cluster.until(lambda node=node: warnings(node) == ["domain_needed"], "the warning")
    cluster.until(lambda: "loss of host" in cluster.run("stores", "--strict").stderr, "the text")
    assert cluster.run("stores", "--strict").returncode == 1
    if replicas == 5:
        needed = {"label": "host", "name": "a", "store_ids": ["1", "2"], "may_fail": False}
        assert needed in survival(cluster[2])["domains"]
        assert "loss_of_a_host\twrites stop without a; writes go on" in cluster.command("status")
        labels = 'lost_label="host",lost_domain="a"'
        assert cluster.leader().metric("martlet_placement_domain_may_fail", labels) == 0

    cluster.command("settings", "--spread-by", "room")
    for node in cluster:
        cluster.until(lambda node=node: may_fail(node) == {("room", True)}, "the other label")


def test_all_nodes_know_the_archive_and_outlast_the_one_that_was_told(new_cluster):
    first, second, third = cluster = new_cluster(3)
    third.get("/v1/backup/changes")
    assert "no archive has reported" in cluster.command("status")
    report(third, "later=member, flush=soon, =, encrypted=false")
    assert survival(second)["archive"] == {"state": "starting", "encrypted": False}
    assert warnings(first) == ["archive_not_restorable"]

    report(third, f"encrypted=true, gap={SECOND}", age=200)
    for name in "archive_behind", "archive_gap":
        await_event(cluster, name)
    third.stop()
    cluster.start([third])
    cluster.until(lambda: warnings(third) == ["archive_behind"], "the warning")
    assert cluster.leader().metric("martlet_archive_age_seconds") >= 200

    report(second, "encrypted=true", age=0)
    await_event(cluster, "archive_current")
    cluster.until(lambda: cluster.run("status", "--strict").returncode == 0, "no warning")


def test_what_is_not_encrypted_is_named(new_cluster, programs, tmp_path):
    key = tmp_path / "master.key"
    key.touch(0o600)
    key.write_text("5a" * 32)
    cluster = new_cluster(1)
    cluster.add(1, "--encryption-key-file", key)
    programs.start(PROGRAM, "archive", "run", tmp_path / "archive", "--url", cluster[0].url)
    expected = ["store_unencrypted", "archive_unencrypted"]
    cluster.until(lambda: warnings(cluster[1]) == expected, "both warnings")
    assert "survival.not_encrypted\tstore 1, the archive" in cluster.command("status")
