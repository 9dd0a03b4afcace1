"""Each test has its own Kubernetes, in a network from which nothing else can be reached."""

import contextlib
import os
from collections.abc import Iterator
from pathlib import Path

import pytest
from control_plane import FOLDER, ControlPlane
from machines import Bridge
from operator_shell import Operator
from simulated_workers import Workers


@pytest.fixture
def operator(tmp_path: Path) -> Iterator[Operator]:
    """Its Kubernetes has no hosts yet."""
    if not (FOLDER / "kube-apiserver").exists():
        pytest.skip("`make test-kubernetes` installs the programs of Kubernetes.")
    with Bridge(tmp_path, "loopback") as ends:
        # The user of a pod has to enter the folders of its root.
        ends.callback(os.umask, os.umask(0o022))
        ends.create()
        plane = ends.enter_context(contextlib.closing(ControlPlane(tmp_path / "plane")))
        plane.create()
        workers = Workers(plane, ends, tmp_path)
        with workers.running(), contextlib.closing(Operator(tmp_path / "shell", workers)) as shell:
            yield shell
