"""Backups, outcomes and audit lines across restores and disk snapshots."""

import json
import shutil

from harness import until


def check_is_foreign(node, version):
    """Nothing continues from this version."""
    assert node.send("GET", f"/v1/changes?since={version}&wait_seconds=0").code == "history_lost"
    assert node.send("GET", "/v1/watch", None, {"Last-Event-ID": version}).code == "history_lost"
    assert node.send("GET", f"/v1/backup?since={version}").code == "backup_chain"
    assert node.send("GET", f"/v1/backup?at={version}").status in (400, 410)


def changed_keys(node, since):
    commits = node.get(f"/v1/changes?since={since}&wait_seconds=0")["commits"]
    return [change["key"] for commit in commits for change in commit["changes"]]


def test_a_version_of_a_lost_cluster_is_refused(start):
    lost = start().succeed("PUT", "/v1/kv/a", b"1")["version"]
    node = start()
    assert node.send("GET", f"/v1/backup?since={lost}").code == "backup_chain"
    node.succeed("PUT", "/v1/kv/b", b"2")
    check_is_foreign(node, lost)
    # These versions are older than the cluster too, but ask for everything.
    assert b'"value":"2"' in node.send("GET", "/v1/backup?since=0").body
    assert changed_keys(node, node.get("/v1/version?age_seconds=300")["version"]) == ["b"]

    def follows_from_the_oldest_version():
        oldest = node.get("/v1/settings").get("oldest_version")
        return oldest and node.send("GET", f"/v1/changes?since={oldest}").status == 200

    until(follows_from_the_oldest_version, "a request between two moves of the safe point")
    node.stop()
    node.start()
    check_is_foreign(node, lost)


def test_a_recovery_ends_the_chain_of_backups(new_cluster):
    cluster = new_cluster(2)
    node = cluster[0]
    before = node.succeed("PUT", "/v1/kv/a", b"1")["version"]
    check_is_foreign(cluster[1], str(int(before) - (300_000 << 18)))
    name = node.get("/v1/stores")["cluster_id"]
    for each in cluster.nodes:
        each.kill()
    cluster.command("recover", "--data-dir", node.data, "--lost", cluster[1].id, "--confirm", name)
    node.start()
    after = node.succeed("PUT", "/v1/kv/a", b"2")["version"]
    check_is_foreign(node, before)
    assert node.send("GET", f"/v1/backup?since={after}").status == 200


def test_a_base_from_an_undone_history_is_refused(start):
    node = start()
    kept = node.succeed("PUT", "/v1/kv/a", b"old")["version"]
    node.stop()
    shutil.copytree(node.data, node.folder / "snapshot")
    node.start()
    undone = node.succeed("PUT", "/v1/kv/a", b"new")["version"]
    lines = map(json.loads, node.send("GET", "/v1/backup").body.splitlines())
    cursor = next(line["cursor"] for line in lines if "cursor" in line)
    node.stop()
    shutil.rmtree(node.data)
    (node.folder / "snapshot").rename(node.data)
    for _ in range(2):
        node.start()
        node.succeed("PUT", "/v1/kv/b", b"later")
        check_is_foreign(node, undone)
        assert node.send("GET", f"/v1/backup?cursor={cursor}").code == "cursor_mismatch"
        assert set(changed_keys(node, kept)) == {"b"}
        assert node.send("GET", f"/v1/backup?since={kept}").status == 200
        node.stop()


def test_another_cluster_does_not_know_an_outcome(start):
    old, new = start("--enable-failpoints"), start()
    old.succeed("PUT", "/v1/debug/failpoints/log.synced", {"actions": "pause"})
    lost = until(
        lambda: old.send("PUT", "/v1/kv/paid?timeout_ms=500", b"1", {"Idempotency-Key": "p"})
        .json()
        .get("txn_id"),
        "an unknown outcome",
    )
    old.succeed("DELETE", "/v1/debug/failpoints")
    assert old.succeed("POST", f"/v1/txns/{lost}")["state"] == "committed"
    assert new.send("POST", f"/v1/txns/{lost}").code == "outcome_expired"


def test_restores_leave_other_keys_and_spaces_alone(start):
    backup, node = start().send("GET", "/v1/backup").body, start()
    node.succeed("PUT", "/v1/raw/kv/a", b"raw")
    node.succeed("PUT", "/v1/kv/a", b"replaced")
    version = node.succeed("PUT", "/v1/kv/m", b"kept")["version"]
    for prefix in ["a", "z", *range(20)]:
        node.succeed("PUT", f"/v1/restore?replace=true&space=kv&prefix={prefix}", backup)
    assert node.send("GET", "/v1/kv/a").status == 404
    assert node.send("GET", "/v1/raw/kv/a").body == b"raw"
    assert node.send("GET", f"/v1/kv/m?at={version}").body == b"kept"


def test_the_audit_log_has_the_start_of_a_restore_and_no_healthcheck(new_cluster):
    cluster = new_cluster(1, tokens=True)
    node, cluster.token_options = cluster[0], []
    cluster.command("healthcheck")
    node.succeed("PUT", "/v1/restore", node.send("GET", "/v1/backup").body)
    until(lambda: '"status":"102"' in node.log.read_text(), "the first line of the restore")
    assert '"status":"401"' not in node.log.read_text()


def test_the_peer_secret_creates_no_admin_through_a_proxy(new_cluster):
    node = new_cluster(1, tokens=True)[0]
    node.secret = (node.data / "PEER_SECRET").read_text().strip()
    request = ("PUT", "/v1/tokens/second", {"role": "admin"})
    assert node.send(*request, {"X-Forwarded-For": "192.0.2.1"}).status in (401, 503)
    assert "secret" in node.succeed(*request)
