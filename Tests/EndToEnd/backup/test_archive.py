"""`martlet archive run` with real nodes: moments, gaps, other histories and retention."""

import json
import random
import shutil

import pytest
from archives import SECOND, Archive, Timeline, await_event, present, save, stop, versioned_lines
from backups import backup, contents, numbered, put, restore, run, state, unfinished
from harness import Node, patience, target, until
from s3_servers import error

STORED = "martlet_archive_stored_timestamp_seconds"


def changes(node, cursor):
    return node.send("GET", target("/v1/backup/changes", after=cursor))


def test_each_moment_equals_a_backup(new_cluster, new_node, archive, tmp_path):
    cluster = new_cluster(1)
    node = cluster[0]
    cluster.split("m", "kv")
    put(node, "kv", numbered(b"a/", 1500) | {b"z": b"marker"})
    put(node, "raw", {b"r": b"saved"})
    (key := tmp_path / "key").write_text("11" * 32)
    archive.words += ["--archive-key-file", key]
    writer = archive.start([node])
    archive.catch_up(writer, node)
    stop(writer)

    key.write_text("22" * 32 + "\n" + key.read_text())
    writer, moments = archive.start([node], "--flush-every", "1h"), []
    for write in (
        lambda: put(node, "kv", {b"\xff\x00": b"\x80", b"a/0000007": b"", b"0": b'"\n'}),
        lambda: put(node, "kv", numbered(b"a/0000500/", 2500), ttl_seconds=3600),
        lambda: node.succeed("POST", "/v1/delete-range", {"start": "a/0000900", "end": "b"}),
        lambda: node.succeed("POST", "/v1/touch", {"key": "z", "ttl_seconds": 7200}),
        lambda: [put(node, "kv", {b"big%d" % n: random.randbytes(700_000)}) for n in range(3)],
    ):
        write()
        moments.append(present(node))
    put(node, "raw", {b"r": b"at the stop"})
    stop(writer)
    ((_, last),) = archive.ranges()
    assert node.metric(STORED) == last // SECOND
    for moment in moments:
        exported = archive.export("--at", moment)
        assert versioned_lines(exported) == versioned_lines(backup(node, at=moment))
        assert contents(exported)["raw", b"r"] == b"saved"
    files = [file for file in archive.words[0].rglob("*") if file.is_file()]
    assert {(f.read_bytes()[:8], f.stat().st_mode & 0o777) for f in files} == {(b"MRTSEAL1", 0o600)}

    goal = new_node()
    assert "raw keys from their backup" in archive.restore(goal)
    assert state(goal) == state(node, ["kv"]) | {("raw", b"r"): b"at the stop"}
    assert "range_not_empty" in archive.restore(goal, "--at", moments[0], status=65)
    archive.restore(goal, "--at", moments[0], "--replace", "--prefix", "a/")
    assert state(goal, ["kv"], prefix="a/") == state(node, ["kv"], prefix="a/", at=moments[0])


def test_the_cursors_of_two_running_copies_differ(start):
    original, copy = start(), start()
    foreign = copy.get("/v1/backup/changes")["cursor"]
    common = original.get("/v1/backup/changes")["cursor"]
    for node in original, copy:
        node.stop()
    shutil.rmtree(copy.data)
    shutil.copytree(original.data, copy.data)
    for node in original, copy:
        node.start()
        node.succeed("PUT", "/v1/kv/a", b"1")
    for node, other in (original, copy), (copy, original):
        own = changes(node, common).json()
        assert len(own["commits"]) == 1 and changes(node, own["cursor"]).status == 200
        for cursor in own["cursor"], foreign:
            assert changes(other, cursor).code == "history_lost"
            assert other.send("GET", f"/v1/backup?after={cursor}").code == "history_lost"
    future = present(copy) + 3600 * SECOND
    assert copy.send("GET", f"/v1/backup?after={common}&at={future}").code == "invalid_argument"
    assert changes(copy, "12").code == "cursor_invalid"
    copy.get(f"/v1/backup/changes?stored={future}")
    assert copy.metric(STORED) == 0


