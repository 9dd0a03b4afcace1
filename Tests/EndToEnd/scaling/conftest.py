"""The fixtures. The logs of a failed test stay in its temporary folder."""

import shutil

import pytest
from loads import Ballast, Load
from stores import Cluster


@pytest.fixture
def cluster(tmp_path):
    print(f"The logs of the nodes are in {tmp_path}.")
    cluster = Cluster(tmp_path)
    try:
        yield cluster
    finally:
        cluster.close()
    for node in cluster.nodes:
        shutil.rmtree(node.data, ignore_errors=True)


@pytest.fixture
def start_load(cluster):
    """A function that fills the cluster and starts the clients. The test ends with their check."""
    loads = []

    def start(regions=18, value_bytes=4096, has_regions=True, has_versions=True):
        load = Load(cluster, Ballast(regions, value_bytes), has_versions)
        loads.append(load)
        if has_regions:
            load.divide()
        load.prepare()
        load.start()
        return load

    yield start
    for load in loads:
        load.stop()
