"""The archive of a bank with two writers, while writers, nodes and the S3 server are killed."""

import random

import pytest
from archives import Timeline, await_event, stop, versioned_lines
from backups import contents, put, run, state
from bank import Bank, require_balanced
from harness import send
from s3_servers import SeaweedFS, bucket, write_credentials

pytestmark = pytest.mark.long

ROUNDS = 6
MOMENTS = 100


def check_random_moments(archive, new_cluster, in_the_middle=lambda: None):
    cluster = new_cluster(3)
    cluster.configure(history_seconds=3600)
    cluster.split("m", "kv")

    def start():
        nodes = random.sample(cluster.nodes, 3)
        return archive.start(nodes, "--full-every", "7s", "--raw-every", "5s")

    with Bank(cluster) as bank:
        writers = [start()]
        archive.catch_up(writers[0], cluster[0])
        writers.append(start())
        for number in range(ROUNDS):
            put(cluster[0], "kv", {b"lease%d" % number: b"1"}, ttl_seconds=2)
            victim = cluster[number % 3]
            victim.kill()
            writers[number % 2].kill()
            bank.wait_for_transfers()
            writers[number % 2] = start()
            cluster.start([victim])
            if number == ROUNDS // 2:
                in_the_middle()
            acknowledged = bank.wait_for_transfers()
            archive.catch_up(writers[0], victim)
    for writer in writers:
        stop(writer)
    archive.command("verify")
    ((first, last),) = archive.ranges()
    entries = cluster[0].get("/v1/scan?limit=10000")["entries"]
    commits = [version for each in entries if first < (version := int(each["version"])) <= last]
    for _ in range(MOMENTS):
        commit = random.choice(commits)
        moment = random.choice([commit, commit - 1, random.randint(first, last)])
        exported = archive.export("--at", moment)
        # A backup refuses a version from the time of an election, and accepts that time.
        if cluster[0].send("HEAD", f"/v1/backup?at={moment}").status == 400:
            moment >>= 18
        expected = run(cluster.nodes, "backup", "--at", moment).stdout
        assert versioned_lines(exported) == versioned_lines(expected), moment
        require_balanced(contents(exported))
    cluster.close()
    goal = new_cluster(1)[0]
    archive.restore(goal)
    require_balanced(restored := state(goal))
    assert acknowledged <= restored.keys()


def test_a_directory(archive, new_cluster):
    check_random_moments(archive, new_cluster)


def test_seaweedfs_with_a_restart(programs, new_cluster, tmp_path):
    server = SeaweedFS(programs)
    archive = bucket(programs, server.url)
    # The archive's own objects are on the second page.
    for number in range(1100):
        assert server.put(f"/shop/-other/{number}") == 200
    (key := tmp_path / "key").write_text("11" * 32)
    archive.words += ["--archive-key-file", key]
    check_random_moments(archive, new_cluster, server.restart)


def test_seaweedfs_with_tls_long_listings_and_large_parts(programs, start, tmp_path):
    server, node = SeaweedFS(programs), start()
    assert send(server.url, "GET", "/backups/ready").status == 403
    archive = bucket(programs, server.tls_url)
    assert b"--s3-ca" in archive.command("list", status=77).stderr
    archive.words += ["--s3-ca", server.certificate]
    old = Timeline(node.get("/v1/backup/changes")["cluster"]).fill(2100, backups=[0, 2090, 2095])
    for name, content in old.objects.items():
        assert server.put(f"/shop/{name}", content) == 200
    assert contents(archive.export("--at", old.at(2089)))["kv", b"n"] == b"2089"
    for number in range(5):
        put(node, "kv", {b"%d" % number: random.randbytes(4 << 20)})
    writer = archive.start([node], "--keep", "1s")
    await_event(writer, "archive_pruned")
    stop(writer)
    assert archive.ranges()[0] == (old.at(2090), old.at(2100))
    assert contents(archive.export()) == state(node)
    write_credentials(tmp_path, "wrong")
    assert b"SignatureDoesNotMatch" in archive.command("run", "--url", node.url, status=77).stderr
