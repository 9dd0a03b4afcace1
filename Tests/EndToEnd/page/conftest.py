"""One browser and one lone node for all tests. Each test uses keys of its own."""

import pytest
from browser import Browser
from nodes import Node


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


@pytest.fixture(scope="session")
def node(tmp_path_factory):
    lone = Node(tmp_path_factory.mktemp("lone") / "node")
    yield lone
    lone.kill()


@pytest.fixture
def start(tmp_path):
    """Starts nodes for one test."""
    started = []

    def start_node(*flags):
        started.append(Node(tmp_path / f"node{len(started)}", *flags))
        return started[-1]

    yield start_node
    for each in started:
        each.kill()
