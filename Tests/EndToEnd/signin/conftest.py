"""The fixtures: a node of a test's own, and its first token."""

import pytest
from admin import Admin


@pytest.fixture
def node(start):
    """A node without tokens."""
    return start()


@pytest.fixture
def admin(node):
    return Admin(node)
