"""The history of events, the log level and the support bundle, on real nodes."""

import base64
import hashlib
import json
import shutil
import tarfile
import time

import pytest
from harness import LOOPS, SMALL, WAIT_SECONDS, send, target, until

LOG = "/v1/debug/log"


def events(node, name=None, **query):
    query |= {"event": name} if name else {}
    return node.get(target("/v1/events", **{"limit": 1000} | query))["events"]


def fail(node, name, actions):
    node.succeed("PUT", f"/v1/debug/failpoints/{name}", {"actions": actions})


def await_written(node, name):
    file = node.data / "events/current"
    until(lambda: file.exists() and f'"event":"{name}"' in file.read_text(), f"{name} on disk")


def bundle(cluster, path, status=0):
    done = cluster.run("bundle", path)
    assert done.returncode == status, done.stderr
    with tarfile.open(path) as archive:
        return {each.name: json.load(archive.extractfile(each)) for each in archive}


def test_a_join_is_no_problem_but_a_dead_store_is(new_cluster):
    first, _, third = new_cluster(3)
    problems = events(first, "peer_unreachable")
    assert not problems, json.dumps(problems)
    third.kill()
    until(lambda: events(first, "peer_unreachable", store=1), "the event")


def test_an_outage_is_found_after_all_nodes_were_killed_and_without_a_majority(
    new_cluster, tmp_path
):
    cluster = new_cluster(3, tokens=True, options=[*SMALL, "--log-level", "error"])
    first, second, third = cluster
    monitor = first.succeed("PUT", "/v1/tokens/watcher", {"role": "monitor"})["secret"]
    cluster.split("m", "kv")
    until(lambda: events(third, "leader_elected"), "the leader of the new region")
    assert [each["store_id"] for each in events(second, "started")] == ["3", "2", "1"]
    assert [each["store_id"] for each in events(second, "started", store=3)] == ["3"]
    assert {each["subject"] for each in events(first, "store_admitted")} == {second.url, third.url}
    assert "debug" in cluster.command("log", "--level", "debug", "--store", "2")
    assert [each["level"] for each in third.get(LOG)["stores"]] == ["error", "debug", "error"]

    third.kill()
    await_written(first, "peer_lost")
    first.kill()
    second.kill()
    first.start()

    # No leader has confirmed the tokens of this node, so it serves only what has no keys.
    assert first.send("GET", "/v1/load").status == 503
    assert first.send("PUT", LOG, {"level": "debug"}).status == 503
    for path in ("/v1/events", "/v1/debug/report"):
        assert send(first.url, "GET", path).status == 401
        assert send(first.url, "GET", path, secret=monitor).status == 403
    listed = cluster.run("events", "--since", "1h", "--limit", "1000")
    assert listed.returncode == 75 and "stores 2, 3 did not answer" in listed.stderr
    rows = [line.split("\t") for line in listed.stdout.splitlines()]
    assert [row[0] for row in rows] == sorted((row[0] for row in rows), reverse=True)
    assert any(row[3] == "peer_lost" and "store=3" in row[4] for row in rows)
    assert any("caller=admin" in row[4] and "subject=watcher" in row[4] for row in rows)
    assert [row[3] for row in rows].count("unclean_start") == 1
    assert "peer_lost" not in first.log.read_text()
    assert first.send("GET", "/v1/events?store=3").status == 503
    files = bundle(cluster, tmp_path / "outage.tar.gz", status=75)
    assert set(files) == {"store-1.json", "missing.json"}
    assert files["missing.json"]["missing_stores"] == ["2", "3"]


