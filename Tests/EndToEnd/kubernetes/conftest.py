"""Each test has its own Kubernetes, in a network from which nothing else can be reached."""

import contextlib
from collections.abc import Iterator
from pathlib import Path

import pytest
from control_plane import FOLDER, ControlPlane
from harness.namespaces import own_network


@pytest.fixture(scope="session", autouse=True)
def installed() -> None:
    if not (FOLDER / "kubelet").exists():
        pytest.skip("`make test-kubernetes` installs the programs of Kubernetes.")


@pytest.fixture
def plane(tmp_path: Path) -> Iterator[ControlPlane]:
    """It has no hosts yet."""
    hosts = tmp_path / "hosts"
    hosts.write_text("127.0.0.1 localhost\n")
    with own_network(hosts), contextlib.closing(ControlPlane(tmp_path / "plane")) as created:
        created.create()
        yield created
