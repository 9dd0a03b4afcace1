"""A terminated backend exits from wherever it is, and PostgreSQL unwinds none of its frames."""

import contextlib
import os
import signal
from pathlib import Path

import pytest
from harness import until
from servers import Server, crashes
from sessions import Session, holders

TABLES = """
    CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0);
    CREATE TABLE child (id int PRIMARY KEY, parent int REFERENCES t DEFERRABLE);
    CREATE TABLE traces (id int PRIMARY KEY)
"""
# So many exits at once are slow enough for a timer to fire in the middle of some.
VICTIMS = 12


@pytest.fixture(scope="module")
def server():
    with Server() as server:
        yield server


@pytest.mark.parametrize(
    "statement",
    [
        "SAVEPOINT s; UPDATE t SET n = 1",
        "SAVEPOINT s; INSERT INTO t VALUES (1, 1) ON CONFLICT (id) DO UPDATE SET n = 1",
        "DECLARE c CURSOR FOR TABLE t FOR SHARE; SAVEPOINT s; FETCH c",
        "SET CONSTRAINTS ALL DEFERRED; INSERT INTO child VALUES (pg_backend_pid(), 1); COMMIT",
        "CREATE TEMPORARY TABLE copy AS TABLE t FOR UPDATE",
        "ALTER TABLE scratch ADD CHECK (pg_advisory_xact_lock(1)::text = '')",
    ],
)
def test_terminated_waiters_leave_nothing(server, schema, statement):
    with contextlib.ExitStack() as stack:
        holder = stack.enter_context(server.attached(schema, os.environ["MARTLET_URL"]))
        holder.run(TABLES)
        holder.run("BEGIN; DELETE FROM t; SELECT pg_advisory_xact_lock(1)")
        victims = [stack.enter_context(Session(server.host)) for _ in range(VICTIMS)]
        for victim in victims:
            # The exit drops this table in a further transaction, which commits.
            victim.run("CREATE TEMPORARY TABLE scratch (id serial PRIMARY KEY CHECK (id > 0))")
            victim.run(f"INSERT INTO scratch DEFAULT VALUES; SET search_path = {schema}")
            victim.send(f"BEGIN; INSERT INTO traces VALUES ({victim.pid}); {statement}")
        until(lambda: all(victim.is_waiting() for victim in victims))
        for victim in victims:
            os.kill(victim.pid, signal.SIGTERM)
        until(lambda: not any(Path(f"/proc/{victim.pid}").exists() for victim in victims))
        assert crashes(server.host / "log") == []
        assert {victim.outcome() for victim in victims} == {"57P01"}
        assert holder.run("ROLLBACK; TABLE traces") == []
        assert holder.run("SELECT FROM pg_class WHERE relname = 'scratch'") == []
        until(lambda: holders() == [])