def test_a_bundle_has_every_part_and_nothing_that_was_planted(new_cluster, tmp_path):
    cluster = new_cluster(2, tokens=True, options=[*SMALL, "--slow-request", "0ms"])
    node, word = cluster[0], "plantedplanted"
    rights = [{"space": "kv", "prefix": word, "read": True, "write": True}]
    secret = node.succeed("PUT", "/v1/tokens/shop", {"rights": rights})["secret"]
    node.succeed("PUT", "/v1/quotas/shop", {"space": "kv", "prefix": word, "bytes": 2**40})
    cluster.split(f"{word}/m", "kv")
    for path in (f"/v1/kv/{word}/a", f"/v1/kv/{word}%FF", f"/v1/raw/kv/{word}"):
        node.succeed("PUT", path, word, {"Martlet-Request-Id": word})
    transaction = node.succeed("POST", "/v1/txns", {})["txn_id"]
    node.succeed("PUT", f"/v1/kv/{word}/z?txn={transaction}", word)

    files = bundle(cluster, tmp_path / "support.tar.gz")
    assert files.pop("missing.json")["missing_stores"] == []
    assert list(files) == ["store-1.json", "store-2.json"]
    for store, report in zip("12", files.values(), strict=True):
        assert (report["store_id"], report["missing_parts"]) == (store, [])
        assert "martlet_build_info" in report["metrics"] and report["settings"]["cores"] == LOOPS
        assert len(report["stores"]["stores"]) == 2 and report["regions"]["regions"]
    own = files["store-1.json"]
    assert own["health"]["health"] == node.get("/v1/stores")["health"]
    assert {"token_changed", "quota_changed"} <= {
        each["event"] for each in own["events"] if each.get("subject") == "shop"
    }
    assert any(each["phases_ms"] and each.get("token") == "admin" for each in own["slow_requests"])
    secrets = [secret, cluster.secret, (node.data / "PEER_SECRET").read_text().strip()]
    hidden = [word, word.encode().hex(), transaction, *(each[4:] for each in secrets)]
    hidden += [hashlib.sha256(each.encode()).hexdigest() for each in secrets]
    hidden += [base64.b64encode(word[at : at + 9].encode()).decode() for at in range(3)]
    text = json.dumps([files, events(node)])
    assert [each for each in hidden if each in text] == []


def test_the_log_level_changes_for_some_time(start):
    node = start("--slow-request", "2s")
    flags = [{"store_id": "1", "level": "info", "slow_ms": 2000}]

    def is_logged(name):
        node.send("GET", "/livez", headers={"Martlet-Request-Id": name})
        # The line follows the response, and precedes the next one.
        node.send("GET", "/livez")
        return f'"request_id":"{name}"' in node.log.read_text()

    assert not is_logged("before")
    assert node.succeed("PUT", LOG, {"level": "debug"})["stores"][0]["expires_at"]
    assert is_logged("during")
    node.succeed("PUT", LOG, {"level": "debug", "slow_ms": 5, "ttl_seconds": 1})
    until(lambda: node.get(LOG)["stores"] == flags, "the end of the change")
    assert not is_logged("after")
    for body in ({"level": "loud"}, {"ttl_seconds": 86401}, {"slow_ms": -1}):
        assert node.send("PUT", LOG, body).code == "invalid_argument"
    assert node.send("PUT", f"{LOG}?store=9", {}).code == "store_not_found"

    node.succeed("PUT", LOG, {"level": "critical"})
    node.secret = node.succeed("PUT", "/v1/tokens/root", {"role": "admin"})["secret"]
    assert not events(node, "audit") and '"event":"audit"' in node.log.read_text()
    assert "token_changed" not in node.log.read_text() and events(node, "token_changed")


def test_a_flood_is_counted_and_torn_lines_are_skipped(start):
    node = start()
    node.succeed("PATCH", "/v1/settings", {"history_seconds": 777})
    for _ in range(50):
        node.succeed("PUT", LOG, {"level": "error"})
    node.stop()
    with (node.data / "events/current").open("ab") as file:
        file.write(b'\0\0\0\n{"ts":"2026-12-24T18:00:00.000Z","event":"torn","msg":"ha')
    node.start()
    assert node.get(LOG)["stores"][0]["level"] == "info"
    assert len(events(node, "log_changed")) == 20
    counts = {each["omitted"]: each["count"] for each in events(node, "events_omitted")}
    assert counts["log_changed"] == 30
    (change,) = events(node, "settings_changed")
    assert "history_seconds=777" in change["settings"] and "127.0.0.1" in change["from"]
    assert node.get("/v1/debug/report")["settings"]["history_seconds"] == 777
    node.stop()
    node.start()
    assert not events(node, "torn") and not events(node, "unclean_start")
    third, second, first = events(node, "started")
    assert events(node, "started", since=second["ts"]) == [third, second]
    assert events(node, "started", until=second["ts"]) == [second, first]
    assert events(node, "started", limit=1) == [third]


