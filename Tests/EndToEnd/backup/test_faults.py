"""Backups of a bank while nodes die, and restores into clusters of other sizes while nodes die."""

import random
import subprocess

import pytest
from backups import arguments, contents, header, numbered, put, run, state, unfinished
from bank import Bank, require_balanced
from harness import WAIT_SECONDS, clean_environment, patience, until, voters

pytestmark = pytest.mark.long


def back_up_through_a_crash(cluster, *options):
    """Kills the node that sends the backup, while the pipe holds the command back."""
    nodes = random.sample(cluster.nodes, len(cluster.nodes))
    command = arguments(nodes, "backup", *options)
    pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "bufsize": 0}
    with subprocess.Popen(command, env=clean_environment(), **pipes) as backup:
        first = backup.stdout.read(1000)
        nodes[0].kill()
        rest, messages = backup.communicate(timeout=WAIT_SECONDS)
    assert backup.returncode == 0 and b"continuing after" in messages, messages
    cluster.start([nodes[0]])
    return first + rest


def restore_through_a_crash(cluster, files):
    victim = cluster.nodes[0]
    command = arguments(cluster.nodes, "restore", *files, "--timeout", f"{patience(20)}s")
    with subprocess.Popen(
        command, env=clean_environment(), stdout=subprocess.PIPE, stderr=subprocess.PIPE
    ) as run:
        until(lambda: run.poll() is not None or unfinished(victim), "the restore")
        victim.kill()
        cluster.start([victim])
        _, messages = run.communicate(timeout=WAIT_SECONDS * 2)
    assert run.returncode == 0 and b"continuing after" in messages, messages


@pytest.mark.parametrize("size", [1, 4])
def test_the_bank_is_restored_as_it_was_at_the_version(new_cluster, tmp_path, size):
    source = new_cluster(3)
    # More than the buffers between a node and a stopped command can hold.
    put(source.nodes[0], "raw", numbered(b"ballast/", 6000, size=4000))
    put(source.nodes[0], "kv", numbered(b"m/", 3000, size=2000))
    source.split("m/0001500", "kv")
    files = [tmp_path / "full", tmp_path / "incremental"]
    with Bank(source) as bank:
        for file in files:
            acknowledged = bank.wait_for_transfers()
            since = ["--since", files[0]] if file != files[0] else []
            file.write_bytes(back_up_through_a_crash(source, *since))
            saved = contents(*(each.read_bytes() for each in files if each.exists()))
            assert acknowledged <= saved.keys()
            require_balanced(saved)
    version = header(files[1].read_bytes())["version"]
    assert saved == state(source.nodes[0], ["kv"], at=version) | state(source.nodes[0], ["raw"])
    run([], "verify", *files)
    source.close()

    goal = new_cluster(size)
    goal.split("m/0002222", "kv")
    restore_through_a_crash(goal, files)
    assert state(goal.nodes[-1]) == saved
    assert not unfinished(goal.nodes[-1])


def test_closed_keys_stay_closed_on_followers_and_after_moves(new_cluster):
    cluster = new_cluster(4)
    cluster.configure(balance=False)
    node = cluster.nodes[0]
    put(node, "raw", {b"k": b"1"})
    saved = run([node], "backup").stdout
    run([node], "restore", "-", "--replace", "--more", given=saved)
    cluster.split("j")
    cluster.wait_until_settled()
    holders = voters(cluster.region_of("k"))
    (spare,) = {each.id for each in cluster.nodes} - holders
    cluster.move("k", cluster.region_of("k")["leader_store_id"], spare)

    def codes(query):
        return {each.send("GET", f"/v1/raw/kv/k?{query}").code for each in cluster.nodes}

    for query in ("", "replica=follower", "replica=any", "replica=any&consistency=stale"):
        found = until(lambda q=query: (c := codes(q)) - {"no_leader"} == c and c, "leaders")
        assert found == {"restoring"}
    run([cluster.nodes[3]], "restore", "-", given=saved)
    assert codes("replica=follower") == {None}
