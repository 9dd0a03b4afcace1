"""The fixtures of the tests of the Python package."""

import pytest
from harness.proxy import Proxy


@pytest.fixture(autouse=True)
def no_address(monkeypatch):
    monkeypatch.delenv("MARTLET_URL", raising=False)


@pytest.fixture
def proxy(node):
    with Proxy(node) as server:
        yield server
        server.shutdown()
