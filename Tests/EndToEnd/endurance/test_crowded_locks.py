"""The most locks and waiters that a region takes stall no event loop, however they end."""

import contextlib
import json

import pytest
from harness import Client, encode, until
from harness.busy import require_bounded_steps
from open_txns import Txn, holders, lock, ok, put

pytestmark = pytest.mark.long

LOCKS_OF_A_TXN = 10_000
WRITES_OF_A_BATCH = 2_048
#: The bounds of a region, from bounds.md.
WAITERS = 16_384
LARGEST_TXNS = 33
#: Bytes that make the keys of one transaction fill 5 of the 16 MiB of a handover.
LONG_KEY = 500


class Crowd:
    """Three stores. One leads the region of all versioned keys, and another is the gateway."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.leader, self.gateway, self.third = cluster.serving()
        cluster.configure(balance=False)
        cluster.split("a", "kv")
        self.region = cluster.region_of("k", "kv")["region_id"]
        cluster.transfer_leader(self.region, self.leader.id)

    def begin(self, keys):
        return Txn(self.cluster, *map(lock, keys), node=self.gateway)

    def fill(self, txn_count, width=0):
        return [
            self.begin(f"k{txn:02}{key:04}".ljust(width, "x") for key in range(LOCKS_OF_A_TXN))
            for txn in range(txn_count)
        ]

    def change(self, action, **body):
        return self.leader.send("POST", f"/v1/regions/{self.region}/{action}", body)

    def split(self):
        """The keys below the border go to a new region."""
        return self.change("split", space="kv", key="l")

    def transfer(self):
        return self.change("transfer-leader", store_id=self.third.id)

    def merge(self):
        return self.leader.send("POST", "/v1/regions/merge", {"space": "kv", "key": "l"})

    def drain(self):
        return self.leader.send("POST", f"/v1/stores/{self.leader.id}/drain")

    def require_bounded_steps(self):
        require_bounded_steps(*self.cluster.serving())


@pytest.fixture
def crowd(new_cluster):
    return Crowd(new_cluster(3, options=[]))


@pytest.mark.parametrize("key_count", [1, WRITES_OF_A_BATCH])
@pytest.mark.parametrize("event", ["commit", "timeout", "split", "transfer"])
def test_the_most_waiters(event, key_count, crowd):
    keys = [f"k{number % key_count}" for number in range(WRITES_OF_A_BATCH)]
    txn = crowd.begin(set(keys))
    body = encode({"ops": [put(key, number) for number, key in enumerate(keys)]})
    headers = {
        "Content-Type": "application/json",
        "Request-Timeout": "8" if event == "timeout" else "600",
    }
    with contextlib.ExitStack() as closing:
        batches = [
            closing.enter_context(Client(crowd.leader.url)).connection
            for _ in range(WAITERS // WRITES_OF_A_BATCH)
        ]
        for batch in batches:
            batch.request("POST", "/v1/batch", body, headers)
        until(lambda: txn.listed["waiter_count"] >= WAITERS, "all writes wait")
        if event in ("split", "transfer"):
            ok(getattr(crowd, event)())
        if event != "timeout":
            ok(txn.commit())
        failed = sum(json.load(each.getresponse())["failed"] for each in batches)
    assert failed == (WAITERS if event == "timeout" else 0)
    if not failed:
        last = crowd.gateway.send("GET", f"/v1/kv/{keys[-1]}")
        assert last.body == b"%d" % (WRITES_OF_A_BATCH - 1), "a batch keeps its order"
    crowd.require_bounded_steps()


@pytest.mark.parametrize(("txn_count", "width"), [(LARGEST_TXNS, 0), (3, LONG_KEY)])
@pytest.mark.parametrize("event", ["split", "transfer"])
def test_the_largest_handover_keeps_all_locks(event, txn_count, width, crowd):
    txns = crowd.fill(txn_count, width)
    ok(getattr(crowd, event)())
    for txn in txns:
        txn.await_listed(key_count=LOCKS_OF_A_TXN)
        ok(txn.commit())
    crowd.require_bounded_steps()


def test_the_largest_merge_keeps_all_locks(crowd):
    txns = crowd.fill(3)
    ok(crowd.change("split", space="kv", key="k015"))
    merge = {"space": "kv", "key": "k015"}
    until(lambda: crowd.leader.send("POST", "/v1/regions/merge", merge).status == 200, "a merge")
    for txn in txns:
        txn.await_listed(key_count=LOCKS_OF_A_TXN)
        ok(txn.commit())
    crowd.require_bounded_steps()


def test_the_most_locks_are_listed(crowd):
    crowd.fill(LARGEST_TXNS)
    assert len(holders(crowd.cluster)) == LARGEST_TXNS
    ok(crowd.leader.send("POST", "/v1/delete-range", {"prefix": "z"}))
    crowd.require_bounded_steps()


@pytest.mark.parametrize("event", ["split", "transfer", "merge", "drain"])
def test_locks_beyond_a_handover_stop_no_change(event, crowd):
    if event in ("merge", "drain"):
        ok(crowd.split())
        crowd.region = crowd.cluster.region_of("k", "kv")["region_id"]
        crowd.cluster.transfer_leader(crowd.region, crowd.leader.id)
    large, small = crowd.fill(4, LONG_KEY), crowd.begin(["k-small"])
    ok(getattr(crowd, event)())
    small.await_listed(key_count=1)
    ok(small.commit())
    # A merge has room for none of the large ones, and the other changes have room for three.
    codes = [txn.commit().code for txn in large]
    assert set(codes) <= {None, "txn_conflict"} and (event == "merge" or codes.count(None) >= 3)
    crowd.require_bounded_steps()


def test_the_most_locks_end_with_their_gateway(crowd):
    crowd.fill(LARGEST_TXNS)
    crowd.gateway.kill()
    crowd.cluster.until(lambda: not holders(crowd.cluster), "all leases end")
    crowd.require_bounded_steps()


def test_the_most_locks_end_with_their_leadership(crowd):
    crowd.fill(LARGEST_TXNS)
    with crowd.leader.frozen():
        until(lambda: crowd.third.send("PUT", "/v1/kv/z", b"1").status < 300, "another leader")
    until(lambda: crowd.leader.send("GET", "/v1/kv/z").status == 200, "the old leader follows")
    crowd.require_bounded_steps()


def test_a_stopping_leader_hands_over_the_small_transactions(crowd):
    crowd.fill(4, LONG_KEY)
    small = crowd.begin(["small"])
    crowd.leader.stop()
    small.await_listed(key_count=1)
    crowd.require_bounded_steps()
