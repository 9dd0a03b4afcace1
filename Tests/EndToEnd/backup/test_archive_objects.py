"""Archives that are read without a writer: the choice of objects, damage, and the frozen format."""

import json
import os
import pty
import shutil
import subprocess
from pathlib import Path

import pytest
from archives import Archive, Timeline, save, versioned_lines
from backups import arguments, contents, run, state, unfinished
from harness import WAIT_SECONDS

FROZEN = Path(__file__).parent / "archive1"


def numbers(archive, *options):
    return tuple(map(int, contents(archive.export(*options)).values()))


def test_overlapping_segments_and_the_backups_that_were_complete(archive):
    """Two writers may store segments that overlap. Segments with equal names have equal commits,
    and a reader takes each version from only one of them."""
    timeline = Timeline().fill(0)
    for after, to in (0, 3), (0, 2), (2, 5), (3, 4), (4, 9), (5, 6):
        timeline.segment(after, to)
    timeline.backup("raw", 3, lasts=3)
    del timeline.objects[timeline.backup("raw", 7) + "/end"]
    save(timeline.objects | {"c1/notes.txt": b"", "lost+found/a": b""}, archive.words[0])
    assert archive.ranges() == [(timeline.at(0), timeline.at(9))]
    for second in 0, 1, 4, 5, 6, 9:
        assert numbers(archive, "--at", timeline.at(second)) == (second, 3 * (second >= 6))
    assert numbers(archive, "--at", timeline.at(5) - 1) == (4, 0)
    first, last = archive.command("list").stdout.decode().split()[-2:]
    assert [numbers(archive, "--at", time) for time in (first, last)] == [(0, 0), (9, 3)]


def test_a_slow_backup_does_not_replace_a_newer_one(archive):
    timeline = Timeline().fill(6, backups=[0, 3])
    timeline.backup("kv", 1, lasts=4)
    del timeline.objects[timeline.segment(1, 2)]
    save(timeline.objects, archive.words[0])
    assert archive.ranges() == [(timeline.at(0), timeline.at(1)), (timeline.at(3), timeline.at(6))]
    assert numbers(archive) == (6, 3)


def test_moments_between_timelines_are_refused(archive):
    early = Timeline().fill(2)
    late = Timeline(origin=early.at(10)).fill(3)
    unready = Timeline(origin=early.at(20)).fill(1, backups=[])
    save(early.objects | late.objects | unready.objects, archive.words[0])
    text = archive.command("export", "--at", early.at(5), status=65).stderr.decode()
    assert all(str(word) in text for word in ("moment_not_archived", early.at(2), late.at(0)))
    archive.command("export", "--at", late.at(3) + 1, status=65)
    newest = archive.command("export")
    assert contents(newest.stdout)["kv", b"n"] == b"3" and b"archive_gap" in newest.stderr


def damage(file, other):
    """Cuts, changes, replaces and removes the file in turn."""
    good = file.read_bytes()
    flipped = good[:-6] + bytes([good[-6] ^ 1]) + good[-5:]
    # Without its end, a backup is only unfinished.
    for content in [good[:-1], flipped, other] + [None] * (file.name != "end"):
        file.unlink()
        if content:
            file.write_bytes(content)
        yield content


@pytest.mark.parametrize("victim", ["segment", "kv/1", "raw/0", "kv/end"])
def test_damage_is_refused_before_anything_is_written(archive, node, tmp_path, victim):
    early = Timeline().fill(2)
    late = Timeline(origin=early.at(10)).fill(8)
    space, _, part = victim.partition("/")
    name, other, last = late.segment(5, 6), late.segment(4, 5), late.at(5)
    if part:
        name, other = (f"{timeline.backup(space, 0)}/{part}" for timeline in (late, early))
        last = early.at(2)
    objects = early.objects | late.objects
    for content in damage(save(objects, archive.words[0]) / name, objects[other]):
        messages = archive.restore(node, "--temp-dir", tmp_path, "--skip-damaged-raw", status=65)
        for text in messages, archive.command("verify", status=65).stderr.decode():
            assert "archive_damaged" in text and f"--at {last}" in text
            assert (name[:-1] if content == objects[other] else name) in text
    assert not state(node, ["kv"]) and not unfinished(node)
    assert not list(tmp_path.glob("martlet-*"))
    assert archive.ranges()[-1][1] == last
    assert numbers(archive, "--at", last)[0] == (2 if part else 5)


@pytest.mark.parametrize("victim", ["segment", "kv/1", "kv/end", "raw/0", "raw/end"])
def test_one_space_is_restored_without_the_objects_of_the_other(archive, new_node, victim):
    timeline, node = Timeline().fill(4), new_node()
    space, _, part = victim.partition("/")
    name = f"{timeline.backup(space, 0)}/{part}" if part else timeline.segment(1, 2)
    lost, kept, value = ("raw", "kv", b"4") if space == "raw" else ("kv", "raw", b"0")
    file = save(timeline.objects, archive.words[0]) / name
    for _ in damage(file, timeline.objects[timeline.segment(0, 1)]):
        assert "error[archive_damaged]" in archive.restore(node, "--space", lost, status=65)
        assert "warning[archive_damaged]" in archive.restore(node, "--space", kept, "--replace")
        assert state(node) == {(kept, b"n"): value}


