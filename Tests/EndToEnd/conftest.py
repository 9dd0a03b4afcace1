"""The fixtures that all suites share. The logs of the nodes stay in pytest's temporary folders."""

import contextlib
import functools
import itertools
import os
import signal

import pytest
from browser import Browser
from harness import SMALL, WAIT_SECONDS, Cluster, Failure, Node, Programs, require_program
from harness.namespaces import FAILURES, failing_first_address
from harness.network import Network


def pytest_configure():
    # As after Ctrl-C, the fixtures then end their nodes.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        require_program()
    except Failure as failure:
        raise pytest.UsageError(str(failure)) from None


@pytest.fixture(autouse=True)
def no_credentials(monkeypatch):
    for name in ("MARTLET_TLS_CA", "MARTLET_TOKEN_FILE"):
        monkeypatch.delenv(name, raising=False)


@pytest.fixture(params=FAILURES)
def two_addresses(request, tmp_path):
    """A network in which the first address of `localhost` fails. It must be the first fixture."""
    with failing_first_address(tmp_path, request.param):
        yield


@pytest.fixture
def start(tmp_path):
    """A function that starts one small node with the given options."""
    numbers = itertools.count(1)
    with contextlib.ExitStack() as nodes:
        yield lambda *options: nodes.enter_context(
            Node(tmp_path / f"node{next(numbers)}", *SMALL, *options)
        )


@pytest.fixture
def new_cluster(tmp_path):
    """A function that starts a cluster. It takes the arguments of `Cluster`.

    MARTLET_ROUND_TRIP_MS delays the traffic between its stores.
    """
    round_trip = int(os.environ.get("MARTLET_ROUND_TRIP_MS", "0")) / 1000
    kind = functools.partial(Network, round_trip=round_trip) if round_trip else Cluster
    numbers = itertools.count(1)
    with contextlib.ExitStack() as clusters:
        yield lambda stores, **settings: clusters.enter_context(
            kind(stores, folder=tmp_path / f"cluster{next(numbers)}", **settings)
        )


@pytest.fixture
def cluster(new_cluster):
    """Three voters."""
    return new_cluster(3)


@pytest.fixture(scope="session")
def shared_node(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("shared"), *SMALL) as node:
        yield node


@pytest.fixture
def node(shared_node):
    """The shared node, without versioned keys."""
    shared_node.succeed("POST", "/v1/delete-range", {"all": True})
    return shared_node


@pytest.fixture
def db(node):
    """A client of the Python package for `node`."""
    import martlet

    with martlet.Client(node.url, timeout=WAIT_SECONDS) as client:
        yield client


@pytest.fixture
def issuer():
    """An issuer of JWTs. Only .venv has its libraries."""
    from issuer import Issuer

    with Issuer() as started:
        yield started


@pytest.fixture
def programs(node, tmp_path):
    with contextlib.closing(Programs(tmp_path, node.url)) as started:
        yield started


@pytest.fixture
def shell(programs):
    """A function that runs a script up to its first failure, and requires an exit status."""
    return lambda script, status=0: programs.run("sh", "-ec", script, status=status)


@pytest.fixture(scope="session")
def chromium(tmp_path_factory):
    with contextlib.closing(Browser(tmp_path_factory.mktemp("browser"))) as browser:
        yield browser
