"""The fixtures: clusters with small regions, lone nodes, and places for archives."""

import os

import pytest
from archives import Archive
from s3_servers import ScriptedS3
from sizes import OPTIONS, REGION_SIZE


@pytest.fixture(autouse=True)
def home(monkeypatch, tmp_path_factory):
    """No command finds the credentials, the endpoints or the proxy of the developer."""
    for name in list(os.environ):
        if name.startswith("AWS_") or name.lower().endswith("_proxy"):
            monkeypatch.delenv(name)
    monkeypatch.setenv("HOME", str(folder := tmp_path_factory.mktemp("home")))
    (folder / ".aws").mkdir()
    return folder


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
