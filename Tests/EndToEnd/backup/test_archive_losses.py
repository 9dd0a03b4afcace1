"""A running writer whose objects cannot be deleted, or are deleted by another program."""

import pytest
from archives import SECOND, Archive, Timeline, present, save, stop
from backups import contents, put, state
from s3_servers import error

STORED = "martlet_archive_stored_timestamp_seconds"


@pytest.mark.parametrize("victims", ["segment", "kv/0", "raw/end", "kv/end", "kv/end raw/end"])
def test_an_undeletable_object_keeps_only_what_it_needs(node, s3, tmp_path, victims):
    old = Timeline(node.get("/v1/backup/changes")["cluster"]).fill(20, backups=[0, 3, 6, 18, 19])
    locked, needed = set(), set()
    for victim in victims.split():
        space, _, part = victim.partition("/")
        locked.add(f"{old.backup(space, 3)}/{part}" if part else old.segment(0, 1))
        if part == "end":
            needed |= {f"{old.backup(space, 3)}/{number}" for number in (0, 1)}
    needed |= {old.segment(n, n + 1) for n in range(2 if "kv/end" in victims else 17, 20)}
    needed |= Timeline(old.cluster).fill(0, backups=[18, 19]).objects.keys()
    states = {}

    def fault(method, name):
        if method == "DELETE":
            states.setdefault(name, {n: old.objects[n] for n in s3.objects if n in old.objects})
        return method == "DELETE" and name in locked and error(403, "AccessDenied")

    s3.objects, s3.fault = dict(old.objects), fault
    writer = s3.archive.start([node], "--keep", "1s")
    writer.await_that(lambda: "old objects stay" in writer.messages, "the pruning")
    stop(writer)
    assert old.objects.keys() & s3.objects.keys() == locked | needed
    assert any(name in writer.messages for name in locked)
    for number, objects in enumerate([*list(states.values())[::3], s3.objects]):
        left = Archive(s3.archive.programs, save(objects, tmp_path / f"state{number}"))
        left.command("verify")
        assert contents(left.export("--at", left.ranges()[0][0]))


def test_the_metric_stands_still_until_an_emptied_bucket_has_backups(start, s3):
    node = start()
    put(node, "kv", {b"a": b"1"})
    writer = s3.archive.start([node])
    for _ in range(2):
        s3.archive.catch_up(writer, node)
    with s3.lock:
        s3.objects.clear()
        s3.fault = lambda method, name: method == "PUT" and "/kv/" in name and error(403, "Denied")
    loss = present(node) // SECOND
    writer.await_that(lambda: sum("/log/" in name for name in list(s3.objects)) >= 4, "flushes")
    assert 0 < node.metric(STORED) <= loss and not s3.archive.ranges()
    s3.fault = lambda *_: None
    writer.await_that(lambda: node.metric(STORED) > loss, "new backups")
    stop(writer)
    s3.archive.command("verify")
    assert contents(s3.archive.export()) == state(node)


def test_an_emptied_directory_gets_new_backups(node, archive, tmp_path):
    writer = archive.start([node])
    for _ in range(2):
        archive.catch_up(writer, node)
    (folder,) = archive.words[0].iterdir()
    folder.rename(tmp_path / "removed")
    writer.await_that(lambda: len(list(folder.glob("*/log/*"))) >= 2, "flushes")
    assert "event=archive_damaged" in writer.messages
    archive.catch_up(writer, node)
    stop(writer)
    archive.command("verify")
