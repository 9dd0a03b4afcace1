"""One browser and one lone node for all tests. Each test uses keys of its own."""

import pytest
from browser import Browser


@pytest.fixture(scope="session")
def chromium(tmp_path_factory):
    browser = Browser(tmp_path_factory.mktemp("browser"))
    yield browser
    browser.close()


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
