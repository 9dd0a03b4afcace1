"""SQLAlchemy engines for an attached schema, and for a local schema to compare it with."""

import contextlib
import os
import subprocess
import sys

import pytest
from harness import ROOT


@pytest.fixture(scope="session")
def installed_package(tmp_path_factory):
    """SQLAlchemy finds the dialects by the entry points of the installed package."""
    folder = tmp_path_factory.mktemp("packages")
    command = [sys.executable, "-m", "pip", "--quiet", "install", "--no-index", "--no-compile"]
    command += ["--no-build-isolation", "--target", folder, ROOT / "Sources/Python"]
    subprocess.run(command, check=True)
    sys.path.append(str(folder))
    return folder


@pytest.fixture
def new_engine(installed_package):
    """A function that makes an engine from a URL and a search path."""
    from sqlalchemy import create_engine

    def make(url, search_path):
        options = f"{os.environ.get('PGOPTIONS', '')} -c search_path={search_path}"
        engine = create_engine(url, connect_args={"options": options})
        engines.callback(engine.dispose)
        return engine

    with contextlib.ExitStack() as engines:
        yield make


@pytest.fixture
def attached(new_engine, sql, schema):
    return new_engine("martlet://", schema)


@pytest.fixture
def local(new_engine, sql, schema):
    """PostgreSQL's own dialect with PostgreSQL's own tables."""
    sql.run(f"CREATE SCHEMA local_{schema}")
    return new_engine("postgresql+psycopg://", f"local_{schema}")
