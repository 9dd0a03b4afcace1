"""Fixtures for tests that run inside .ci/sql, which supplies a node and a PostgreSQL server."""

import itertools
import os

import pytest
from sessions import Session

NUMBERS = itertools.count()


def pytest_configure(config):
    config.addinivalue_line("markers", "long: runs in make test-engines")


@pytest.fixture(scope="session")
def second_database():
    """A database has its own catalog and key locks, so to the extension it is another server."""
    with Session() as first:
        first.run("CREATE DATABASE second")
    with Session("second") as second:
        second.run("CREATE EXTENSION martlet")
    return "second"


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
def other(schema, second_database):
    """A session that has attached the same schema with another catalog."""
    with Session(second_database) as session:
        session.attach(schema, os.environ["MARTLET_URL"])
        yield session
