"""Unchanged applications migrate, and give the same results as on local tables.

Each script of applications/ runs twice. In Martlet, its second run uses another server.
"""

import os
import subprocess
import sys
from pathlib import Path

import pytest
from sessions import PATIENCE, REFRESH

SCRIPTS = sorted(Path(__file__).parents[1].glob("applications/run_*.py"))


@pytest.fixture(autouse=True)
def package(installed_package, monkeypatch):
    monkeypatch.setenv("PYTHONPATH", str(installed_package))


def run(script, turn, session, schema, folder):
    environment = {
        **os.environ,
        "PGHOST": str(session.host),
        "PGOPTIONS": f"{os.environ.get('PGOPTIONS', '')} -c search_path={schema}",
        "MLFLOW_DISABLE_TELEMETRY": "true",
        "DO_NOT_TRACK": "true",
    }
    done = subprocess.run(
        [sys.executable, script, turn],
        cwd=folder,
        env=environment,
        capture_output=True,
        text=True,
        timeout=PATIENCE,
    )
    assert done.returncode == 0 and done.stdout, done.stderr[-3000:]
    return done.stdout


@pytest.mark.long
@pytest.mark.parametrize("script", SCRIPTS, ids=lambda path: path.stem)
def test_same_results_as_on_local_tables(sql, other, schema, tmp_path, script):
    sql.run(f"CREATE SCHEMA local_{schema}")
    # The functions and triggers of these two stay on the server that has created them.
    second = sql if script.stem in ("run_procrastinate", "run_dbos") else other
    for turn, session in [("first", sql), ("second", second)]:
        expected = run(script, turn, sql, f"local_{schema}", tmp_path)
        assert run(script, turn, session, schema, tmp_path) == expected
        other.run(REFRESH)
    assert not [notice for notice in other.notices if "WARNING" in notice]
    tables = "martlet.descriptions WHERE schema = current_schema"
    assert sql.run(f"SELECT martlet.check(relation) FROM {tables}") == []
