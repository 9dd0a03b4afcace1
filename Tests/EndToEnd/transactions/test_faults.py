"""Transactions while regions change and nodes fail."""

import contextlib
import http.client
import itertools
import random
import threading

import pytest
from harness import until, verdict, voters
from open_txns import (
    BORDERS,
    IDLE_SECONDS,
    Txn,
    background,
    change_leader,
    holders,
    lock,
    ok,
    problem,
    put,
    store,
    stored,
)


@pytest.fixture
def cluster(new_cluster):
    cluster = new_cluster(3)
    cluster.divide([], BORDERS)
    return cluster


def merge(cluster, key):
    def has_merged():
        cluster.serving()[0].send("POST", "/v1/regions/merge", {"key": key, "space": "kv"})
        return cluster.region_of(key, "kv").get("start") != key

    cluster.until(has_merged, f"a merge at {key}")


def changes_of(cluster):
    """Each of them gives k another leader or another region."""
    return [
        lambda: change_leader(cluster, "k"),
        lambda: cluster.split("j", "kv"),
        lambda: merge(cluster, "j"),
    ]


def test_locks_outlast_a_transfer_a_split_and_a_merge(cluster):
    """tikv#7980 and tikv#19487"""
    txn = Txn(cluster, lock("i"), put("k"))
    for change in changes_of(cluster):
        change()
        txn.await_listed(key_count=2)
    ok(txn.commit())
    assert ok(Txn(cluster).batch(lock("i"), lock("k"), wait=0)).json()["failed"] == 0


def test_planned_changes_keep_the_holder_and_the_order_of_its_waiters(cluster):
    """cockroach#88995 and yugabyte-db#14210"""
    leaving, *staying = cluster

    def increment(node):
        return node.send("POST", "/v1/increment?timeout_ms=300000", {"key": "k"}).json()["value"]

    def increment_with_a_lock(node):
        begin = {"ops": [lock("k")], "ttl_seconds": IDLE_SECONDS}
        begun = ok(node.send("POST", "/v1/txns?wait_seconds=200", begin)).json()
        value = str(int(begun["results"][0]["entry"]["value"]) + 1)
        ok(node.send("POST", f"/v1/txns/{begun['txn_id']}/commit", {"ops": [put("k", value)]}))
        return value

    def stop_the_leader():
        cluster.transfer_leader(cluster.region_of("k", "kv")["region_id"], leaving.id)
        leaving.stop()

    holder = Txn(cluster, put("k", 0), node=staying[0])
    kinds = [increment_with_a_lock, increment, increment, increment_with_a_lock] * 3
    waiters = [holder.blocks(kind, random.choice(staying)) for kind in kinds]
    for change in [*changes_of(cluster), lambda: cluster.split("l", "kv"), stop_the_leader]:
        change()
        holder.await_listed(key_count=1, waiter_count=len(kinds))
    ok(holder.commit())
    assert [int(waiter.result()) for waiter in waiters] == list(range(1, len(kinds) + 1))
    until(lambda: not holders(cluster), "no lock is left")


def test_a_stopping_node_answers_the_requests_that_wait_for_locks(cluster):
    holder, other = Txn(cluster, lock("k"), node=cluster[0]), Txn(cluster, node=cluster[1])
    requests = [
        ("PUT", "/v1/kv/k?timeout_ms=300000", "1"),
        ("PUT", f"/v1/kv/k?txn={other.id}&wait_seconds=200", "1"),
        ("POST", "/v1/txn?timeout_ms=300000", {"then": [put("a"), put("k")]}),
    ]
    waiters = [holder.blocks(cluster[2].send, *request) for request in requests]
    cluster[2].stop()
    assert [waiter.result().code for waiter in waiters] == ["not_ready"] * 3
    ok(holder.commit())
    ok(other.commit())
    assert not stored(cluster)


@pytest.mark.long
def test_a_lock_follows_the_move_of_its_leader(new_cluster):
    cluster = new_cluster(4, replicas=3)
    cluster.configure(balance=False)
    cluster.divide([], BORDERS)
    txn, region = Txn(cluster, lock("k"), put("k")), cluster.region_of("k", "kv")
    (spare,) = {node.id for node in cluster} - voters(region)
    cluster.move("k", region["leader_store_id"], spare, "kv")
    txn.await_listed(key_count=1)
    ok(txn.commit())


