"""Every way of writing maintains an index, and its entries count as stored bytes."""

import json
import os
from concurrent.futures import ThreadPoolExecutor

import pytest
from declared import declare
from harness import SMALL, Cluster, patience, target, until

MERGE = {"Content-Type": "application/merge-patch+json"}
TAGS = {"prefix": "r/", "columns": [{"name": "tags", "type": "json"}]}


def put(key, *tags, **members):
    return {"op": "put", "key": key, "value": json.dumps({"tags": tags, **members})}


def write(node, *ops):
    node.succeed("POST", "/v1/txn", {"then": ops})


def tagged(node, tag, **options):
    """The keys that the index finds. A scan must find the same."""

    def keys(index):
        query = {"columns": "tags:json", "where": f"tags.contains.{tag}", "select": "_key"}
        answer = node.send("GET", target("/v1/query", prefix="r/", index=index, **query, **options))
        assert (answer.status, answer.headers.get("Martlet-Index", "none")) == (200, index)
        return [json.loads(line)["_key"] for line in answer.text.splitlines()]

    found = keys("tags")
    assert found == keys("none")
    return found


@pytest.fixture(scope="module")
def divided(tmp_path_factory):
    with Cluster(1, options=SMALL, folder=tmp_path_factory.mktemp("writes")) as cluster:
        cluster.split("r/m", "kv")
        declare(cluster[0], TAGS, "tags")
        yield cluster


@pytest.fixture
def rows(divided):
    """A node without keys, on which r/a and r/z are in two regions."""
    divided.succeed("POST", "/v1/delete-range", {"all": True})
    return divided[0]


@pytest.mark.parametrize("padding", [0, 100_000])
@pytest.mark.parametrize("key", ["r/a", "r/z"])
def test_writes_of_one_key(rows, key, padding):
    path = f"/v1/kv/{key}"
    first = rows.succeed("PUT", path, {"tags": ["put"], "more": "x" * padding})["version"]
    assert tagged(rows, "put") == [key]
    assert rows.send("PATCH", path, '{"tags":["patch"]}', MERGE).status == 200
    assert (tagged(rows, "put"), tagged(rows, "patch")) == ([], [key])
    rows.succeed("POST", "/v1/touch", {"key": key, "ttl_seconds": 600})
    assert tagged(rows, "patch") == [key]
    rows.succeed("DELETE", path)
    assert (tagged(rows, "patch"), tagged(rows, "put", at=first)) == ([], [key])


def test_an_insert_and_its_expiry(rows):
    made = rows.succeed("POST", "/v1/kv/r/?ttl_seconds=1", {"tags": [7, "7", 7.0]})
    assert tagged(rows, 7, at=made["version"]) == [made["key"]]
    until(lambda: rows.send("GET", f"/v1/kv/{made['key']}").status == 404, "the expiry")
    assert tagged(rows, 7) == []


@pytest.mark.parametrize(("count", "padding"), [(1, 0), (1, 1_200_000), (1_100, 0)])
@pytest.mark.parametrize("last", ["r/b", "r/z"])
@pytest.mark.parametrize("way", ["batch", "txn", "commit", "txns"])
def test_writes_of_several_keys(rows, way, last, count, padding):
    tag = os.urandom(4).hex() + "x"
    keys = [f"r/a{number:04}" for number in range(count)] + [last]
    body = {"then" if way == "txn" else "ops": [put(key, tag, more="x" * padding) for key in keys]}
    if way == "commit":
        body["read_version"] = rows.get("/v1/version")["version"]
    answer = rows.succeed("POST", f"/v1/{way}", body)
    if way == "txns":
        assert tagged(rows, tag) == []
        rows.succeed("POST", f"/v1/txns/{answer['txn_id']}/commit")
    assert tagged(rows, tag) == keys


