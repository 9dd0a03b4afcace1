"""Backups and restores as users run them, with the commands and with curl."""

import json
import os
import pty
import re
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from backups import (
    arguments,
    backup,
    contents,
    end_of_block,
    header,
    numbered,
    put,
    restore,
    run,
    state,
    unfinished,
    upload,
    with_header,
)
from harness import MIB, WAIT_SECONDS, patience, until

STORED = Path(__file__).parent / "format1"
ODD = {b"\x00": b"", b"\xff\xfe": b"\xff", "é\n".encode(): b'"\\\x01', b"k" * 4096: b"long"}


def fill(node, count=2500):
    for space in ("kv", "raw"):
        put(node, space, numbered(b"a/", count) | numbered(b"b/", 10) | ODD)


def test_files_of_format_1_stay_readable(new_node):
    files = [STORED / "full.ndjson", STORED / "incremental.ndjson"]
    expected = {
        ("kv", b"kept"): b"1",
        ("kv", b"changed"): b"new",
        ("kv", b"\xff"): b"\x00\xfe",
        ("kv", b"expires"): b"later",
        ("raw", "é".encode()): b'line\n"two"',
    }
    assert contents(*(file.read_bytes() for file in files)) == expected
    assert b"incremental backup since" in run([], "verify", *files).stdout
    node = new_node()
    run([node], "restore", "--ignore-clock", "--with-settings", *files)
    assert state(node) == expected
    assert node.get("/v1/settings")["history_seconds"] == 7200


def test_a_chain_of_files_restores_the_last_state(new_node, tmp_path):
    source, goal = new_node(), new_node()
    fill(source)
    put(source, "kv", {b"lasting": b"1"}, ttl_seconds=9000)
    days = [tmp_path / name for name in ("mon", "tue", "wed")]
    run([source], "backup", days[0])
    for number, day in enumerate(days[1:]):
        put(source, "kv", {b"a/%07d" % number: b"changed", b"new%d" % number: b""})
        source.succeed("DELETE", f"/v1/kv/b/000000{number}")
        source.succeed("DELETE", f"/v1/raw/kv/b/000000{number}")
        run([source], "backup", day, "--since", days[number])
    assert days[0].stat().st_mode & 0o777 == 0o600
    assert contents(*(day.read_bytes() for day in days)) == state(source)
    assert source.metric("martlet_backup_last_success_timestamp_seconds") > 0

    assert b"backup_chain" in run([], "verify", days[0], days[2], status=65).stderr
    assert restore(goal, days[1].read_bytes()).code == "backup_chain"
    assert restore(goal, days[0].read_bytes(), more="true").status == 200
    assert restore(goal, days[2].read_bytes()).code == "backup_chain"
    assert goal.send("GET", "/v1/kv/a/0000000").code == "restoring"
    run([goal], "restore", *days)
    assert state(goal) == state(source)
    saved, restored = (node.get("/v1/entry?key=lasting") for node in (source, goal))
    assert saved["expires_at"] == restored["expires_at"]
    assert not unfinished(goal)


@pytest.mark.parametrize("version", ["--http1.1", "--http2-prior-knowledge"])
def test_curl_restores_more_than_a_body_may_have(new_node, tmp_path, version):
    source, goal = new_node(), new_node()
    for number in range(5):
        put(source, "kv" if number % 2 else "raw", {b"%d" % number: b"%d" % number * 4 * MIB})
    put(source, "kv", {b"escapes": b"\x01" * (MIB + 1)})
    file = tmp_path / "all.ndjson"

    def curl(*words):
        command = ["curl", "--silent", "--max-time", str(WAIT_SECONDS), version, *map(str, words)]
        return subprocess.run(command, capture_output=True, check=True).stdout

    curl("--fail", "-o", file, f"{source.url}/v1/backup")
    assert json.loads(curl("-T", file, f"{goal.url}/v1/restore"))["restored"] == 6
    assert state(goal) == state(source)
    assert json.loads(curl("-T", file, f"{goal.url}/v1/restore"))["code"] == "range_not_empty"
    assert goal.metric("martlet_http_held_bytes", "request") == 0


def test_one_prefix_is_restored_into_a_running_cluster(new_cluster):
    cluster = new_cluster(1)
    node = cluster.nodes[0]
    fill(node)
    saved = run([node], "backup").stdout
    for space in ("kv", "raw"):
        put(node, space, {b"a/0000001": b"wrong", b"b/0000001": b"newer"} | numbered(b"a/x", 11000))
        cluster.split("a/0001200", space)
    node.succeed("DELETE", "/v1/kv/a/0002000")
    before = node.get("/v1/version")["version"]
    newer = {(space, b"b/0000001"): b"newer" for space in ("kv", "raw")}

    assert b"range_not_empty" in run([node], "restore", "-", given=saved, status=65).stderr
    for flag in ("--dry-run", "--replace"):
        said = run([node], "restore", "-", "--prefix", "a/", flag, "--json", given=saved).stdout
        assert (json.loads(said)["restored"], json.loads(said)["deleted"]) == (3, 22000)
    assert state(node) == contents(saved) | newer
    assert node.send("GET", f"/v1/kv/a/0000001?at={before}").body == b"wrong"
    watched = node.get(f"/v1/changes?key=a/0002000&since={before}")["commits"]
    assert [change["kind"] for commit in watched for change in commit["changes"]] == ["put"]


