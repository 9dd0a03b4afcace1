"""Fixtures for tests that run inside .ci/sql, which supplies a node and a PostgreSQL server."""

import itertools
import os
import threading
from http.server import ThreadingHTTPServer

import pytest
from nodes import Node
from relay import Relay
from servers import Server
from sessions import Session, wait_until

NUMBERS = itertools.count()


@pytest.fixture(scope="session")
def second_server():
    with Server() as server:
        with Session(server.host) as session:
            session.run("CREATE EXTENSION martlet")
        yield server


@pytest.fixture
def schema():
    return f"test{next(NUMBERS)}"


@pytest.fixture
def sql(schema):
    """A session whose default is a new attached schema."""
    with Session() as session:
        session.attach(schema, os.environ["MARTLET_URL"])
        yield session


@pytest.fixture
def other(schema, second_server):
    """A session of a second server that has attached the same schema."""
    with second_server.attached(schema, os.environ["MARTLET_URL"]) as session:
        yield session


@pytest.fixture
def proxy(sql, schema):
    """Stands between `sql` and the node, whose table `counter` has the row (1, 0)."""
    with ThreadingHTTPServer(("127.0.0.1", 0), Relay) as server:
        server.faults, server.disturbed = [], []
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        sql.attach(schema, f"http://127.0.0.1:{server.server_port}")
        sql.run("CREATE TABLE counter (id int PRIMARY KEY, n int)")
        sql.run("INSERT INTO counter VALUES (1, 0)")
        yield server
        server.shutdown()


@pytest.fixture
def start_node(tmp_path):
    """Starts a node with the given flags."""
    started = []

    def start(*flags):
        started.append(Node(tmp_path / f"node{len(started)}", *flags))
        return started[-1]

    yield start
    for node in started:
        node.kill()


@pytest.fixture
def cluster(start_node):
    """Three voters."""
    first = start_node()
    nodes = [first, start_node("--join", first.url), start_node("--join", first.url)]

    def voters():
        return sum(store["role"] != "learner" for store in first.get("/v1/stores")["stores"])

    wait_until(lambda: voters() == 3)
    return nodes
