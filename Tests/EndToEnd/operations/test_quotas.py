"""Storage quotas on real nodes: what is refused, what still works, and how space returns."""

import itertools
import os

import pytest
from admin import Admin, right, send
from harness import CORES, patience, until

PATHS = {"kv": "/v1", "raw": "/v1/raw"}


def quotas(node):
    return {each["name"]: each for each in node.get("/v1/quotas")["quotas"]}


def put(node, key, space="kv", value=b"1"):
    return node.send("PUT", f"{PATHS[space]}/kv/{key}", value)


def exceed(node, prefix, space="kv", limit=1):
    """Sets the quota `shop` below the size of the prefix, and waits until it holds."""
    node.succeed("PUT", "/v1/quotas/shop", {"space": space, "prefix": prefix, "bytes": limit})
    until(lambda: put(node, f"{prefix}probe", space).status == 507, "the quota holds")


def puts(*keys):
    return {"then": [{"op": "put", "key": key, "value": "1"} for key in keys]}


@pytest.mark.parametrize("space", PATHS)
def test_above_a_quota_a_tenant_reads_and_deletes(start, space):
    node, base = start(), PATHS[space]
    for key in ("s/a", "s/b", "s/c"):
        assert put(node, key, space).status == 200
    exceed(node, "s/", space)
    refused = put(node, "s/new", space).json()
    assert (refused["code"], refused["retry"]) == ("quota_exceeded", "no")
    assert "The quota shop" in refused["detail"]
    assert node.metric("martlet_quota_used_ratio", 'quota="shop"') > 1
    assert node.send("POST", f"{base}/increment", {"key": "s/a"}).status == 507
    assert node.send("POST", f"{base}/touch", {"key": "s/a", "ttl_seconds": 9}).status == 507
    assert node.send("GET", f"{base}/kv/s/a").text == "1"
    node.succeed("DELETE", f"{base}/kv/s/a")
    node.succeed("POST", f"{base}/delete-range", {"prefix": "s/b"})
    assert [put(node, key, space).status for key in ("s", "s0")] == [200, 200]
    assert put(node, "s/a", "raw" if space == "kv" else "kv").status == 200

    backup = node.send("GET", "/v1/backup").text
    assert node.send("PUT", "/v1/restore?replace=true", backup).code == "quota_exceeded"
    node.kill()
    node.start()
    assert quotas(node)["shop"]["exceeded"]
    assert put(node, "s/new", space).status == 507
    node.succeed("PUT", "/v1/quotas/shop", {"space": space, "prefix": "s/", "bytes": 10**6})
    assert put(node, "s/new", space).status == 200


def test_rows_in_memory_do_not_keep_a_quota_exceeded(start):
    node = start()
    for number in range(20):
        assert put(node, f"s/{number}", value=b"a repeated text " * 10_000).status == 200
    node.succeed("PUT", "/v1/quotas/shop", {"space": "kv", "prefix": "s/", "bytes": 10**6})
    until(lambda: "quota_cleared" in node.log.read_text(), "the rows are compressed")
    until(lambda: put(node, "s/new").status == 200, "the tenant writes again")


def test_a_region_that_replays_its_log_clears_no_quota(new_cluster):
    [node] = cluster = new_cluster(1, options=(*CORES, "--cache-size", "1GiB"))
    for border in ("s/m", "u"):
        cluster.split(border, "kv")
    # They fit into a memtable, and take much longer to replay than the log of region 1.
    for number in range(60):
        node.succeed("PUT", f"/v1/kv/s/file/{number}", os.urandom(200_000))
    exceed(node, "s/", limit=6_000_000)
    for prefix in ("s/f", "s/fi", "s/fil"):
        node.kill()
        node.start()
        node.succeed("PUT", "/v1/quotas/new", {"space": "kv", "prefix": prefix, "bytes": 10**9})
        until(lambda: quotas(node)["new"]["used_bytes"], "a survey after the replay")
        assert "quota_cleared" not in node.log.read_text()
        assert put(node, "s/new").status == 507


