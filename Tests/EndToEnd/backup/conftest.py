"""The fixtures: clusters with small regions, lone nodes, and places for archives."""

import pytest
from archives import Archive
from s3_servers import ScriptedS3
from sizes import OPTIONS, REGION_SIZE


@pytest.fixture
def new_cluster(new_cluster):
    """A function that starts a cluster with three copies, of nodes with further options."""
    small = [*OPTIONS, *REGION_SIZE]
    return lambda stores, *options: new_cluster(stores, replicas=3, options=[*small, *options])


@pytest.fixture
def new_node(new_cluster):
    return lambda *options: new_cluster(1, *options)[0]


@pytest.fixture
def archive(programs, tmp_path):
    return Archive(programs, tmp_path / "archive")


@pytest.fixture
def s3(programs):
    with ScriptedS3(programs) as server:
        yield server
        server.shutdown()
