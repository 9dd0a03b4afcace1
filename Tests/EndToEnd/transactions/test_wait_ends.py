"""wait_seconds beside a commit that needs a silent store, and writes that have met a lock."""

import contextlib

import pytest
from harness import SMALL, Cluster
from open_txns import BORDERS, Txn, background, lock, ok, problem, put, store, stored

TIMEOUT = "timeout_ms=300000"
WORK = [put("a", "done"), put("k", "done")]


@pytest.fixture(scope="module")
def shared_cluster(tmp_path_factory):
    options = [*SMALL, "--enable-failpoints"]
    with Cluster(3, options=options, folder=tmp_path_factory.mktemp("cluster")) as cluster:
        cluster.divide([], BORDERS)
        cluster.configure(balance=False)

        def commits_async():
            ok(Txn(cluster, *WORK, node=cluster[0]).commit())
            return cluster[0].metric("martlet_txn_async_commits_total") > 0

        cluster.until(commits_async, "async commits of open transactions")
        yield cluster


@pytest.fixture
def node(cluster):
    """It leads all regions but that of k."""
    silent = cluster.region_of("k", "kv")["region_id"]
    for region in cluster.regions():
        cluster.transfer_leader(region["region_id"], cluster[int(region["region_id"] == silent)].id)
    return cluster[0]


@contextlib.contextmanager
def stalled_commit(cluster, path="/v1/txn", member="then"):
    """Meanwhile the commit has prewritten a, and the leader of k does not answer."""
    node, failpoint = cluster[0], "/v1/debug/failpoints/forward.arrived"
    cluster[1].succeed("PUT", failpoint, {"actions": "return(lost)"})
    try:
        commit = background(node.send, "POST", f"{path}?{TIMEOUT}", {member: WORK})
        cluster.until(lambda: node.get("/v1/debug/versions?key=a")["pending_write"], "a prewrite")
        yield
        assert not commit.done(), commit.result()
    finally:
        cluster[1].succeed("DELETE", failpoint)
        # The coordinator sends its prewrite again when it loses the connection.
        cluster[1].stop()
        cluster.start([cluster[1]])
    ok(commit.result())


def taken(response):
    return [result["ok"] for result in ok(response).json()["results"]]


@pytest.mark.parametrize("is_open", [True, False])
def test_no_route_waits_for_a_stalled_commit(cluster, node, is_open):
    """cockroach#52522, tidb#69720 and percona-xtradb-cluster#2243"""
    commit = (f"/v1/txns/{Txn(cluster, lock('a'), node=node).id}/commit", "ops") if is_open else ()
    txn = Txn(cluster, node=node, key="b")
    with stalled_commit(cluster, *commit):
        assert taken(txn.batch(lock("a"), lock("b"), wait=0)) == [False, True]
        for response in (
            txn.lock("a", wait=0),
            txn.put("a", wait=0),
            txn.step("DELETE", "/v1/kv/a", wait_seconds=0),
            txn.commit({"ops": [put("a")]}, wait_seconds=0),
            txn.commit({"ops": [put("a"), put("z")]}, wait_seconds=0),
            txn.lock("a", wait=1),
        ):
            assert problem(response, 409, "lock_timeout")["key"] == "a"
        begin = {"ops": [lock("a"), lock("b"), lock("c")], "ttl_seconds": 600}
        assert taken(node.send("POST", "/v1/txns?wait_seconds=0", begin)) == [False, False, True]
    assert stored(cluster) == {"a": "done", "k": "done"}
    ok(Txn(cluster).lock("a", wait=0))
    ok(txn.commit())


def test_a_failed_upgrade_keeps_the_weaker_lock(cluster, node):
    txn = Txn(cluster, lock("a", "exists"), node=node)
    with stalled_commit(cluster):
        problem(txn.lock("a", wait=0), 409, "lock_timeout")
    assert txn.listed["mode"] == "exists"


@pytest.mark.parametrize("mode", ["exists", "shared"])
def test_a_batch_does_not_overtake_its_own_delete(cluster, mode):
    store(cluster, a=5, z=5)
    holder = Txn(cluster, lock("a", mode))
    ops = [{"op": op, "key": key} for op in ("increment", "delete", "increment") for key in "az"]
    batch = holder.blocks(cluster[0].send, "POST", f"/v1/batch?{TIMEOUT}", {"ops": ops})
    ok(holder.rollback())
    assert all(taken(batch.result()))
    assert stored(cluster) == {"a": "1", "z": "1"}


def test_writes_that_have_waited_share_log_entries(cluster, node):
    def commit_index():
        return int(node.get("/v1/regions?space=kv&key=a")["regions"][0]["commit_index"])

    count = 32
    holder = Txn(cluster, lock("a"))
    path = f"/v1/increment?{TIMEOUT}"
    writes = [holder.blocks(node.send, "POST", path, {"key": "a"}) for _ in range(count)]
    before = commit_index()
    ok(holder.rollback())
    assert [int(ok(each.result()).json()["value"]) for each in writes] == [*range(1, count + 1)]
    assert commit_index() - before < count // 2
