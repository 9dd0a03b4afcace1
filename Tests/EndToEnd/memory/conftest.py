"""The fixtures of the tests of memory."""

import contextlib
import itertools

import pytest
from control_groups import LimitedNode, limited


@pytest.fixture
def start_limited(tmp_path):
    """A function that starts a node with so many MiB of memory, and with the given options."""
    numbers = itertools.count(1)
    with contextlib.ExitStack() as stack:

        def start(mebibytes, *options):
            words = stack.enter_context(limited(mebibytes))
            folder = tmp_path / f"node{next(numbers)}"
            return stack.enter_context(LimitedNode(folder, words, *options))

        yield start
