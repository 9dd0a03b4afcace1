"""Indexes beside the program of 0.4.0, which would store rows without their entries."""

import os
import subprocess

import pytest
from archives import Archive, await_event, stop
from backups import backup, header, run
from declared import UNIQUE, add_users, declare, has_format, holders
from harness import PROGRAM, SMALL, WAIT_SECONDS, Cluster, Node, until

EARLIER = os.environ.get("MARTLET_LEVEL_10_PROGRAM")
pytestmark = pytest.mark.skipif(not EARLIER, reason="MARTLET_LEVEL_10_PROGRAM names no program")


def test_the_first_index_waits_for_the_last_upgrade(tmp_path):
    with Cluster(folder=tmp_path) as cluster:
        cluster.program = EARLIER
        cluster.create(3)
        cluster.configure(balance=False)
        cluster.split("users/m", "kv")
        new, other, old = cluster
        add_users(old, a="ada", z="zoe")
        for node in new, other:
            cluster.restart(node, PROGRAM)
        for leader in old, other:
            cluster.transfer_leader("1", leader.id)
            refusal = new.send("PUT", "/v1/indexes/email", UNIQUE)
            assert refusal.code == "store_outdated" and f"Store {old.id} " in refusal.text
            assert "indexes" not in header(backup(new))
        assert not any(map(has_format, cluster))
        assert not old.metric("martlet_peer_refused_total", "malformed", is_optional=True)
        cluster.restart(old, PROGRAM)
        assert declare(new, UNIQUE)["state"] == "ready" and holders(old, "zoe") == ["users/z"]

        joining = cluster.new_node()
        joining.launch()
        until(lambda: "without indexes" in joining.log_tail(), "the refusal of a new store")
        assert not joining.is_ready()
        joining.kill()
        joining.program = PROGRAM
        cluster.start([joining])
        assert has_format(joining)

        old.stop()
        old.program = EARLIER
        result = subprocess.run(old.command(), capture_output=True, timeout=WAIT_SECONDS)
        assert b"data_newer_format" in result.stderr


def test_it_restores_the_keys_of_backups_with_indexes(start, programs, tmp_path):
    new, file, archive = start(), tmp_path / "saved", Archive(programs, tmp_path / "archive")
    add_users(new, a="ada")
    declare(new, UNIQUE)
    run([new], "backup", file)
    archive.catch_up(writer := archive.start([new]), new)
    stop(writer)
    with Node(tmp_path / "old", *SMALL, program=EARLIER) as old:
        for source in [file], ["--archive", *archive.words]:
            programs.run(EARLIER, "restore", *source, "--url", old.url)
            assert old.get("/v1/kv/users/a") == {"email": "ada"}
            old.succeed("DELETE", "/v1/kv/users/a")
        assert b"the index email=" in run([old], "restore", file, status=65).stderr


def test_a_restore_declares_the_indexes_of_its_writers_full_backup(start, programs, tmp_path):
    source, archive = start(), Archive(programs, tmp_path / "archive")
    add_users(source, a="ada")
    declare(source, UNIQUE)
    options = ["--flush-every", "1s", "--url", source.url]
    writer = programs.start(EARLIER, "archive", "run", *archive.words, *options)
    await_event(writer, "archive_started")
    archive.catch_up(writer, source)
    stop(writer)
    assert "any changes of indexes after" in archive.restore(target := start())
    assert target.send("PUT", "/v1/kv/users/b", {"email": "ada"}).code == "unique_violation"