def test_a_return_to_a_disk_image_begins_a_timeline(start, archive, tmp_path):
    node = start()
    node.stop()
    image = shutil.copytree(node.data, tmp_path / "image", ignore=shutil.ignore_patterns("reserve"))
    for key in b"undone", b"kept":
        shutil.rmtree(node.data)
        shutil.copytree(image, node.data)
        node.start()
        put(node, "kv", {key: b"1"})
        writer = archive.start([node])
        archive.catch_up(writer, node)
        stop(writer)
        node.stop()
        assert contents(archive.export()) == {("kv", key): b"1"}
    assert len(archive.ranges()) == 2 and "event=archive_gap" in writer.messages


def test_no_moment_lies_within_a_restore(new_node, archive):
    """A moment between two blocks of a restore would show half of it. So a region refuses reads of
    its changes while it is closed, and later from any version before the end of the restore."""
    node = new_node()
    put(node, "kv", {b"a": b"1"})
    saved = backup(node)
    put(node, "kv", {b"a": b"2"})
    writer = archive.start([node])
    archive.catch_up(writer, node)
    cursor = node.get("/v1/backup/changes")["cursor"]
    assert restore(node, saved, replace="true", more="true").status == 200
    within = present(node)
    assert changes(node, cursor).code == "restoring"
    assert restore(node, saved, replace="true").status == 200
    assert changes(node, cursor).code == "history_lost"
    archive.catch_up(writer, node)
    (_, before), (after, _) = archive.ranges()
    assert before < within < after and "event=archive_gap" in writer.messages
    for moment, value in (before, b"2"), (after, b"1"):
        assert contents(archive.export("--at", moment)) == {("kv", b"a"): value}


def test_a_successor_leaves_the_lost_cluster_alone(node, archive):
    lost = Timeline().fill(6, backups=range(6))
    own = Timeline(node.get("/v1/backup/changes")["cluster"]).fill(6, backups=range(6))
    own.add(f"log/{own.at(7):020}-{own.at(8):020}.1f.part", b"")
    running = own.add(f"kv/{present(node) - 86_400 * SECOND:020}-ab/0", b"")
    folder = save(lost.objects | own.objects, archive.words[0])
    await_event(archive.start([node], "--keep", "1s"), "archive_pruned")
    assert all((folder / name).exists() for name in [*lost.objects, running])
    assert not list(folder.rglob("*.1f.part"))
    text = archive.restore(node, status=64)
    assert "archive_ambiguous" in text and own.cluster in text
    assert contents(archive.export("--cluster", "c1"))["kv", b"n"] == b"6"


def test_retention_waits_for_a_backup_and_survives_a_kill_at_each_deletion(node, s3, tmp_path):
    cluster = node.get("/v1/backup/changes")["cluster"]
    oldest = Timeline(cluster).fill(1)
    old = Timeline(cluster, oldest.at(100)).fill(4, backups=[0, 2, 3])
    del old.objects[old.backup("kv", 1) + "/end"]
    unknown = {old.add("log/notes & more", b""), old.add(f"kv/{old.at(0):020}-ab/0.bak", b"")}
    s3.objects = oldest.objects | old.objects
    s3.fault = lambda method, name: method == "PUT" and "/kv/" in name and error(403, "Denied")
    reported = node.metric(STORED)
    writer = s3.archive.start([node])
    await_event(writer, "archive_failed")
    stop(writer)
    assert (oldest.objects | old.objects).keys() <= s3.objects.keys()
    assert node.metric(STORED) == reported and "not restorable" in writer.messages

    states = []
    s3.fault = lambda method, _: method == "DELETE" and states.append(dict(s3.objects))
    writer = s3.archive.start([node], "--keep", "1s")
    await_event(writer, "archive_pruned")
    stop(writer)
    assert s3.archive.ranges()[0] == (old.at(2), old.at(4))
    assert unknown <= s3.objects.keys() and not oldest.objects.keys() & s3.objects.keys()
    assert not any(f"kv/{old.at(1):020}" in name for name in s3.objects)
    for number, objects in enumerate(states):
        left = Archive(s3.archive.programs, save(objects, tmp_path / f"state{number}"))
        left.command("verify")
        assert contents(left.export("--at", left.ranges()[0][0]))