def test_each_patch_of_a_hot_key(rows):
    def patch(number):
        body = json.dumps({"tags": [f"hot{number}"]})
        return rows.send("PATCH", "/v1/kv/r/a", body, MERGE).headers["ETag"].strip('"')

    write(rows, put("r/a"))
    with ThreadPoolExecutor(16) as pool:
        versions = list(pool.map(patch, range(32)))
    for number, version in enumerate(versions):
        assert tagged(rows, f"hot{number}", at=version) == ["r/a"]


def test_a_batch_with_many_entries_keeps_its_order(rows):
    keys = [f"r/a{number:03}" for number in range(400)]
    ops = [put(key, tag, *range(2000, 2060)) for tag in ("early", "late") for key in keys]
    rows.succeed("POST", "/v1/batch", {"ops": ops})
    assert (tagged(rows, "early"), tagged(rows, "late")) == ([], keys)


def test_an_import(divided, rows, tmp_path):
    file = tmp_path / "rows.ndjson"
    file.write_text('{"id":"a","tags":["import"]}\n{"id":"z","tags":["import"]}\n')
    divided.command("kv", "import", str(file), "--prefix", "r/", "--key-column", "id", "--replace")
    assert tagged(rows, "import") == ["r/a", "r/z"]


def test_odd_rows_are_not_hidden(rows):
    write(rows, put("r/a", "odd", *range(300)), put("r/z", "odd", "x" * 2000), put("r/b"))
    assert tagged(rows, "odd") == ["r/a", "r/z"]
    rows.succeed("POST", "/v1/increment", {"key": "r/count"})
    path = "/v1/query?prefix=r/&columns=tags:json&where=tags.contains.odd&index=tags"
    assert rows.send("GET", path).code == "type_mismatch"


def test_only_a_transaction_can_have_too_many_entries(divided, rows):
    # Each entry repeats the key, so these rows have 20 MB of them.
    keys = [f"r/a{number:03}" + "x" * 3500 for number in range(100)]
    ops = [put(key, *range(1000, 1050)) for key in keys]
    for others in ([], [put("r/z", 1000)]):
        refusal = rows.send("POST", "/v1/txn", {"then": ops + others})
        assert (refusal.status, refusal.code) == (413, "request_too_large")
    assert tagged(rows, 1000) == []
    rows.succeed("POST", "/v1/batch", {"ops": ops})
    version, backup = rows.get("/v1/version")["version"], rows.send("GET", "/v1/backup").text
    for bring_back in (
        lambda: divided.command("kv", "undo", "--prefix", "r/", "--to", version),
        lambda: rows.succeed("PUT", "/v1/restore?replace=true", backup),
    ):
        rows.succeed("POST", "/v1/delete-range", {"prefix": "r/"})
        assert tagged(rows, 1000) == []
        bring_back()
        assert tagged(rows, 1000) == keys


def test_entries_count_for_the_whole_prefix_only(new_cluster):
    [node] = cluster = new_cluster(1)
    cluster.split("r/a/5", "kv")
    declare(node, TAGS, "tags")
    write(node, *(put(f"r/b/{number}", *range(200)) for number in range(10)))
    body = {"space": "kv", "ranges": [{"prefix": each} for each in ("r/a/", "r/b/", "r/")]}
    anchor, tenant, whole = node.succeed("POST", "/v1/sizes", body)["sizes"]
    assert anchor["bytes"] == 0 and whole["bytes"] > 5 * tenant["bytes"] > 0


@pytest.mark.long
def test_the_entries_of_deleted_and_expired_rows_leave_a_quota(start):
    node = start()
    node.succeed("PATCH", "/v1/settings", {"history_seconds": 60})
    declare(node, TAGS, "tags")
    for number in range(40):
        tags = [os.urandom(100).hex() for _ in range(100)]
        node.succeed("PUT", f"/v1/kv/r/{number % 2}/{number}?ttl_seconds=5", {"tags": tags})
    node.succeed("POST", "/v1/delete-range", {"prefix": "r/0/"})
    node.succeed("PUT", "/v1/quotas/shop", {"space": "kv", "prefix": "r/", "bytes": 100_000})
    until(lambda: "quota_cleared" in node.log.read_text(), "the space returns", patience(300), 0.5)
