"""A handover that takes several turns keeps its locks and waiters, also beside 0.5.0."""

import os

import pytest
from harness import PROGRAM, Cluster, send
from open_txns import Txn, background, lock, ok, put

EARLIER = os.environ.get("MARTLET_LEVEL_11_PROGRAM")
pytestmark = pytest.mark.skipif(not EARLIER, reason="MARTLET_LEVEL_11_PROGRAM names no program")

#: Each of them is more than a leader writes or loads in one turn.
LOCKS = 3_000
WAITERS = 1_500


def test_both_programs_load_the_handover_of_the_other(tmp_path):
    with Cluster(folder=tmp_path) as cluster:
        cluster.program = EARLIER
        cluster.create(1)
        cluster.configure(balance=False)
        cluster.program = PROGRAM
        cluster.add(2)
        cluster.wait_until_settled(copies=3)
        earlier, later, gateway = cluster.serving()
        cluster.split("a", "kv")
        region = cluster.region_of("k", "kv")["region_id"]
        cluster.transfer_leader(region, earlier.id)

        holder, other = (
            Txn(cluster, *(lock(f"k{key:04}/{txn}") for key in range(LOCKS)), node=gateway)
            for txn in range(2)
        )
        writes = {"ops": [put("k0000/0", number) for number in range(WAITERS)]}
        batch = background(
            send, gateway.url, "POST", "/v1/batch", writes, {"Request-Timeout": "600"}
        )
        holder.await_listed(waiter_count=WAITERS)
        for leader in later, earlier:
            cluster.transfer_leader(region, leader.id)
            holder.await_listed(key_count=LOCKS, waiter_count=WAITERS)
            other.await_listed(key_count=LOCKS)

        ok(holder.commit())
        ok(other.commit())
        assert ok(batch.result()).json()["failed"] == 0
        assert gateway.send("GET", "/v1/kv/k0000/0").body == b"%d" % (WAITERS - 1)