def test_a_writer_reads_old_ends_once_and_reports_nothing_while_backups_fail(start, s3):
    node, reads = start(), []
    old = Timeline(node.get("/v1/backup/changes")["cluster"]).fill(1)
    s3.objects = dict(old.objects)
    s3.fault = lambda method, name: method == "GET" and reads.append(name)
    writer = s3.archive.start([node], "--raw-every", "1s")
    writer.await_that(lambda: len({name for name in reads if "/raw/" in name}) >= 4, "prunings")
    s3.fault = lambda method, name: method == "PUT" and "/raw/" in name and error(403, "Denied")
    assert reads.count(old.backup("kv", 0) + "/end") == 1
    await_event(writer, "archive_failed")
    failure = present(node) // SECOND
    until(lambda: present(node) // SECOND > failure, "the next second")
    stop(writer)
    assert 0 < node.metric(STORED) <= failure < s3.archive.ranges()[-1][1] // SECOND
    assert "later raw keys are not saved" in writer.messages.splitlines()[-1]


def test_tokens(new_cluster, archive, tmp_path):
    def use(cluster, name, role):
        secret = cluster.succeed("PUT", f"/v1/tokens/{name}", {"role": role})["secret"]
        (tmp_path / name).write_text(secret)
        if role == "admin":
            cluster.use_token(secret)
        return ["--token-file", tmp_path / name]

    old, new = new_cluster(1), new_cluster(1)
    use(old, "root", "admin")
    saver, restoring = use(old, "saver", "backup"), use(new, "other", "admin")
    archive.command("run", "--url", old[0].url, status=77)
    writer = archive.start(old.nodes, *saver, "--without-tokens")
    archive.catch_up(writer, old[0])
    stop(writer)
    archive.restore(new[0], *restoring, "--with-tokens", status=64)
    writer = archive.start(old.nodes, *saver)
    await_event(writer, "archive_backup")
    stop(writer)
    once = ["backup", "--url", old[0].url, *saver]
    assert b"--without-tokens" in archive.command(*once, "--without-tokens", status=64).stderr
    archive.command(*once)
    assert "2 tokens added" in archive.restore(new[0], *restoring)


@pytest.mark.long
def test_a_pause_beyond_the_history_and_a_lost_segment_end_a_range(new_node, archive):
    node = new_node()
    writer = archive.start([node])
    archive.catch_up(writer, node)
    stop(writer)
    cursor = node.get("/v1/backup/changes")["cursor"]
    put(node, "kv", {b"a": b"1"})
    node.succeed("PATCH", "/v1/settings", {"history_seconds": 60})
    until(lambda: changes(node, cursor).code == "history_lost", "the cleanup", patience(240), 1)
    node.succeed("PATCH", "/v1/settings", {"history_seconds": 600})
    writer = archive.start([node], "--raw-every", "1s")
    for _ in range(3):
        archive.catch_up(writer, node)
    assert len(archive.ranges()) == 2 and "event=archive_gap" in writer.messages
    max(archive.words[0].glob("*/*/log/*[0-9]")).unlink()
    await_event(writer, "archive_damaged")
    archive.catch_up(writer, node)
    assert len(archive.ranges()) == 3 and contents(archive.export()) == state(node)


@pytest.mark.long
def test_expiries_and_a_sliding_period(new_node, archive):
    node = new_node()
    writer = archive.start([node], "--full-every", "1s", "--raw-every", "1s", "--keep", "4s")
    archive.catch_up(writer, node)
    put(node, "kv", {b"a": b"1"}, ttl_seconds=1)
    expiry = node.get("/v1/entry?key=a")["expires_at"]
    until(lambda: node.send("GET", "/v1/kv/a").status == 404, "the expiry")
    archive.catch_up(writer, node)
    stop(writer)
    first = int(node.get(target("/v1/version", time=expiry))["version"]) >> 18 << 18
    assert contents(archive.export("--at", first - 1)) == {("kv", b"a"): b"1"}
    assert not contents(archive.export("--at", first))
    assert "1 expired" in archive.restore(new_node(), "--at", first - 1)
    writer = archive.start([node], "--full-every", "1s", "--raw-every", "1s", "--keep", "4s")
    until(lambda: archive.command("verify") and archive.ranges()[0][0] > first, "pruning")
    ((start, end),) = archive.ranges()
    assert end - start >= 4 * SECOND


@pytest.mark.long
def test_a_commit_that_is_too_large_begins_a_timeline(new_cluster, archive):
    cluster = new_cluster(1)
    node = cluster[0]
    # The limit of a range delete applies to each region.
    for border in range(4, 24, 4):
        cluster.split(f"{border:02}", "kv")
    for batch in range(24):
        put(node, "kv", numbered(b"%02d" % batch + b"k" * 3500, 1000))
    writer = archive.start([node])
    archive.catch_up(writer, node)
    run([], "verify", "-", given=archive.export())
    put(node, "kv", {b"last": b"1"})
    before = present(node)
    node.succeed("POST", "/v1/delete-range", {"all": True})
    archive.catch_up(writer, node)
    assert "answer_too_large" in writer.messages and len(archive.ranges()) == 2
    assert archive.ranges()[0][1] >= before and not contents(archive.export())


@pytest.mark.long
def test_an_interrupted_restore_names_its_moment_and_encrypts_its_files(new_node, s3, tmp_path):
    node, goal, archive = new_node(), new_node(), s3.archive
    (key := tmp_path / "key").write_text("11" * 32)
    archive.words += ["--archive-key-file", key]
    writer = archive.start([node])
    archive.catch_up(writer, node)
    put(node, "kv", numbered(b"a/", 3000))
    stop(writer)
    reads = []

    def fault(_, name):
        # The first read only verifies the raw keys.
        reads.extend([name] * ("/raw/" in name and name.endswith("/0")))
        return len(reads) > 1 and error(503, "SlowDown")

    s3.fault = fault
    words = ["restore", "--archive", *archive.words, "--url", goal.url, "--temp-dir", tmp_path]
    command = archive.programs.start("martlet", *words)
    command.await_that(lambda: len(reads) > 1 and unfinished(goal), "the restore")
    files = [file.read_bytes() for file in tmp_path.glob("martlet-restore-*/*")]
    assert files and not any(b"BytewiseComparator" in content for content in files)
    command.process.terminate()
    assert command.wait() == -15 and not list(tmp_path.glob("martlet-restore-*"))
    s3.fault = lambda *_: None
    moment = command.messages.split("--at ")[1].split()[0]
    assert json.loads(archive.restore(goal, "--at", moment, "--json").split("\n")[0])["version"]
    assert state(goal) == state(node)


@pytest.mark.long
@pytest.mark.parametrize("count", [7, 14])
def test_a_commit_above_the_memory_of_a_core_leaves_no_gap(archive, tmp_path, count):
    """JSON has six bytes for each of these. A thread encodes the larger commit."""
    value = b"\x01" * 1_000_000
    with Node(tmp_path / "node", "--cores", "8", "--cache-size", "64MiB") as node:
        writer = archive.start([node])
        archive.catch_up(writer, node)
        txn = node.succeed("POST", "/v1/txns", {"ttl_seconds": 60})["txn_id"]
        for number in range(count):
            assert node.send("PUT", f"/v1/kv/{number}?txn={txn}", value).status < 300
        node.succeed("POST", f"/v1/txns/{txn}/commit")
        archive.catch_up(writer, node)
        stop(writer)
    assert len(archive.ranges()) == 1, writer.messages
    assert list(contents(archive.export()).values()) == [value] * count


def test_a_check_that_keeps_failing_is_logged_once(start, s3):
    node = start()
    writer = s3.archive.start([node])
    s3.archive.catch_up(writer, node)
    reads = []

    def refuse_ends(method, name):
        if method == "GET" and name.endswith("/end"):
            reads.append(name)
            return error(403, "Denied")
        return None

    s3.fault = refuse_ends
    writer.await_that(lambda: len(reads) > 6, "checks")
    stop(writer)
    assert writer.messages.count("the newest backups cannot be checked") == 1
