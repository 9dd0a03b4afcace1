"""The frozen encrypted store, and the faults of faults.c.

frozen.tar.xz has the first store of `lose_a_store` after its recovery, a start and `kill -9`. It
has tables, a write-ahead log, tokens, events, and a copy in recovered/. Every release must open it.
"""

import subprocess
import tarfile
from pathlib import Path

import pytest
from encrypted import NEW, OLD, key_option
from harness import SMALL, Node

HERE = Path(__file__).parent


@pytest.fixture
def old(tmp_path):
    return key_option(tmp_path, OLD)


@pytest.fixture
def new(tmp_path):
    return key_option(tmp_path, NEW)


@pytest.fixture
def both(tmp_path):
    return key_option(tmp_path, NEW, OLD)


@pytest.fixture
def frozen(tmp_path, old):
    """A node with the frozen store, which is not started."""
    node = Node(tmp_path / "frozen", *SMALL, *old)
    with tarfile.open(HERE / "frozen.tar.xz") as archive:
        # The archive is part of this test, so its files need no filter.
        archive.extraction_filter = lambda file, _: file
        archive.extractall(node.folder)
    node.secret = (node.folder / "admin.token").read_text()
    yield node
    node.close()


@pytest.fixture(scope="session")
def fault(tmp_path_factory):
    """A function that returns the variables for a fault."""
    library = tmp_path_factory.mktemp("faults") / "faults.so"
    subprocess.run(["gcc", "-shared", "-fPIC", "-o", library, HERE / "faults.c"], check=True)
    return lambda kind, step=0: {
        "LD_PRELOAD": str(library), "FAULT_KIND": kind, "FAULT_STEP": str(step)
    }  # fmt: skip
