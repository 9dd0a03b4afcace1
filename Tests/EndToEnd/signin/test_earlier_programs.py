"""A program of 0.5.0 reads the keys that a later leader has fetched."""

import os

import pytest
from admin import Admin, await_status, send
from harness import Cluster

EARLIER = os.environ.get("MARTLET_LEVEL_11_PROGRAM")
OWN = "GET /v1/token"


@pytest.mark.long
@pytest.mark.skipif(not EARLIER, reason="MARTLET_LEVEL_11_PROGRAM names no program")
def test_an_earlier_program_reads_ed25519_and_an_empty_set(issuer, tmp_path):
    with Cluster(folder=tmp_path) as cluster:
        cluster.create(1)
        cluster.program = EARLIER
        (earlier,) = cluster.add(1)
        cluster.wait_until_settled(copies=2)
        cluster.command("transfer-leader", cluster[0].id)
        issuer.published[-1]["alg"] = "Ed25519"
        admin = Admin(cluster[0])
        cluster.use_token(admin.secret)
        admin.create("users", jwt=issuer.rule())
        jwt = issuer.sign("u", alg="EdDSA")
        await_status(earlier, jwt, OWN, 200)
        issuer.published = []
        assert send(earlier, issuer.sign("u", headers={"kid": "unknown"}), OWN).status == 401
        await_status(earlier, jwt, OWN, 401)
        for node in cluster:
            assert cluster.run("stores", "--strict", through=node).returncode == 0
