"""A script may change a type on every server, also on one that has loaded the change."""

import os

import pytest
from harness import until
from sessions import REFRESH

TYPES = """SELECT martlet.type_definition(oid) FROM pg_type WHERE typtype <> 'b'
    AND typnamespace = current_schema::regnamespace ORDER BY typname"""
START = "CREATE TYPE e AS ENUM ('a'); CREATE DOMAIN d AS int; CREATE TYPE r AS (a int)"
# A change, the error of its duplicate, and a replacement that makes it another change.
CHANGES = [
    ("CREATE TYPE e AS ENUM ('a', 'b')", "42710", "'a', 'b'", "'b', 'a'"),
    ("CREATE TYPE r AS (a e[], b varchar(3))", "42710", "3", "4"),
    ("CREATE DOMAIN d int NOT NULL DEFAULT 1 CHECK (VALUE > 0)", "42710", ">", ">="),
    ("CREATE DOMAIN n int CONSTRAINT one CHECK (VALUE > 0)", "42710", "one", "two"),
    ("ALTER TYPE e ADD VALUE 'ü\"\n'", "42710", "\n'", "\n' AFTER 'a'"),
    ("ALTER TYPE e ADD VALUE 'c' BEFORE 'b'", "42710", "BEFORE", "AFTER"),
    ("ALTER TYPE e ADD VALUE '' AFTER 'a'", "42710", "AFTER 'a'", ""),
    ("ALTER TYPE e RENAME VALUE 'c' TO 'x'", "22023", "x", "b"),
    ("ALTER DOMAIN d ADD CONSTRAINT k CHECK (VALUE < 5)", "42710", "5", "6"),
    ("ALTER DOMAIN d ADD CONSTRAINT v CHECK (VALUE < 4) NOT VALID", "42710", "NOT VALID", ""),
    ("ALTER DOMAIN d RENAME CONSTRAINT k TO l", "42704", "l", "v"),
    ("ALTER DOMAIN d DROP CONSTRAINT l", "42704", "l", "k"),
    ("ALTER TYPE r ADD ATTRIBUTE c text, ADD ATTRIBUTE d int", "42701", "int", "bigint"),
    ("ALTER TYPE r RENAME ATTRIBUTE c TO x", "42703", "x", "b"),
    ("ALTER TYPE r DROP ATTRIBUTE x", "42703", "x", "y"),
    ("ALTER TYPE e RENAME TO f", "42704", "f", "r"),
    ("ALTER DOMAIN d RENAME TO g", "42704", "g", "n"),
    ("DROP DOMAIN g, n", "42704", "n", "m"),
    ("DROP TYPE r, f CASCADE", "42704", "f", "e"),
]


def test_loaded_change_is_skipped_once(sql, other):
    for change, code, old, new in CHANGES:
        sql.run(change)
        expected = sql.run(TYPES)
        other.run(REFRESH)
        assert other.outcome(change.replace(old, new)) == code, change
        other.run(f"BEGIN; {change}; ROLLBACK")
        other.notices.clear()
        other.run(change)
        assert "already made this change" in other.notices[0]
        for session in (sql, other):
            assert session.outcome(change) == code, change
            assert session.run(f"{REFRESH}; {TYPES}") == expected


@pytest.mark.parametrize("is_shared", [True, False])
def test_script_after_the_worker_has_loaded_it(sql, other, schema, is_shared):
    script = """ALTER TYPE e ADD VALUE 'b'; ALTER TYPE e ADD VALUE 'c';
        ALTER DOMAIN d ADD CHECK (VALUE > 0); ALTER DOMAIN d SET DEFAULT 1;
        ALTER DOMAIN d ADD CONSTRAINT k CHECK (VALUE < 5) NOT VALID;
        ALTER DOMAIN d VALIDATE CONSTRAINT k; ALTER DOMAIN d SET NOT NULL;
        DO $$ BEGIN CREATE TYPE f AS ENUM ('a'); END $$"""
    for session in (sql, other):
        session.run(START if is_shared else f"CALL martlet.detach('{schema}'); {START}")
        session.attach(schema, os.environ["MARTLET_URL"])
    sql.run("CREATE TABLE t (e e, d d)")
    other.run(REFRESH)
    sql.run(script)
    until(lambda: other.outcome("TABLE t") == [])
    other.run(script)
    assert other.run(TYPES) == sql.run(TYPES)
    assert other.outcome("ALTER TYPE e ADD VALUE 'a'") == "42710"
    other.run("INSERT INTO t VALUES ('c')")
    assert sql.run("TABLE t") == [("c", "1")]


def test_statement_with_an_effect_is_not_skipped(sql, other):
    for change in (START, "DROP TYPE e; DROP DOMAIN d", "CREATE TYPE e AS ENUM ()"):
        sql.run(change)
        other.run(REFRESH)
    other.run("DROP TYPE d, e, r")
    assert sql.run(f"{REFRESH}; {TYPES}") == []
    other.run(START)
    assert sql.run(f"{REFRESH}; {TYPES}") == other.run(TYPES) != []
    assert other.outcome(START) == "42710"


def test_repetition_needs_the_right_to_write(sql, other, schema):
    other.run(f"CREATE ROLE {schema}; GRANT USAGE ON SCHEMA {schema} TO {schema}")
    for change in (START, "ALTER TYPE e ADD VALUE 'b'"):
        sql.run(change)
        other.run(REFRESH)
        assert other.outcome(f"SET LOCAL ROLE {schema}; {change}") == "42501"
        assert other.outcome(f"SET TRANSACTION READ ONLY; {change}") == "25006"
        other.run(change)
