"""A script may create and change a type on every server, whatever these load in between."""

import os

import pytest
from harness import until
from sessions import REFRESH, Session

ENUM = "CREATE TYPE e AS ENUM ('a')"
SHARE = "CALL martlet.share_types(current_schema)"
VALUES = "SELECT enum_range(NULL::e)"
# Each has statements for all servers, then those for one, and again those for all.
MIGRATIONS = [
    ("ALTER TYPE e ADD VALUE 'b'; ALTER DOMAIN d ADD CHECK (VALUE > 0)", "", ""),
    ("ALTER TYPE e ADD VALUE 'c'; ALTER TYPE e RENAME TO f", "", "ALTER TYPE f RENAME TO e"),
    (
        f"ALTER TYPE e RENAME TO old; {ENUM}",
        "ALTER TABLE t ALTER v TYPE e USING v::text::e",
        "DROP TYPE old CASCADE",
    ),
    (
        "DROP TYPE IF EXISTS n CASCADE; CREATE TYPE n AS ENUM ('a'); ALTER TYPE n ADD VALUE 'z'",
        "ALTER TABLE t ALTER v TYPE n USING v::text::n",
        "DROP TYPE e CASCADE; ALTER TYPE n RENAME TO e",
    ),
    ("CREATE TYPE r AS (a int)", "CREATE TABLE u (r r)", "ALTER TYPE r RENAME ATTRIBUTE a TO b"),
    ("CREATE TYPE s AS ()", "DROP TABLE u", "DROP TYPE r; ALTER TYPE s RENAME TO r"),
]


@pytest.mark.parametrize("order", [1, -1])
@pytest.mark.parametrize("is_attached", [True, False])
def test_script_on_each_server(sql, other, schema, order, is_attached):
    def run_on_each(script):
        for session in (sql, other)[::order]:
            session.run(script)

    if not is_attached:
        other.run(f"CALL martlet.detach('{schema}')")
    run_on_each(f"{ENUM}; CREATE DOMAIN d AS int")
    sql.run("CREATE TABLE t (v e, w d); INSERT INTO t VALUES ('a', 1)")
    other.attach(schema, os.environ["MARTLET_URL"])
    for before, once, after in MIGRATIONS:
        run_on_each(before)
        if once:
            sql.run(once)
            other.run(REFRESH)
        run_on_each(after)
        assert sql.run("TABLE t") == other.run("TABLE t") == [("a", "1")], before
    assert sql.value(VALUES) == other.value(VALUES) == "{a,z}"


def test_script_finds_no_type_that_was_loaded_meanwhile(sql, other):
    script = f"DROP TYPE IF EXISTS e CASCADE; {ENUM}"
    sql.run(f"{script}; CREATE TABLE gone (v e); CREATE TABLE t AS SELECT 1 id")
    sql.run("DROP TABLE gone")
    other.run(REFRESH)
    sql.run("ALTER TABLE t ADD v e DEFAULT 'a'")
    until(lambda: other.outcome("TABLE t") == "55000")
    assert other.run(f"{script}; {REFRESH}; TABLE t") == [("1", "a")]
    for session in (sql, other):
        session.run(f"{REFRESH}; ALTER TYPE e ADD VALUE 'b'")


def test_script_runs_on_all_servers_at_once(sql, other):
    for step in (f"BEGIN; {ENUM}", "COMMIT", "BEGIN; ALTER TYPE e ADD VALUE 'b'", "COMMIT"):
        assert sql.outcome(step) == other.outcome(step) == []


def test_script_logs_a_change_in_a_local_table(sql, schema):
    sql.run(f"{ENUM}; CREATE TABLE t (v e); CREATE TABLE public.{schema} (n int)")
    log = f"INSERT INTO public.{schema} VALUES (1)"
    sql.run(f"{log}; ALTER TYPE e ADD VALUE 'b'; ALTER TYPE e ADD VALUE 'c'; {log}")
    assert sql.outcome(f"ALTER TABLE t ADD w int; ALTER TYPE e ADD VALUE 'd'; {log}") == "0A000"


def test_script_keeps_its_types_in_another_cluster(sql, schema, start):
    sql.run(f"{ENUM}; CREATE TABLE t (v e)")
    sql.attach(schema, start().url)
    assert sql.run("CREATE TABLE t (v e); TABLE t") == []
    sql.run(f"CALL martlet.detach('{schema}')")


def test_repetition_on_a_loaded_type_drops_no_column(sql, other):
    sql.run(f"{ENUM}; CREATE TABLE t AS SELECT 'a'::e")
    other.run(REFRESH)
    for script in ("DROP TYPE e CASCADE", "ALTER TYPE e RENAME TO old; DROP TYPE old CASCADE"):
        assert other.outcome(script) == "2BP01"
    assert sql.value("TABLE t") == "a"


def test_type_of_one_server_is_shared(sql, other, schema):
    sql.run(f"{ENUM}; CREATE DOMAIN d AS int; CREATE TABLE t (v e[], n int DEFAULT 1::d)")
    other.run(f"{REFRESH}; CALL martlet.detach('{schema}')")
    other.attach(schema, os.environ["MARTLET_URL"])
    other.run("ALTER TYPE e ADD VALUE 'b'")
    until(lambda: sql.outcome("TABLE t") == [])
    assert sql.value(VALUES) == "{a,b}"
    sql.run('CREATE DOMAIN "N" AS int CHECK (VALUE > 0); ALTER TABLE t ADD w "N"')
    until(lambda: other.outcome("TABLE t") == [])
    assert other.outcome("INSERT INTO t (w) VALUES (0)") == "23514"


def test_two_sessions_use_a_new_type(sql, other, schema):
    sql.run(ENUM)
    sql.run("BEGIN; CREATE TABLE t (v e)")
    with Session() as peer:
        assert sql.blocks(peer, f"CREATE TABLE {schema}.u (v {schema}.e)")
        assert sql.outcome("COMMIT") == peer.outcome() == []
    assert other.run(f"{REFRESH}; TABLE t UNION TABLE u") == []


@pytest.mark.parametrize("between", ["", REFRESH])
def test_local_types_become_shared_on_request(sql, other, between):
    sql.run(f"{ENUM}; CREATE TABLE t (v e)")
    other.run(f"{ENUM}; {REFRESH}")
    assert "is local" in other.notices[-1]
    for session in (sql, other):
        session.run("ALTER TYPE e ADD VALUE 'b'")
    sql.run(SHARE)
    other.run(between)
    other.run(SHARE)
    other.run("ALTER TYPE e ADD VALUE 'c'")
    assert sql.value(f"{REFRESH}; {VALUES}") == "{a,b,c}"