def test_the_records_of_sql_have_a_bounded_reserve(start):
    node, value = start(), bytes(3 << 20)
    node.succeed("POST", "/v1/txn", puts("s/a"))
    exceed(node, "s/")
    assert put(node, "s/t/.tables/t").status == 507
    assert node.send("POST", "/v1/txn", puts("s/.tables/t", "s/t/1")).status == 507
    assert [put(node, "s/.tables/t", value=value).status for _ in range(3)] == [200, 200, 507]
    # A new list of the exceeded quotas does not refill it.
    exceed(node, "s/", limit=2)
    assert put(node, "s/.tables/t", value=value).status == 507
    node.succeed("DELETE", "/v1/quotas/shop")
    exceed(node, "s/")
    assert put(node, "s/.tables/t", value=value).status == 200


def test_transactions_across_nodes_and_regions(cluster):
    cluster.divide([], ["m"])
    first, once = cluster[0], {"Idempotency-Key": "once"}
    done = first.succeed("POST", "/v1/txn", puts("a", "s/a"), once)
    many = [f"s/many/{number}" for number in range(1000)]
    version = first.succeed("POST", "/v1/txn", puts(*many))["version"]
    exceed(first, "s/")
    for node in cluster.nodes:
        assert node.succeed("POST", "/v1/txn", puts("a", "s/a"), once) == done
        assert node.send("POST", "/v1/txn", puts("b", "s/b")).code == "quota_exceeded"
    assert first.send("POST", "/v1/txn", puts(*many)).code == "quota_exceeded"
    txn = first.succeed("POST", "/v1/txns", {})["txn_id"]
    assert put(first, f"s/b?txn={txn}").status == 202
    assert first.send("POST", f"/v1/txns/{txn}/commit", {}).code == "quota_exceeded"
    first.succeed("DELETE", "/v1/kv/s/b")
    assert first.send("GET", "/v1/kv/b").status == 404

    move = {"then": [*puts("b")["then"], {"op": "delete", "key": "s/a"}]}
    first.succeed("POST", "/v1/txn", move)
    first.succeed("POST", "/v1/delete-range", {"prefix": "s/"})
    undo = first.send("POST", "/v1/undo", {"prefix": "s/", "version": version})
    assert undo.code == "quota_exceeded"

    assert cluster.command("quota", "list").endswith("\texceeded\tkv:s/\n")
    assert cluster.run("kv", "put", "s/c", "1").returncode == 74
    cluster.command("quota", "set", "cache", "raw:\x1b[2J", "1MiB")
    cluster.command("quota", "remove", "shop")
    assert cluster.run("quota", "remove", "shop").returncode == 1
    assert "\x1b" not in cluster.command("quota", "list")
    until(lambda: put(first, "s/c").status == 200, "the removal holds")


@pytest.mark.parametrize(
    "change",
    [{"space": None}, {"prefix": None}, {"prefix": "x" * 1025}, {"bytes": 0}, {"bytes": None}],
)
def test_a_wrong_quota_names_its_field(node, change):
    body = {"space": "kv", "prefix": "", "bytes": 1} | change
    [error] = node.send("PUT", "/v1/quotas/shop", body).json()["errors"]
    assert error["pointer"] == "/" + next(iter(change))


@pytest.mark.long
@pytest.mark.parametrize("space", PATHS)
def test_a_restore_that_exceeds_a_quota_finishes_after_its_removal(start, space):
    source, node = start(), start()
    for number in range(12):
        assert put(source, f"s/{number}", space, b"x" * 1_000_000).status == 200
    backup = source.send("GET", "/v1/backup").body
    node.succeed("PUT", "/v1/quotas/shop", {"space": space, "prefix": "s/", "bytes": 1})

    def pieces():
        yield backup[:-1_500_000]
        until(lambda: quotas(node)["shop"]["exceeded"], "the first blocks exceed the quota")
        yield backup[-1_500_000:]

    with node.connect() as client:
        client.connection.request("PUT", "/v1/restore", pieces())
        assert b"quota_exceeded" in client.connection.getresponse().read()
    node.succeed("DELETE", "/v1/quotas/shop")
    assert node.send("PUT", "/v1/restore", backup).status == 200
    assert node.get(f"{PATHS[space]}/count")["count"] == 12


