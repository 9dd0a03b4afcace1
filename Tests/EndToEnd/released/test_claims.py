"""Batches, undos and restores under a unique index, beside the program of 0.5.0."""

import os
from pathlib import Path

import pytest
from backups import backup, restore
from declared import UNIQUE, add_users, declare, holders
from harness import PROGRAM, Cluster

EARLIER = os.environ.get("MARTLET_LEVEL_11_PROGRAM")
pytestmark = pytest.mark.skipif(not EARLIER, reason="MARTLET_LEVEL_11_PROGRAM names no program")


@pytest.mark.parametrize("is_leader_earlier", [True, False])
def test_the_other_program_leads(tmp_path: Path, is_leader_earlier: bool) -> None:
    with Cluster(folder=tmp_path) as cluster:
        cluster.program = EARLIER if is_leader_earlier else PROGRAM
        cluster.create(1)
        cluster.configure(balance=False)
        cluster.split("users/m", "kv")
        cluster.program = PROGRAM if is_leader_earlier else EARLIER
        (gateway,) = cluster.add(1)
        declare(gateway, UNIQUE)
        rows = zip("azbyc", ("ada", "zoe", "zoe", "eve", "eve"), strict=True)
        ops = [{"op": "put", "key": f"users/{k}", "value_json": {"email": v}} for k, v in rows]
        results = gateway.succeed("POST", "/v1/batch", {"ops": ops})["results"]
        assert [each["ok"] for each in results] == [True, True, False, True, False]

        data, version = backup(gateway), gateway.get("/v1/version")["version"]
        add_users(gateway, a="new", z="ada")
        undo = {"prefix": "users/", "version": version}
        assert gateway.send("POST", "/v1/undo", undo).code == "unique_violation"
        assert restore(gateway, data, replace="true").code == "restore_conflict"
        assert holders(gateway, "ada") == ["users/z"]

        old = cluster[0] if is_leader_earlier else gateway
        old.stop()
        old.program = PROGRAM
        cluster.start([old])
        cluster.wait_until_settled(copies=2)
        assert restore(gateway, data, replace="true").status == 200
        assert holders(gateway, "ada") == ["users/a"]
