"""A writer whose token has limits."""

import random

import pytest
from archives import present, stop
from backups import contents, put, state

pytestmark = pytest.mark.long


def limited(cluster, folder, **limits):
    """The options for a token with the role `backup`."""
    cluster.use_token(cluster.succeed("PUT", "/v1/tokens/root", {"role": "admin"})["secret"])
    token = cluster.succeed("PUT", "/v1/tokens/saver", {"role": "backup", **limits})
    (folder / "token").write_text(token["secret"])
    return ["--token-file", folder / "token"]


def fill(node, megabytes):
    for number in range(megabytes):
        put(node, "kv", {b"%d" % number: random.randbytes(500_000).hex().encode()})


@pytest.mark.parametrize(
    "limits",
    [
        {"bytes_per_second": 100_000},
        {"requests_per_second": 1},
        {"work_per_second": 10},
        {"streams": 1},
    ],
    ids=lambda limits: next(iter(limits)),
)
def test_no_backup_and_no_last_commit_is_lost_to_a_limit(new_cluster, archive, tmp_path, limits):
    cluster = new_cluster(1)
    node = cluster[0]
    fill(node, 1)
    options = [*limited(cluster, tmp_path, **limits), "--timeout", "1s", "--flush-every", "5s"]
    writer = archive.start([node], *options)
    writer.await_that(archive.ranges, "the first backups")
    for space in "kv", "raw":
        put(node, space, {b"last": b"1" * 200_000})
    stop(writer)
    assert "will be repeated" not in writer.messages
    assert contents(archive.export()) == state(node), writer.messages


def test_commits_are_stored_during_a_slow_backup(new_cluster, archive, tmp_path):
    cluster = new_cluster(1)
    node = cluster[0]
    fill(node, 40)
    writer = archive.start([node], *limited(cluster, tmp_path, bytes_per_second=2_000_000))
    folder = archive.words[0]
    writer.await_that(lambda: list(folder.glob("*/*/kv/*/0")), "the first part")
    name = f"{present(node):020}"
    writer.await_that(lambda: max(folder.glob("*/*/log/*[0-9]")).name > name, "two segments")
    assert not list(folder.glob("*/*/kv/*/2"))
    archive.catch_up(writer, node)


@pytest.mark.parametrize(
    "limits",
    [{"work_per_second": 200}, {"bytes_per_second": 20_000}],
    ids=lambda limits: next(iter(limits)),
)
def test_a_backup_leaves_no_debt_for_the_segments(new_cluster, archive, tmp_path, limits):
    cluster = new_cluster(1)
    node = cluster[0]
    put(node, "kv", {b"%d" % number: b"1" * 100 for number in range(9_000)})
    writer = archive.start([node], *limited(cluster, tmp_path, **limits), "--flush-every", "1s")
    folder = archive.words[0]
    writer.await_that(lambda: len(list(folder.glob("*/*/log/*[0-9]"))) > 5, "six segments")
    assert not list(folder.glob("*/*/kv/*/end")) and "rate_limited" not in writer.messages


def test_flushes_leave_requests_for_the_backups(new_cluster, archive, tmp_path):
    cluster = new_cluster(1)
    options = [*limited(cluster, tmp_path, requests_per_second=1), "--flush-every", "1s"]
    writer = archive.start([cluster[0]], *options)
    writer.await_that(archive.ranges, "the first backups, and a later segment")
