"""Three nodes with three regions of versioned keys."""

import pytest
from harness import Cluster
from open_txns import BORDERS, holders


@pytest.fixture(scope="session")
def shared_cluster(tmp_path_factory):
    with Cluster(3, folder=tmp_path_factory.mktemp("cluster")) as cluster:
        cluster.divide([], BORDERS)
        cluster.configure(balance=False)
        yield cluster


@pytest.fixture
def cluster(shared_cluster):
    """It has no keys and no locks. Its leaders are spread."""
    shared_cluster.spread_leaders()
    for txn_id in holders(shared_cluster):
        shared_cluster[0].send("POST", f"/v1/txns/{txn_id}/rollback")
    shared_cluster.succeed("POST", "/v1/delete-range", {"all": True})
    yield shared_cluster
    shared_cluster.require_running()