@pytest.mark.long
def test_outcomes_outlive_their_coordinator(cluster):
    node = cluster[2]
    done = [Txn(cluster, *map(put, keys), node=node) for keys in ("a", "bz")]
    ends = [ok(txn.commit()).json() for txn in done]
    lost = Txn(cluster, put("k"), node=node)
    store(cluster, a=2)
    for change in (node.kill, lambda: cluster.start([node])):
        change()
        assert [cluster.succeed("POST", f"/v1/txns/{txn.id}/commit") for txn in done] == ends
        assert cluster.succeed("GET", f"/v1/txns/{lost.id}")["state"] == "not_committed"
        problem(lost.commit(), 410, "txn_expired")
        problem(done[0].commit({"ops": [put("other")]}), 409, "txn_ended")
        store(cluster, k=2)
    assert stored(cluster) == {"a": "2", "b": "1", "k": "2", "z": "1"}


@pytest.mark.long
def test_a_stopping_node_lets_transactions_commit_and_rolls_the_rest_back(cluster):
    node = cluster[2]
    quick, slow = (Txn(cluster, put(key), node=node) for key in "az")
    stop = background(node.stop)
    until(lambda: not node.is_ready(), "the node is stopping")
    ok(quick.commit())
    stop.result()
    problem(slow.commit(), 410, "txn_expired")
    problem(Txn(cluster).lock("z"), 404, "key_not_found")


@pytest.mark.long
def test_a_frozen_coordinator_loses_its_locks_and_its_commit(cluster):
    store(cluster, k=1)
    txn = Txn(cluster, lock("k"), put("k", 2), node=cluster[2])
    with cluster[2].frozen():
        cluster[0].succeed("PUT", "/v1/kv/k", "3", {"Idempotency-Key": "k"})
    assert txn.commit().code in ("txn_conflict", "txn_expired")
    assert stored(cluster) == {"k": "3"}


class Aborted(Exception):
    """A request has failed in a way that faults and contention explain."""


class Bank:
    """The balances must follow from the transfers whose commits were acknowledged."""

    ACCOUNTS = "abiklqz"

    def __init__(self, cluster):
        self.cluster, self.transfers, self.stop = cluster, [], threading.Event()
        store(cluster, **dict.fromkeys(self.ACCOUNTS, 0))

    def post(self, path, body=None):
        try:
            response = random.choice(self.cluster.serving()).send("POST", path, body)
        except (OSError, http.client.HTTPException):
            raise Aborted(None) from None
        if response.status in (409, 410, 429, 503, 504):
            raise Aborted(response.status)
        return ok(response).json()

    def end(self, txn_id, how):
        def attempt():
            try:
                return self.post(f"/v1/txns/{txn_id}/{how}")["state"]
            except Aborted as error:
                return error.args[0] in (409, 410) and "not_committed"

        return until(attempt, f"the outcome of a {how}")

    @verdict()
    def transfer(self):
        amount, keys = random.randint(1, 1000), random.sample(self.ACCOUNTS, 2)
        deltas = {keys[0]: -amount, keys[1]: amount}
        txn_id = self.post("/v1/txns", {"key": keys[0]})["txn_id"]

        def step(op):
            return self.post(f"/v1/batch?txn={txn_id}", {"ops": [op]})["results"][0]

        try:
            if random.random() < 0.1:
                assert sum(int(each["value"]) for each in step({"op": "scan"})["entries"]) == 0
            for key, delta in deltas.items():
                entry = step(lock(key) | {"lock": random.random() < 0.8})["entry"]
                step(put(key, int(entry["value"]) + delta))
        except Aborted:
            self.end(txn_id, "rollback")
            return
        if self.end(txn_id, "commit") == "committed":
            self.transfers.append(deltas)

    def work(self):
        while not self.stop.is_set():
            with contextlib.suppress(Aborted):
                self.transfer()

    def await_progress(self):
        goal = len(self.transfers) + 20
        self.cluster.until(lambda: len(self.transfers) >= goal, "further transfers")


@pytest.mark.parametrize("rounds", [1, pytest.param(12, marks=pytest.mark.long)])
def test_the_bank(cluster, rounds):
    bank, victims = Bank(cluster), itertools.cycle(cluster)
    faults = [
        *changes_of(cluster),
        lambda: next(victims).kill(),
        lambda: cluster.start([node for node in cluster if not node.process]),
    ]
    clients = [background(bank.work) for _ in range(6)]
    try:
        for fault in faults * rounds:
            fault()
            bank.await_progress()
    finally:
        bank.stop.set()
        for client in clients:
            client.result()
    expected = {key: str(sum(each.get(key, 0) for each in bank.transfers)) for key in Bank.ACCOUNTS}
    assert stored(cluster) == expected
    until(lambda: not holders(cluster), "no lock is left")
