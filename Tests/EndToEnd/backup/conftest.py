"""The fixtures: clusters with small regions, and lone nodes."""

import pytest
from sizes import OPTIONS, REGION_SIZE


@pytest.fixture
def new_cluster(new_cluster):
    """A function that starts a cluster with three copies, of nodes with further options."""
    small = [*OPTIONS, *REGION_SIZE]
    return lambda stores, *options: new_cluster(stores, replicas=3, options=[*small, *options])


@pytest.fixture
def new_node(new_cluster):
    return lambda *options: new_cluster(1, *options)[0]