def test_an_interrupted_restore_stays_closed_and_continues(new_node, new_cluster):
    source, cluster = new_node(), new_cluster(1)
    goal = cluster.nodes[0]
    fill(source)
    saved = backup(source, prefix="a/")

    def codes():
        requests = [
            *[("GET", "/v1/raw/kv/a/0000001", None)] * 8,
            ("GET", "/v1/kv/a/0000001", None),
            ("GET", "/v1/raw/count?consistency=stale&replica=any", None),
            ("GET", "/v1/scan", None),
            ("GET", "/v1/query?prefix=a/&columns=n:text", None),
            ("GET", "/v1/backup", None),
            ("PUT", "/v1/kv/a/0002400", b"1"),
            ("PUT", "/v1/raw/kv/a/x", b"1"),
            ("POST", "/v1/raw/delete-range", {"all": True}),
            ("POST", "/v1/delete-range", {"all": True}),
        ]
        return {goal.send(*request).code for request in requests}

    refusal = restore(goal, saved[: end_of_block(saved, 1)])
    assert refusal.code == "backup_invalid" and "stays closed" in refusal.json()["detail"]
    assert codes() == {"restoring"}
    put(goal, "kv", {b"other": b"1"})
    goal.kill()
    cluster.start([goal])
    assert codes() == {"restoring"}
    cluster.split("a/0000500", "raw")
    cluster.split("a/0000500", "kv")
    assert codes() == {"restoring"}
    assert b"unfinished" in run([goal], "status").stderr
    assert unfinished(goal)[0]["restore_id"].encode() in run([goal], "restore", "--list").stdout
    assert restore(goal, backup(source)).code == "restore_conflict"

    assert restore(goal, saved).status == 200
    assert state(goal) == contents(saved) | {("kv", b"other"): b"1"}


def test_a_paused_restore_overwrites_nothing_after_another_has_ended(new_node):
    source, goal = new_node(), new_node()
    fill(source)
    saved = backup(source)
    cut = end_of_block(saved, 0)
    with upload(goal, saved) as paused:
        paused.send(saved[:cut])
        restore_id = until(lambda: unfinished(goal), "the first block")[0]["restore_id"]
        assert restore(goal, saved, restore_id=restore_id).status == 200
        put(goal, "kv", {b"a/0001500": b"newer"})
        paused.send(saved[cut:])
        assert json.load(paused.getresponse())["code"] == "restore_conflict"
    assert restore(goal, saved, replace="true", restore_id=restore_id).code == "restore_not_found"
    assert state(goal) == contents(saved) | {("kv", b"a/0001500"): b"newer"}


def test_a_read_that_outlasts_a_restore_sees_no_part_of_it(new_node):
    source, goal = new_node(), new_node("--enable-failpoints")
    put(source, "raw", {b"a": b"1"})
    monday = backup(source, space="raw")
    put(source, "raw", {b"b": b"2"})
    tuesday = backup(source, space="raw", since=header(monday)["version"])
    goal.finish_first_searches()
    begin, end = (f"/v1/debug/failpoints/read.{step}" for step in ("begin", "end"))

    def hold_next_reader(failpoint):
        """Returns a function that tells whether one has arrived."""
        hits = goal.succeed("PUT", failpoint, {"actions": "1*pause"})["hits"]
        return lambda: goal.get(failpoint)["hits"] > hits

    with ThreadPoolExecutor() as pool:
        is_held = hold_next_reader(begin)
        counted = pool.submit(goal.send, "GET", "/v1/raw/count")
        until(is_held, "a reader")
        assert restore(goal, monday, more="true").status == 200
        is_held = hold_next_reader(end)
        goal.send("DELETE", begin)
        until(is_held, "its count")
        assert restore(goal, tuesday).status == 200
        goal.send("DELETE", end)
        assert counted.result().json()["count"] == 2


def test_an_abandoned_restore_opens_its_range(new_node):
    source, goal = new_node(), new_node()
    put(source, "kv", {b"a": b"1"})
    restore_id = restore(goal, backup(source), more="true").json()["restore_id"]
    run([goal], "restore", "--abandon", restore_id)
    assert state(goal) == state(source) and not unfinished(goal)
    assert b"restore_not_found" in run([goal], "restore", "--abandon", restore_id, status=65).stderr


