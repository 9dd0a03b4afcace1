"""A command that lacks the part of a store prints the rest, and ends with 75."""

import json


def test_a_missing_store_fails_the_commands_that_ask_all(new_cluster, tmp_path):
    cluster = new_cluster(3)
    absent = cluster[2]
    absent.kill()
    cluster.succeed("PUT", "/v1/kv/a", b"1")
    for command in "events", "slow", "requests", "log", "top":
        done = cluster.run(command, "--json", through=cluster[0])
        assert done.returncode == 75 and "error[stores_missing]" in done.stderr, command
        assert json.loads(done.stdout)["missing_stores"] == [absent.id], command
    listed = cluster.run("log", through=cluster[0])
    assert listed.returncode == 75 and len(listed.stdout.splitlines()) == 2
    file = tmp_path / "bundle.tar.gz"
    assert cluster.run("bundle", file, through=cluster[0]).returncode == 75 and file.exists()
