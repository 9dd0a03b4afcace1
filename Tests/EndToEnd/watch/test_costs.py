"""What a client that is behind makes a node read, compared with what it gets."""

import json

import pytest
from harness import Cluster

COUNT = 240
VALUE = "x" * 50_000
BYTES_PER_WORK = 16 << 10


@pytest.fixture(scope="module", params=[1, 8], ids=["one region", "eight regions"])
def behind(request):
    """A node whose regions were filled in turn, and the position of a client before that."""
    with Cluster(1, tokens=True) as cluster:
        node = cluster[0]
        for first in range(0, COUNT, COUNT // request.param)[1:]:
            cluster.split(f"docs/{first:03}", "kv")
        # The first request for changes turns on their index.
        node.get("/v1/backup/changes")
        node.succeed("PUT", "/v1/kv/first", b"")
        before = node.get("/v1/backup/changes")
        for number in range(COUNT):
            node.succeed("PUT", f"/v1/kv/docs/{number:03}", VALUE.encode())
        yield node, before


def watch(node, before):
    path = f"/v1/watch?prefix=docs/&since={before['version']}"
    with node.connect() as client:
        for line in client.open("GET", path, headers={"Accept": "application/x-ndjson"}):
            yield from json.loads(line).get("changes", [])


def changes(node, before):
    answer = before
    for _ in range(COUNT):
        answer = node.get(f"/v1/changes?prefix=docs/&since={answer['version']}")
        yield from (change for commit in answer["commits"] for change in commit["changes"])


def archive(node, before):
    answer = before
    for _ in range(COUNT):
        answer = node.get(f"/v1/backup/changes?after={answer['cursor']}")
        yield from (change for commit in answer["commits"] for change in commit["changes"])


@pytest.mark.parametrize("follow", [watch, changes, archive])
def test_catching_up_reads_at_most_three_times_the_changes(behind, follow):
    node, before = behind
    work = node.metric("martlet_token_work_total")
    found = follow(node, before)
    assert [next(found)["key"] for _ in range(COUNT)] == [f"docs/{n:03}" for n in range(COUNT)]
    found.close()
    work = node.metric("martlet_token_work_total") - work
    # A leader counts each byte twice: when it reads it, and when it returns it.
    ratio = work * BYTES_PER_WORK / 2 / (COUNT * len(VALUE))
    assert 0.9 < ratio <= 3
