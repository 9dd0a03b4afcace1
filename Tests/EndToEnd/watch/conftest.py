"""The fixtures: a node that the tests share, nodes and clusters of their own, and programs."""

import subprocess

import martlet
import pytest
from nodes import Node, call, until
from programs import Programs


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
def programs(node, tmp_path):
    started = Programs(tmp_path, node.url)
    yield started
    started.close()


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
    first = start("--replicas", "3")
    nodes = [first, start("--join", first.url), start("--join", first.url)]

    def voters():
        return sum(store["role"] != "learner" for store in first.get("/v1/stores")["stores"])

    until(lambda: voters() == 3, "three nodes vote")
    return nodes


@pytest.fixture(scope="session")
def tls_node(tmp_path_factory):
    folder = tmp_path_factory.mktemp("tls")
    certificate, key = folder / "node.crt", folder / "node.key"
    command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90"
    command += " -subj /CN=node -addext subjectAltName=IP:127.0.0.1"
    subprocess.run([*command.split(), "-keyout", key, "-out", certificate], check=True)
    node = Node(folder / "node", "--tls-cert", certificate, "--tls-key", key)
    node.certificate = certificate
    yield node
    node.kill()
