"""Backups, outcomes and audit lines across restores and disk snapshots."""

import shutil

from harness import until


def test_a_base_from_an_undone_history_is_refused(start):
    node = start()
    kept = node.succeed("PUT", "/v1/kv/a", b"old")["version"]
    node.stop()
    shutil.copytree(node.data, node.folder / "snapshot")
    node.start()
    undone = node.succeed("PUT", "/v1/kv/a", b"new")["version"]
    node.stop()
    shutil.rmtree(node.data)
    (node.folder / "snapshot").rename(node.data)
    for _ in range(2):
        node.start()
        node.succeed("PUT", "/v1/kv/b", b"later")
        assert node.send("GET", f"/v1/backup?since={undone}").code == "backup_chain"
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
