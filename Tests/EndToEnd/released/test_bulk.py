"""Beside 0.5.0, large commits have two phases, and the options for bulk writes are refused."""

import os
from pathlib import Path

import pytest
from harness import PROGRAM, SMALL, Cluster
from open_txns import Txn, lock, ok, problem, put, stored

EARLIER = os.environ.get("MARTLET_LEVEL_11_PROGRAM")
pytestmark = pytest.mark.skipif(
    not EARLIER, reason="MARTLET_LEVEL_11_PROGRAM names no program"
)


def test_both_programs_lead_bulk_writes(tmp_path: Path) -> None:
    with Cluster(options=SMALL, folder=tmp_path) as cluster:
        cluster.program = EARLIER
        cluster.create(1)
        cluster.configure(balance=False)
        cluster.program = PROGRAM
        cluster.add(2)
        cluster.wait_until_settled(copies=3)
        earlier, later, gateway = cluster.serving()
        region = cluster.region_of("a", "kv")["region_id"]
        for count, leader in enumerate([earlier, later], 1):
            cluster.transfer_leader(region, leader.id)
            commit = {
                "read_version": gateway.get("/v1/version")["version"],
                "ops": [put(f"k{n}") for n in range(2_000)],
            }
            gateway.succeed("POST", "/v1/commit", commit)
            assert gateway.metric("martlet_txn_two_phase_total") == count
            gateway.succeed("POST", "/v1/delete-range", {"all": True})

            holder, txn = (
                Txn(cluster, lock("l2"), node=gateway),
                Txn(cluster, node=gateway),
            )
            results = ok(txn.batch(*(lock(f"l{n}") for n in range(4)), wait=0)).json()[
                "results"
            ]
            assert [result["ok"] for result in results] == [True, True, False, True]
            ok(holder.rollback())
            for path, body in (
                (f"/v1/batch?txn={txn.id}", {"ops": [put("b") | {"lock": False}]}),
                (
                    f"/v1/txns/{txn.id}/commit",
                    {"ops": [put("b")], "check_writes": False},
                ),
            ):
                problem(gateway.send("POST", path, body), 503, "store_outdated")
                assert earlier.send("POST", path, body).status == 400
            ok(txn.commit({"ops": [put("c")]}))
            assert stored(cluster) == {"c": "1"}
