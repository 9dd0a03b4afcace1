"""Conditions, folders and `timestamp_ns` beside the program of 0.5.0, which knows none of them."""

import os
import subprocess

import pytest
from archives import Archive, await_event, stop
from backups import run
from declared import EMAIL, LIVE, UNIQUE, add_users, declare, has_format, names
from harness import PROGRAM, SMALL, WAIT_SECONDS, Cluster, Node, until

EARLIER = os.environ.get("MARTLET_LEVEL_11_PROGRAM", "")
pytestmark = pytest.mark.skipif(not EARLIER, reason="MARTLET_LEVEL_11_PROGRAM names no program")
TIMES = {"columns": [{"name": "at", "type": "timestamp_ns"}]}


def test_they_wait_for_the_last_upgrade(tmp_path):
    with Cluster(folder=tmp_path) as cluster:
        cluster.program = EARLIER
        cluster.create(3)
        cluster.configure(balance=False)
        new, other, old = cluster
        add_users(old, a="ada")
        for node in new, other:
            cluster.restart(node, PROGRAM)
        for leader in other, old:
            cluster.transfer_leader("1", leader.id)
            for definition in LIVE, EMAIL | {"per_folder": True}, EMAIL | TIMES:
                refusal = new.send("PUT", "/v1/indexes/live", definition)
                assert refusal.code == "store_outdated" and f"Store {old.id} " in refusal.text
        assert new.send("POST", "/v1/query", TIMES).code == "store_outdated"
        assert names(new) == [] and not any(map(has_format, cluster))

        # The earlier program reads the reports and the table with the counts of a build.
        cluster.transfer_leader("1", other.id)
        assert (
            "spelling"
            in declare(new, EMAIL | {"columns": [{"name": "x", "type": "text"}]})["warning"]
        )
        cluster.transfer_leader("1", old.id)
        assert declare(old, UNIQUE, "second")["state"] == "ready"
        assert not any(has_format(node, "index_scopes") for node in cluster)
        assert not old.metric("martlet_peer_refused_total", "malformed", is_optional=True)

        cluster.restart(old, PROGRAM)
        assert declare(new, LIVE, "live")["state"] == "ready"
        assert all(has_format(node, "index_scopes") for node in cluster)
        joining = cluster.new_node()
        joining.launch()
        until(lambda: "per_folder" in joining.log_tail(), "the refusal")
        assert not joining.is_ready()
        joining.kill()
        old.stop()
        old.program = EARLIER
        result = subprocess.run(old.command(), capture_output=True, timeout=WAIT_SECONDS)
        assert b"data_newer_format" in result.stderr


def test_its_commands_keep_the_conditions_or_declare_nothing(start, programs, tmp_path):
    source, archive = start(), Archive(programs, tmp_path / "archive")
    add_users(source, a="ada")
    # Its warning must not become a part of the definition.
    definition = LIVE | {"per_folder": True, "columns": [{"name": "x", "type": "text"}]}
    declared = declare(source, definition)
    assert "warning" in declared
    options = ["--flush-every", "1s", "--url", source.url]
    writer = programs.start(EARLIER, "archive", "run", *archive.words, *options)
    await_event(writer, "archive_started")
    archive.catch_up(writer, source)
    stop(writer)
    target = start()
    programs.run(EARLIER, "restore", "--archive", *archive.words, "--url", target.url)
    assert target.get("/v1/indexes/email") == declared
    run([source], "backup", tmp_path / "saved")
    with Node(tmp_path / "old", *SMALL, program=EARLIER) as old:
        words = [EARLIER, "restore", tmp_path / "saved", "--url", old.url]
        result = subprocess.run(words, capture_output=True, timeout=WAIT_SECONDS)
        assert b"the index email" in result.stderr and names(old) == []
