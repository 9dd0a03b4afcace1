"""Every reader of commits gets past one that replaces 100,000 keys and 64 MiB."""

import contextlib
import json
from types import SimpleNamespace

import martlet
import pytest
from harness import WAIT_SECONDS, Cluster, Programs, target, until
from open_txns import background, largest, ok

pytestmark = pytest.mark.long
NDJSON = "application/x-ndjson"
SIZES = [100_000, 1]


@pytest.fixture(scope="module")
def history(tmp_path_factory):
    """After `since` come the large commit and a small one."""
    folder = tmp_path_factory.mktemp("largest")
    with (
        Cluster(3, folder=folder) as cluster,
        contextlib.closing(Programs(folder, cluster[1].url)) as programs,
    ):
        cluster.divide([], ["big/010000"])
        cluster.configure(history_seconds=86400)
        since = ok(largest(cluster, "o").commit(timeout_ms=120_000)).json()["version"]
        cluster.command("backup", folder / "full")
        live = programs.start("martlet", "kv", "watch", "big/", "--since", since, "--limit", 2)
        txn = largest(cluster, "n")
        assert ok(txn.step("GET", "/v1/count", prefix="big/")).json()["count"] == 100_000
        ok(txn.commit(timeout_ms=120_000))
        cluster.succeed("PUT", "/v1/kv/big/000000", "{}")
        yield SimpleNamespace(cluster=cluster, node=cluster[0], since=since, live=live)


def test_the_command(history):
    assert history.live.wait() == 0, history.live.messages
    assert [len(each["changes"]) for each in history.live.events("commit")] == SIZES


def events(history, count, accept, since=None, **query):
    """The first events other than progress."""
    path, found = target("/v1/watch", since=since or history.since, **query), []
    with history.node.connect() as client:
        stream = client.open("GET", path, headers={"Accept": accept})

        def has_all():
            line = next(stream).removeprefix(b"data: ")
            if line.startswith(b"{") and (event := json.loads(line))["event"] != "progress":
                found.append(event)
            return len(found) == count

        until(has_all, f"{count} events")
    return found


@pytest.mark.parametrize("accept", ["text/event-stream", NDJSON])
def test_a_stream(history, accept):
    assert [len(each["changes"]) for each in events(history, 2, accept)] == SIZES


def test_streams_that_resume_at_different_versions(history):
    def sizes(since):
        return [len(each["changes"]) for each in events(history, 2, NDJSON, since)]

    streams = [background(sizes, int(history.since) + step) for step in range(8)]
    assert [stream.result() for stream in streams] == [SIZES] * 8


def test_a_stream_with_previous_values(history):
    found = events(history, 2, NDJSON, previous="true")
    assert [sum("previous" in change for change in each["changes"]) for each in found] == SIZES


def test_long_polls(history):
    since, sizes = history.since, []
    for _ in SIZES:
        page = history.node.get(target("/v1/changes", since=since, wait_seconds=0))
        since, sizes = page["version"], sizes + [len(each["changes"]) for each in page["commits"]]
    assert sizes == SIZES


def test_the_python_package(history):
    with martlet.Client(history.node.url) as db, db.watch(since=int(history.since)) as watch:
        assert [len(background(next, watch).result(WAIT_SECONDS).changes) for _ in SIZES] == SIZES


def count_rows(node, condition):
    query = {"prefix": "big/", "columns": "x:text", "where": condition, "aggregates": "count"}
    return node.get(target("/v1/query", **query))["count"]


def test_an_incremental_backup(history, new_cluster):
    files = [history.cluster.folder / name for name in ("full", "incremental")]
    history.cluster.command("backup", files[1], "--since", files[0])
    restored = new_cluster(1)
    restored.command("restore", *files)
    assert count_rows(restored[0], "x.lt.o") == 99_999


def test_an_undo(history):
    history.cluster.command("kv", "undo", "--prefix", "big/", "--to", history.since)
    assert count_rows(history.node, "x.gt.o") == 100_000
