"""The features that 0.5.0 has too reach every store, whichever program asks for them."""

import os

import pytest
from declared import UNIQUE, declare
from harness import PROGRAM, Cluster

EARLIER = os.environ.get("MARTLET_LEVEL_11_PROGRAM")
pytestmark = pytest.mark.skipif(not EARLIER, reason="MARTLET_LEVEL_11_PROGRAM names no program")


def has(node, feature):
    return feature in (node.data / "IDENTITY").read_text().split()


@pytest.mark.parametrize("is_leader_earlier", [True, False])
def test_the_other_program_raises_its_format(tmp_path, is_leader_earlier):
    leading, following = (EARLIER, PROGRAM) if is_leader_earlier else (PROGRAM, EARLIER)
    with Cluster(folder=tmp_path) as cluster:
        cluster.program = leading
        cluster.create(1)
        cluster.configure(balance=False)
        cluster.program = following
        cluster.add(2)
        cluster.wait_until_settled(copies=3)
        leader = cluster[0]
        cluster.transfer_leader("1", leader.id)
        assert not any(has(node, name) for node in cluster for name in ("outcomes", "indexes"))

        cluster.split("users/m", "kv")
        cluster.until(lambda: all(has(node, "outcomes") for node in cluster), "outcomes")
        assert declare(leader, UNIQUE)["state"] == "ready"
        assert all(has(node, "indexes") for node in cluster)
        (joined,) = cluster.add(1)
        cluster.until(lambda: has(joined, "indexes"), "the feature from a greeting")
        for node in cluster:
            assert not node.metric("martlet_peer_refused_total", "malformed", is_optional=True)
