"""Reads of /v1/kv on followers with curl: with a majority, without one, and after a restart."""

import json
import re
import subprocess

from harness import until

STALE = "consistency=stale&max_staleness_seconds=3600"


def curl(node, path, *words):
    """Returns the status, the header fields and the body."""
    command = ["curl", "--silent", "--noproxy", "*", "--include", *words, node.url + path]
    head, body = subprocess.check_output(command).decode().split("\r\n\r\n", 1)
    fields = dict(line.split(": ", 1) for line in head.split("\r\n")[1:])
    return int(head.split()[1]), fields, body


def write(node, **values):
    puts = [{"op": "put", "key": key, "value": value} for key, value in values.items()]
    return node.succeed("POST", "/v1/txn", {"then": puts})["version"]


def scan(node, query):
    """Follows the cursors with pages of one entry."""
    found = {}
    while query:
        status, _, body = curl(node, f"/v1/scan?limit=1&{query}")
        assert status == 200, body
        page = json.loads(body)
        found.update((entry["key"], entry["value"]) for entry in page["entries"])
        query = "next_cursor" in page and f"cursor={page['next_cursor']}"
    return found


def await_version(node, version):
    path = f"/v1/count?replica=follower&at={version}"
    until(lambda: curl(node, path)[0] == 200, "the followers have the version")


def test_the_last_of_three_nodes_serves_what_it_can_prove(cluster):
    leading = cluster.leader()
    last = next(node for node in cluster if node is not leading)
    first = write(leading, a="1", b="1")
    second = write(leading, a="2", c="2")
    await_version(last, write(leading, a="2", c="2"))
    state = {"a": "2", "b": "1", "c": "2"}

    status, fields, body = curl(last, f"/v1/kv/a?{STALE}&min_version={second}")
    assert (status, body) == (200, "2")
    assert fields["martlet-served-by"].endswith("role=follower")
    assert int(fields["martlet-read-version"]) >= int(second)
    assert int(fields["martlet-staleness-ms"]) <= 3_600_000
    assert curl(last, f"/v1/kv/a?at={first}")[1]["martlet-served-by"].endswith("role=leader")

    for node in cluster:
        if node is not last:
            node.kill()
    assert curl(last, f"/v1/kv/a?{STALE}")[::2] == (200, "2")
    assert curl(last, f"/v1/kv/none?{STALE}")[0] == 404
    assert scan(last, STALE) == state
    assert scan(last, f"at={first}&replica=any") == {"a": "1", "b": "1"}
    assert curl(last, f"/v1/kv/a?at={first}")[::2] == (200, "1")
    lines = curl(last, f"/v1/scan?stream=true&{STALE}")[2].splitlines()
    assert json.loads(lines[-1])["count"] == 3
    gets = json.dumps({"ops": [{"op": "get", "key": key} for key in "ac"]})
    results = json.loads(curl(last, f"/v1/batch?at={first}&replica=any", "--json", gets)[2])
    assert [each.get("entry", {}).get("value") for each in results["results"]] == ["1", None]

    status, _, body = curl(last, f"/v1/count?at={int(second) + (600_000 << 18)}")
    problem = json.loads(body)
    assert (status, problem["code"]) == (503, "no_leader")
    assert scan(last, re.search(r"at=\d+", problem["detail"])[0] + "&replica=any") == state

    # Nothing was flushed. The log proves that the entries before its last one are committed.
    last.kill()
    last.start()
    until(lambda: curl(last, "/v1/kv/a?consistency=eventual")[::2] == (200, "2"), "it has applied")
    assert scan(last, "consistency=eventual") == state
    status, _, body = curl(last, f"/v1/kv/a?{STALE}")
    assert status == 503 and "consistency=eventual" in json.loads(body)["detail"]


def test_a_scan_of_two_regions_without_a_majority_shows_one_version(cluster):
    cluster.split("m", "kv")
    last = next(node for node in cluster if node is not cluster.leader())
    write(last, a="1", z="1")
    write(last, a="2", z="2")
    lower = write(last, b="3")
    upper = write(last, y="4")
    assert scan(last, STALE) == {"a": "2", "b": "3", "y": "4", "z": "2"}
    for query, version in [("end=m", lower), ("start=m", upper)]:
        path = f"/v1/count?{query}&replica=any&at={version}"
        own = f"store={last.get('/v1/status')['store_id']}"
        until(lambda p=path, o=own: o in curl(last, p)[1]["martlet-served-by"], "it has the writes")

    for node in cluster:
        if node is not last:
            node.kill()
    status, _, body = curl(last, f"/v1/scan?{STALE}")
    problem = json.loads(body)
    assert (status, problem["code"]) == (503, "replica_too_stale")
    version = re.search(r"at=(\d+)", problem["detail"])[1]
    state = {"a": "2", "b": "3", "z": "2"} | ({"y": "4"} if int(version) >= int(upper) else {})
    assert int(version) >= int(lower)
    assert scan(last, f"at={version}&replica=any") == state
    assert scan(last, "consistency=eventual") == state
    assert scan(last, f"start=m&{STALE}") == {"y": "4", "z": "2"}