@pytest.mark.long
def test_the_number_of_quotas_is_limited(start):
    node, body = start(), {"space": "kv", "prefix": "x" * 1024, "bytes": 1}
    for number in range(200):
        node.succeed("PUT", f"/v1/quotas/{number}", body)
    assert "at most 200" in node.send("PUT", "/v1/quotas/more", body).json()["detail"]
    node.succeed("PUT", "/v1/quotas/7", body)


@pytest.mark.long
def test_a_missing_store_clears_no_quota(new_cluster):
    cluster = new_cluster(2, replicas=1)
    cluster.configure(balance=False)
    cluster.wait_until_settled(copies=1)
    leader = cluster.leader()
    [other] = [node for node in cluster.nodes if node is not leader]
    cluster.split("s/m", "kv")
    for key, source, target in [("s/a", other, leader), ("s/z", leader, other)]:
        if cluster.region_of(key, "kv")["leader_store_id"] != str(target.id):
            cluster.move(key, source.id, target.id, "kv")
    leader.succeed("PUT", "/v1/kv/s/z", os.urandom(100_000))
    exceed(leader, "s/", limit=50_000)
    other.kill()
    # The usage of a second quota shows that partial surveys have taken place.
    leader.succeed("PUT", "/v1/kv/a", b"1")
    leader.succeed("PUT", "/v1/quotas/all", {"space": "kv", "prefix": "", "bytes": 10**6})
    until(lambda: quotas(leader)["all"]["used_bytes"], "two partial surveys")
    assert put(leader, "s/a").code == "quota_exceeded"


@pytest.mark.parametrize(
    ("space", "query"),
    [
        ("raw", ""),
        pytest.param("raw", "?ttl_seconds=30", marks=pytest.mark.long),
        pytest.param("kv", "", marks=pytest.mark.long),
    ],
)
def test_space_returns_although_it_is_little_of_its_file(start, space, query):
    node = start()
    node.succeed("PATCH", "/v1/settings", {"history_seconds": 60})
    for number in range(5):
        assert put(node, f"s/{number}{query}", space, os.urandom(100_000)).status == 200
        assert put(node, f"t/{number}", space, os.urandom(1_000_000)).status == 200
    # After a restart before its first cleanup, a node would keep all versions for ten minutes.
    until(lambda: "oldest_version" in node.get("/v1/settings"), "the first cleanup")
    # A stop writes the values to a table.
    node.stop()
    node.start()
    if not query:
        node.succeed("POST", f"{PATHS[space]}/delete-range", {"prefix": "s/"})
    node.succeed("PUT", "/v1/quotas/shop", {"space": space, "prefix": "s/", "bytes": 200_000})
    until(lambda: "quota_cleared" in node.log.read_text(), "the space returns", patience(240), 0.1)
    assert put(node, "s/new", space).status == 200


@pytest.mark.parametrize("keys", [["shop/a"], ["shop/a", "z"]], ids=["one region", "two regions"])
def test_outcomes_are_bounded_for_each_caller_and_fill_no_quota(new_cluster, keys):
    [node] = cluster = new_cluster(1)
    cluster.split("t", "kv")
    node.succeed("PUT", f"/v1/kv/{keys[-1]}", os.urandom(20_000).hex())
    admin = Admin(node)
    visitor = admin.create("visitor", right("kv", "", "r"))
    owner = admin.create("owner", right("kv", ""))
    admin.send("PUT /v1/quotas/shop", {"space": "kv", "prefix": "shop/", "bytes": 200_000})

    def read(secret, name):
        body = {"then": [{"op": "get", "key": key} for key in keys]}
        return send(node, secret, "POST /v1/txn", body, {"Idempotency-Key": str(name)})

    names = itertools.count()
    until(lambda: read(visitor, next(names)).status == 507, "the visitor has used up its share")
    assert "too many outcomes under the quota shop" in read(visitor, "new").json()["detail"]
    assert read(visitor, 0).status == 200

    def quota():
        return admin.send("GET /v1/quotas").json()["quotas"][0]

    seen = set()
    until(lambda: seen.add(quota().get("measured_at")) or len(seen) > 2, "a new measurement")
    assert quota()["used_bytes"] < 100_000
    assert read(owner, "new").status == 200
    assert send(node, owner, "PUT /v1/kv/shop/b", "hat").status == 200