@pytest.mark.parametrize("victim", ["kv/1", "kv/end", "raw/0", "raw/end"])
def test_a_damaged_backup_costs_no_commit(archive, victim):
    timeline = Timeline().fill(8, backups=[0, 4])
    space, part = victim.split("/")
    name, other = (f"{timeline.backup(space, second)}/{part}" for second in (4, 0))
    file = save(timeline.objects, archive.words[0]) / name
    expected = archive.export()
    for _ in damage(file, timeline.objects[other]):
        assert b"--at" not in archive.command("verify", status=65).stderr
        if space == "raw":
            assert b"--skip-damaged-raw" in archive.command("export", status=65).stderr
            assert numbers(archive, "--skip-damaged-raw") == (8, 0)
        else:
            result = archive.command("export")
            assert result.stdout == expected and b"warning[archive_damaged]" in result.stderr


def test_an_earlier_backup_needs_all_its_segments(archive):
    timeline = Timeline().fill(8, backups=[0, 3, 6])
    timeline.objects |= {f"{timeline.backup('kv', second)}/0": b"" for second in (3, 6)}
    folder = save(timeline.objects, archive.words[0])
    assert numbers(archive) == (8, 6)
    (folder / timeline.segment(1, 2)).unlink()
    refused = archive.command("export", status=65)
    assert not refused.stdout and f"--at {timeline.at(1)}" in refused.stderr.decode()


def test_a_terminal_shows_the_progress_of_a_restore(archive, start):
    folder = save(Timeline().fill(3).objects, archive.words[0])
    outer, inner = pty.openpty()
    command = arguments([start()], "restore", "--archive", folder)
    subprocess.run(command, stderr=inner, env={"TERM": "xterm"}, check=True, timeout=WAIT_SECONDS)
    shown = os.read(outer, 1 << 16)
    os.close(outer)
    os.close(inner)
    assert b"verifying [#" in shown and b"restoring [#" in shown


@pytest.mark.parametrize("kind", ["plain", "sealed"])
def test_the_frozen_archives_are_read(programs, kind):
    key = ["--archive-key-file", FROZEN / "test.key"] * (kind == "sealed")
    archive = Archive(programs, FROZEN / kind, *key)
    archive.command("verify")
    expected = (FROZEN / "moment.ndjson").read_bytes()
    found = archive.export("--at", json.loads(expected.splitlines()[0])["version"])
    assert (versioned_lines(found), contents(found)) == (
        versioned_lines(expected), contents(expected),
    )  # fmt: skip


def test_keys(programs, tmp_path):
    def refusal(folder, key, status=78):
        options = ["--archive-key-file", key] if key else []
        return Archive(programs, folder, *options).command("verify", status=status).stderr

    (wrong := tmp_path / "wrong").write_text("ab" * 32)
    assert b"encryption_key_missing" in refusal(FROZEN / "sealed", None)
    assert b"encryption_key_wrong" in refusal(FROZEN / "sealed", wrong)
    assert b"encryption_key_invalid" in refusal(FROZEN / "sealed", tmp_path / "absent")
    assert b"abab" not in refusal(FROZEN / "sealed", wrong.read_text())
    assert b"archive_not_encrypted" in refusal(FROZEN / "plain", wrong)
    copy = shutil.copytree(FROZEN / "sealed", tmp_path / "copy")
    (folder,) = copy.glob("*/*/kv/*")
    # An operator's copy is no backup, and could not be unsealed under its new name.
    shutil.copytree(folder, f"{folder}.bak")
    Archive(programs, copy, "--archive-key-file", FROZEN / "test.key").export()
    shutil.copy(folder / "end", *copy.glob("*/*/raw/*/end"))
    assert b"archive_damaged" in refusal(copy, FROZEN / "test.key", status=65)


def test_a_restore_needs_no_key_of_an_earlier_backup(programs, tmp_path):
    copy = shutil.copytree(FROZEN / "sealed", tmp_path / "copy")
    archive = Archive(programs, copy, "--archive-key-file", FROZEN / "test.key")
    expected = archive.export()
    (end,) = copy.glob("*/*/raw/*/end")
    under_another_key = b"MRTSEAL1" + bytes(8) + end.read_bytes()[16:]
    save({f"{1:020}-ab/end": under_another_key}, end.parents[1])
    assert archive.export() == expected
    assert b"encryption_key_wrong" in archive.command("verify", status=78).stderr
    end.write_bytes(under_another_key)
    assert b"encryption_key_wrong" in archive.command("export", status=78).stderr


def test_mistakes(archive, node, tmp_path):
    assert b"no such file" in archive.command("list", status=64).stderr
    assert b"moment_not_archived" in run([], "archive", "verify", tmp_path, status=65).stderr
    for period in "7", "500ms":
        archive.command("run", "--keep", period, "--url", node.url, status=64)
    assert b"need --archive" in run([node], "restore", "-", "--at", "5m", status=64).stderr