def test_versions_of_a_lost_cluster_and_of_the_future_are_refused(new_node):
    """Versions must not go back, so a file from the future is refused. It never moves the clock."""
    source, goal = new_node(), new_node()
    put(source, "kv", {b"a": b"1"})
    saved = backup(source)
    lost = source.succeed("PUT", "/v1/kv/lost", b"2")["version"]
    tomorrow = str(int(header(saved)["version"]) + (86_400_000 << 18))
    assert restore(goal, with_header(saved, version=tomorrow)).code == "clock_behind"
    assert restore(goal, with_header(saved, version=tomorrow), ignore_clock="true").status == 200
    assert int(goal.get("/v1/version")["version"]) < int(tomorrow)
    commit = {"read_version": lost, "ops": [{"op": "put", "key": "lost", "value": "3"}]}
    assert goal.send("POST", "/v1/commit", commit).code == "snapshot_expired"
    assert goal.send("GET", f"/v1/scan?at={lost}").code == "snapshot_expired"
    assert goal.send("GET", f"/v1/changes?since={lost}&wait_seconds=0").code == "history_lost"


def test_a_watch_of_a_lost_cluster_does_not_pass_the_restore(new_node):
    source, goal = new_node(), new_node()
    put(source, "kv", {b"a": b"1"})
    saved = backup(source)
    lost = source.succeed("PUT", "/v1/kv/lost", b"2")["version"]
    put(goal, "kv", {b"b": b"3"})
    changes = "/v1/changes?key=lost&wait_seconds=0&since="
    reached = goal.get(changes + lost)["version"]
    assert restore(goal, saved, replace="true", more="true").status == 200
    assert goal.send("GET", changes + reached).code == "restoring"
    end = restore(goal, saved, replace="true").json()["version"]
    for version in (reached, str(int(end) - 1)):
        assert goal.send("GET", changes + version).code == "history_lost"
    assert goal.get(changes + end)["commits"] == []


def test_a_cursor_continues_the_same_file(new_node):
    node = new_node()
    fill(node)
    whole = backup(node)
    put(node, "kv", {b"a/0002000": b"later"})
    for line in whole.splitlines(keepends=True):
        if cursor := json.loads(line).get("cursor"):
            joined = whole[: whole.index(line)] + line + backup(node, cursor=cursor)
            assert contents(joined) == contents(whole)
            last = cursor
    assert new_node().send("GET", f"/v1/backup?cursor={last}").code == "cursor_mismatch"


def test_a_failed_backup_leaves_the_old_file_and_fails_a_pipe(new_node, tmp_path):
    node = new_node()
    fill(node)
    folder = tmp_path / "backups"
    folder.mkdir()
    (folder / "old").write_bytes(b"old")
    run([node], "backup", folder / "old", "--since", 2**63, status=65)
    assert [(each.name, each.read_bytes()) for each in folder.iterdir()] == [("old", b"old")]
    with subprocess.Popen(
        arguments([node], "backup"), stdout=subprocess.PIPE, stderr=subprocess.DEVNULL
    ) as command:
        command.stdout.close()
        assert command.wait(WAIT_SECONDS) == 74


def test_a_terminal_shows_the_progress(new_node, tmp_path):
    node = new_node()
    fill(node)
    outer, inner = pty.openpty()
    command = arguments([node], "backup", tmp_path / "all")
    subprocess.run(command, stderr=inner, env={"TERM": "xterm"}, check=True, timeout=WAIT_SECONDS)
    shown = os.read(outer, 1 << 16)
    os.close(outer)
    os.close(inner)
    assert b"keys saved" in shown and b"full backup at version" in shown


def test_a_damaged_file_changes_nothing(new_node, tmp_path):
    node = new_node()
    fill(node)
    damaged = tmp_path / "damaged"
    damaged.write_bytes(backup(node).replace(b"2400......", b"2401......", 1))
    said = run([node], "restore", "--replace", damaged, status=65).stderr
    assert b"wrong checksum" in said and not unfinished(node)


def test_keys_that_expire_within_a_chain(new_node):
    """gardener/etcd-backup-restore#1045: an expiry in the base must not lose a later write."""
    old, new = new_node(), new_node()
    put(old, "kv", {b"lapsed": b"1", b"renewed": b"2", b"replaced": b"3"}, ttl_seconds=3600)
    full = backup(old)
    old.succeed("POST", "/v1/touch", {"key": "renewed", "ttl_seconds": 3600})
    put(old, "kv", {b"replaced": b"4"})
    incremental = backup(old, since=header(full)["version"])
    later = with_header(re.sub(rb'"expires_at":"\d{4}', b'"expires_at":"2020', full))
    assert restore(new, later, more="true").json()["expired"] == 3
    assert restore(new, incremental).status == 200
    assert state(new) == {("kv", b"renewed"): b"2", ("kv", b"replaced"): b"4"}


def test_a_restore_outlasts_its_request_timeout(new_node):
    """hashicorp/consul#3326: a large file must need no larger timeout."""
    old, new = new_node(), new_node()
    put(old, "raw", numbered(b"a/", 10))
    data = backup(old)
    with upload(new, data, {"Request-Timeout": str(patience(1))}) as connection:
        connection.send(data[: end_of_block(data, 0)])
        until(lambda: unfinished(new), "the restore")
        # The client stalls.
        time.sleep(patience(1) + 0.5)
        connection.send(data[end_of_block(data, 0) :])
        assert connection.getresponse().status == 200
