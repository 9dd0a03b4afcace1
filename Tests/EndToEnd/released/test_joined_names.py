"""Stores of 0.4.0 finish and resolve a commit whose primary locks both its name and keys."""

import http.client
import os
from concurrent.futures import ThreadPoolExecutor

import pytest
from harness import PROGRAM, Cluster

EARLIER = os.environ.get("MARTLET_LEVEL_10_PROGRAM")
pytestmark = pytest.mark.skipif(not EARLIER, reason="MARTLET_LEVEL_10_PROGRAM names no program")

PATIENT = {"Request-Timeout": "60"}
COUNTS = [{"op": "increment", "key": key, "delta": delta} for key, delta in (("n", 1), ("a", 2))]
NAMED = ("POST", "/v1/txn", {"then": COUNTS}, {"Idempotency-Key": "once", **PATIENT})


def lead(cluster, key, node):
    cluster.transfer_leader(cluster.region_of(key, "kv")["region_id"], node.id)


@pytest.fixture
def cluster(tmp_path):
    """Only the last node is new. It leads the primary `n`, and the first the secondary `a`."""
    with Cluster(replicas=3, folder=tmp_path) as cluster:
        cluster.program = EARLIER
        cluster.create(2, "--enable-failpoints")
        cluster.program = PROGRAM
        (new,) = cluster.add(1)
        cluster.wait_until_settled()
        cluster.configure(balance=False, async_outcomes=True)
        for border in "mx":
            cluster.split(border, "kv")

        def commits_async():
            body = {"then": [{"op": "delete", "key": key} for key in "bo"]}
            new.succeed("POST", "/v1/txn", body, {"Idempotency-Key": os.urandom(8).hex()})
            return new.metric("martlet_txn_async_commits_total")

        cluster.until(commits_async, "async commits of named requests")
        await_finishes(cluster)
        cluster.transfer_leader("1", new.id)
        lead(cluster, "n", new)
        lead(cluster, "a", cluster[0])
        yield cluster


def await_finishes(cluster):
    cluster.until(lambda: not cluster.succeed("GET", "/v1/locks")["locks"], "the end of all locks")


def await_lock(cluster, node, key):
    """Returns the number of the part that has locked the key."""
    path = f"/v1/debug/versions?key={key}"
    return cluster.until(lambda: node.get(path)["locks"], f"the lock of {key}")[0]["part"]


def named(_):
    return NAMED


def open_commit(node):
    txn = node.succeed("POST", "/v1/txns", {"key": "n"})["txn_id"]
    for key, value in (("n", "1"), ("a", "2")):
        node.succeed("PUT", f"/v1/kv/{key}?txn={txn}", value)
    return "POST", f"/v1/txns/{txn}/commit", None, PATIENT


def check_repetition(node, request):
    """Returns the recorded outcome, which must have the version of both keys."""
    outcome = node.succeed(*request)
    entries = node.succeed("GET", "/v1/scan")["entries"]
    found = [(each["key"], each["value"], each["version"]) for each in entries]
    assert found == [("a", "2", outcome["version"]), ("n", "1", outcome["version"])]
    return outcome


@pytest.mark.parametrize("prepare", [named, open_commit])
def test_they_resolve_it_without_its_coordinator(cluster, prepare):
    secondary, other, new = cluster
    request = prepare(new)
    failpoint = "/v1/debug/failpoints/forward.reply"
    secondary.succeed("PUT", failpoint, {"actions": "return(lost)"})
    with ThreadPoolExecutor() as pool:
        response = pool.submit(new.send, *request)
        assert (await_lock(cluster, new, "n"), await_lock(cluster, secondary, "a")) == (0, 1)
        new.kill()
        with pytest.raises((OSError, http.client.HTTPException)):
            response.result()
    secondary.send("DELETE", failpoint)
    await_finishes(cluster)
    assert other.send("GET", "/v1/kv/n").text == "1"
    outcome = check_repetition(other, request)
    if prepare is named:
        assert [int(each["value"]) for each in outcome["results"]] == [1, 2]


@pytest.mark.parametrize("prepare", [named, open_commit])
def test_they_finish_it_for_its_coordinator(cluster, prepare):
    secondary, other, new = cluster
    request = prepare(new)
    restarts = new.metric("martlet_txn_restarts_total")
    failpoint = "/v1/debug/failpoints/data.write"
    secondary.succeed("PUT", failpoint, {"actions": "pause"})
    with ThreadPoolExecutor() as pool:
        response = pool.submit(new.send, *request)
        try:
            assert await_lock(cluster, new, "n") == 0
            lead(cluster, "n", other)
            assert not response.done()
        finally:
            secondary.send("DELETE", failpoint)
    await_finishes(cluster)
    assert check_repetition(other, request) == response.result().json()
    assert new.metric("martlet_txn_restarts_total") == restarts


def test_an_earlier_leader_gets_the_name_alone(cluster):
    secondary, other, new = cluster
    lead(cluster, "n", other)
    failpoint = "/v1/debug/failpoints/data.write"
    secondary.succeed("PUT", failpoint, {"actions": "pause"})
    with ThreadPoolExecutor() as pool:
        response = pool.submit(new.send, *NAMED)
        try:
            assert await_lock(cluster, other, "n") == 2
        finally:
            secondary.send("DELETE", failpoint)
    assert check_repetition(other, NAMED) == response.result().json()
