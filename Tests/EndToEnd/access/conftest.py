"""The fixtures: nodes of a test's own, their first token, and programs."""

import pytest
from access import Admin
from nodes import Node, until
from programs import Programs


@pytest.fixture(autouse=True)
def no_settings(monkeypatch):
    monkeypatch.delenv("MARTLET_TOKEN_FILE", raising=False)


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
def node(start):
    """A node without tokens."""
    return start()


@pytest.fixture
def admin(node):
    return Admin(node)


@pytest.fixture
def cluster(node, start):
    """Three nodes without tokens, of which `node` is the first."""
    nodes = [node, start("--join", node.url), start("--join", node.url)]

    def voters():
        return sum(store["role"] != "learner" for store in node.get("/v1/stores")["stores"])

    until(lambda: voters() == 3, "three nodes vote")
    return nodes


@pytest.fixture
def programs(node, tmp_path):
    started = Programs(tmp_path, node.url)
    yield started
    started.close()
