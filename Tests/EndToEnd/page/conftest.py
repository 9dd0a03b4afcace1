"""One browser and one lone node for all tests. Each test uses keys of its own."""

import pytest


@pytest.fixture
def page(chromium):
    """A blank tab. The test fails if a script throws, or if the security policy is violated."""
    yield chromium
    errors = chromium.errors()
    chromium.open("about:blank")
    assert errors == []


@pytest.fixture
def node(shared_node):
    """It keeps the keys of earlier tests."""
    return shared_node
