"""The fixtures: one node that the tests share, and nodes and clusters of their own."""

import martlet
import pytest
from nodes import Node, Proxy, call, until


@pytest.fixture(autouse=True)
def no_settings(monkeypatch):
    for name in ("MARTLET_URL", "MARTLET_TLS_CA", "MARTLET_TOKEN_FILE"):
        monkeypatch.delenv(name, raising=False)


@pytest.fixture(scope="session")
def shared_node(tmp_path_factory):
    node = Node(tmp_path_factory.mktemp("shared") / "node")
    yield node
    node.kill()


@pytest.fixture
def node(shared_node):
    """The shared node, without keys."""
    status, text = call(shared_node.url, "POST", "/v1/delete-range", {"all": True})
    assert status == 200, text
    return shared_node


@pytest.fixture
def db(node):
    with martlet.Client(node.url) as client:
        yield client


@pytest.fixture
def proxy(node):
    with Proxy(node) as server:
        yield server
        server.shutdown()


@pytest.fixture
def start(tmp_path):
    """Starts a node with the given flags."""
    nodes = []

    def start_node(*flags):
        nodes.append(Node(tmp_path / f"node{len(nodes)}", *flags))
        return nodes[-1]

    yield start_node
    for started in nodes:
        started.kill()


@pytest.fixture
def cluster(start):
    first = start()
    nodes = [first, start("--join", first.url), start("--join", first.url)]

    def voters():
        return sum(store["role"] != "learner" for store in first.get("/v1/stores")["stores"])

    until(lambda: voters() == 3, "three nodes vote")
    return nodes
