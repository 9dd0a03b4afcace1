"""The fixtures: a cluster that can move its regions, and a node with TLS."""

import subprocess

import pytest
from harness import SMALL, Node


@pytest.fixture
def cluster(new_cluster):
    return new_cluster(3, replicas=3)


@pytest.fixture(scope="session")
def tls_node(tmp_path_factory):
    folder = tmp_path_factory.mktemp("tls")
    certificate, key = folder / "node.crt", folder / "node.key"
    command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90"
    command += " -subj /CN=node -addext subjectAltName=IP:127.0.0.1"
    subprocess.run([*command.split(), "-keyout", key, "-out", certificate], check=True)
    with Node(folder, *SMALL, "--tls-cert", certificate, "--tls-key", key) as node:
        node.certificate = certificate
        yield node
