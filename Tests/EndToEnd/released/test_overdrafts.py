"""A batch beyond its token's limits works between this program and 0.5.0, which never pauses it."""

import os

import pytest
from admin import Admin, await_status, right, send
from harness import MIB, PROGRAM, Cluster

EARLIER = os.environ.get("MARTLET_LEVEL_11_PROGRAM")
pytestmark = pytest.mark.skipif(not EARLIER, reason="MARTLET_LEVEL_11_PROGRAM names no program")


@pytest.mark.parametrize("is_leader_earlier", [True, False])
def test_the_other_program_leads(tmp_path, is_leader_earlier):
    with Cluster(folder=tmp_path) as cluster:
        cluster.program = EARLIER if is_leader_earlier else PROGRAM
        cluster.create(1)
        cluster.configure(balance=False)
        cluster.program = PROGRAM if is_leader_earlier else EARLIER
        (gateway,) = cluster.add(1)
        admin = Admin(cluster[0])
        admin.send("PUT /v1/kv/large", bytes(4 * MIB))
        secret = admin.create("slow", right("kv", ""), bytes_per_second=1000, work_per_second=100)
        await_status(gateway, secret, "GET /v1/token", 200)
        ops = [{"op": "touch", "key": "large", "ttl_seconds": 600}] * 20
        assert send(gateway, secret, "POST /v1/batch", {"ops": ops}).json()["failed"] == 0
        await_status(gateway, secret, "GET /v1/kv/large", 429)
