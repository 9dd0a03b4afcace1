"""The fixtures. The logs of a failed test stay in its temporary folder."""

import contextlib
import shutil

import pytest
from stores import Cluster


@pytest.fixture
def new_cluster(tmp_path):
    """A function that starts a cluster of some nodes."""
    clusters = []

    def start(count=1, *options):
        cluster = Cluster(tmp_path / f"cluster{len(clusters)}")
        cluster.folder.mkdir()
        clusters.append(cluster)
        cluster.create(count, *options)
        return cluster

    print(f"The logs of the nodes are in {tmp_path}.")
    with contextlib.ExitStack() as ends:
        yield start
        for cluster in clusters:
            for node in cluster.nodes:
                ends.callback(shutil.rmtree, node.data, ignore_errors=True)
            ends.callback(cluster.close)


@pytest.fixture
def new_node(new_cluster):
    return lambda *options: new_cluster(1, *options).nodes[0]