def test_an_encrypted_store_seals_its_events(start, tmp_path):
    key = tmp_path / "key"
    key.touch(0o600)
    key.write_text("5e" * 32)
    node = start("--encryption-key-file", key)
    node.stop()
    with (node.data / "events/current").open("r+b") as file:
        stored = file.read()
        file.write(stored[:50])
    assert not any(b"started" in line + base64.b64decode(line) for line in stored.split())
    node.start()
    assert len(events(node, "started")) == 2 and not events(node, "unclean_start")


def test_a_full_file_replaces_the_older_one(start):
    node = start()
    node.stop()

    def lines(name, count):
        event = {"ts": "2020-01-01T00:00:00.000Z", "event": name, "msg": "x" * 4300}
        return "".join(json.dumps(event | {"count": number}) + "\n" for number in range(count))

    (node.data / "events/previous").write_text(lines("oldest", 1))
    (node.data / "events/current").write_text(lines("old", 1000))
    node.start()
    until(lambda: not events(node, "oldest"), "the next file")
    await_written(node, "started")
    assert [each["count"] for each in events(node, "old")] == list(reversed(range(1000)))
    assert (node.data / "events/current").stat().st_size < 100_000


def test_no_event_is_written_into_a_directory_without_an_identity(start):
    node = start()
    await_written(node, "started")
    with node.frozen():
        for name in ("events", "log", "db"):
            shutil.rmtree(node.data / name)
        (node.data / "IDENTITY").unlink()
    assert node.process.wait(WAIT_SECONDS) != 0
    node.kill()
    assert not (node.data / "events").exists()


@pytest.mark.parametrize("fault", ["pause", pytest.param("return", marks=pytest.mark.long)])
def test_events_wait_for_a_bad_disk_and_requests_do_not(start, fault):
    node = start("--enable-failpoints", "--failpoints", f"events.write={fault}")
    node.succeed("PUT", "/v1/kv/a", "1")
    backup = node.send("GET", "/v1/backup").body
    assert node.send("PUT", "/v1/restore?replace=true", backup).status == 200
    names = ["backup_started", "restore_started", "restore_ended"]
    assert [len(events(node, name)) for name in names] == [1, 1, 1]
    assert not (node.data / "events").exists()
    fail(node, "events.write", "off")
    await_written(node, "restore_ended")
    assert [len(events(node, name)) for name in names] == [1, 1, 1]
    fail(node, "events.write", fault)
    node.stop()


def test_a_slow_disk_and_a_paused_process_become_events(start):
    node = start("--enable-failpoints")
    fail(node, "log.sync", "1*sleep(300)")
    node.succeed("PUT", "/v1/raw/kv/a", "1")
    with node.frozen():
        # The pause is the fault.
        time.sleep(0.5)
    for name in ("disk_slow", "loop_stalled"):
        await_written(node, name)
    assert node.metric("martlet_event_loop_stalls_total") >= 1
    assert node.metric("martlet_events_total", "warning") >= 2


def test_a_full_disk_becomes_an_event(start):
    node = start("--capacity", "1GiB")
    with (node.data / "sparse").open("wb") as file:
        file.truncate(2**30)
    await_written(node, "disk_full")


def test_stopped_writes_appear_in_health_and_events(start):
    node = start("--enable-failpoints")
    until(node.is_ready, "the node is ready")
    fail(node, "data.write", "pause")
    assert node.send("PUT", "/v1/raw/kv/a?timeout_ms=100", b"1").status == 504
    until(lambda: events(node, "writes_stopped"), "the event")
    until(lambda: "wait for flushes" in node.send("GET", "/readyz").text, "the failed check")
    stores = node.send("GET", "/v1/stores", None, {"Accept": "application/json"}).json()
    assert stores["health"] != "ok" and stores["stores"][0]["writes_stopped"]
    node.succeed("DELETE", "/v1/debug/failpoints/data.write")
    until(lambda: events(node, "writes_resumed") and node.is_ready(), "the end of the stop")
    assert node.send("GET", "/v1/raw/kv/a").body == b"1"


def test_a_reset_of_the_log_has_no_expiry_on_any_store(cluster):
    stores = cluster[0].succeed("PUT", LOG, {})["stores"]
    assert [each.get("expires_at") for each in stores] == [None] * 3


def test_a_stop_records_the_slow_requests_of_its_last_minute(start):
    node = start("--slow-request", "0ms")
    node.succeed("PUT", "/v1/raw/kv/a", b"1")
    node.stop()
    node.start()
    assert events(node, "slow_requests")
