"""A server loads types, follows ids, and keeps a failure to the object that has it."""

import random

import pytest
from harness import until
from sessions import LEVELS, REFRESH, Session, request

TYPES = """SELECT martlet.type_definition(oid) FROM pg_type WHERE typtype <> 'b'
    AND typnamespace = current_schema::regnamespace ORDER BY typname"""
OBJECTS = "SELECT * FROM martlet.objects WHERE schema = current_schema ORDER BY name"
PROBLEMS = f"SELECT kind, name FROM ({OBJECTS}) o WHERE problem IS NOT NULL"


@pytest.fixture
def shared(sql, other):
    for session in (sql, other):
        session.run("CALL martlet.share_types(current_schema)")


def settled(session, statement):
    """The outcome of a statement when the worker has reloaded its table."""
    return until(lambda: (outcome := session.outcome(statement)) != "40001" and [outcome])[0]


def is_public(session, name):
    return session.value(f"SELECT has_table_privilege('public', '{name}', 'SELECT')") == "t"


@pytest.mark.parametrize("load", ["each", "last", "worker"])
def test_types_reach_the_other_server(sql, other, shared, load):
    sql.run("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)")
    other.run(REFRESH)
    for number, change in enumerate(
        [
            "CREATE TYPE z AS ENUM ('b', 'it''s'); CREATE DOMAIN y AS z NOT NULL DEFAULT 'b'; "
            'CREATE TYPE x AS (a y[], b text COLLATE "POSIX"); ALTER TABLE t ADD m y, ADD n z',
            "ALTER TYPE z ADD VALUE 'a' BEFORE 'b'; ALTER TYPE z RENAME VALUE 'it''s' TO 'c'",
            "ALTER TABLE t ALTER n SET DEFAULT 'a'; CREATE INDEX ON t (id) WHERE n = 'a'",
            "ALTER TYPE x RENAME ATTRIBUTE a TO c; ALTER TYPE x ADD ATTRIBUTE a numeric(4,1); "
            "ALTER TYPE x DROP ATTRIBUTE b; ALTER DOMAIN y ADD CONSTRAINT k CHECK (VALUE > 'a')",
            "ALTER TYPE z RENAME TO w; ALTER TYPE x RENAME TO z; ALTER TYPE w RENAME TO x",
            "ALTER DOMAIN y RENAME CONSTRAINT k TO l; ALTER DOMAIN y DROP NOT NULL",
            "DROP TYPE z; DROP DOMAIN y CASCADE; CREATE TYPE y AS ENUM (); ALTER TABLE t ADD m y",
            "DROP INDEX t_id_idx; ALTER TYPE x RENAME TO old; CREATE TYPE x AS ENUM ('a'); "
            "ALTER TABLE t ALTER n DROP DEFAULT, ALTER n TYPE x USING n::text::x; DROP TYPE old",
        ]
    ):
        sql.run(change)
        if load == "last" and number not in (0, 5, 7):
            continue
        if load != "worker":
            other.run(REFRESH)
        assert settled(other, f"INSERT INTO t VALUES ({-number})") == [], other.run(OBJECTS)
        for query in (TYPES, OBJECTS, "TABLE t"):
            assert other.run(query) == sql.run(query), change


def test_new_check_of_a_domain_holds_without_a_refresh(sql, other):
    sql.run("CREATE DOMAIN size AS int; CREATE TABLE t (s size)")
    other.run(REFRESH)
    other.run("BEGIN; INSERT INTO t VALUES (9)")
    sql.run("ALTER DOMAIN size ADD CHECK (VALUE < 5)")
    assert other.outcome("COMMIT") == "40001"
    assert settled(other, "INSERT INTO t VALUES (9)") == "23514"


def test_worker_leaves_other_users_of_a_type_alone(sql, other, schema):
    sql.run("CREATE TYPE e AS ENUM ('a'); CREATE TABLE t (v e); CREATE TABLE u (v e)")
    sql.run("CREATE INDEX ON u (v) WHERE v = 'a'")
    other.run(REFRESH)
    with Session(other.host) as reader:
        reader.run(f"BEGIN; TABLE {schema}.u")
        sql.run("ALTER TYPE e ADD VALUE 'b'")
        assert settled(other, "TABLE t") == []
    sql.run("ALTER TYPE e RENAME TO f")
    assert settled(other, "TABLE t") == settled(other, "TABLE u") == []


def test_type_and_local_rows_in_one_transaction(sql, other, shared, schema):
    sql.run(f"CREATE TYPE e AS ENUM ('a'); CREATE TABLE public.{schema} AS SELECT 'a'::e")
    assert other.value(f"{REFRESH}; SELECT 'a'::e") == "a"


def test_local_rows_follow_the_values_of_an_enum(sql, other, shared):
    sql.run("CREATE TYPE e AS ENUM ('a')")
    other.run(f"{REFRESH}; CREATE TEMP TABLE local AS SELECT 'a'::e")
    sql.run("ALTER TYPE e RENAME VALUE 'a' TO 'b'; ALTER TYPE e ADD VALUE 'a'")
    assert other.outcome(f"{REFRESH}; INSERT INTO local VALUES ('a')") == "55P04"
    assert other.value(f"{REFRESH}; TABLE local") == "b"


@pytest.mark.parametrize("level", LEVELS[:2])
def test_crossed_migrations(sql, other, shared, level):
    drop, use = "DROP DOMAIN d", "CREATE TABLE t (v d[])"
    sql.run("CREATE DOMAIN d AS int")
    assert other.outcome("CREATE DOMAIN d AS text") == "55000"
    other.run("CREATE DOMAIN d AS int")
    sql.run(f"BEGIN ISOLATION LEVEL {level}; {drop}")
    other.run(use)
    assert sql.outcome("COMMIT") == "40001"
    assert sql.outcome(drop) == sql.outcome("ALTER DOMAIN d SET NOT NULL") == "55000"
    other.run("DROP TABLE t")
    other.run(f"BEGIN ISOLATION LEVEL {level}; {use}")
    sql.run(drop)
    assert (other.outcome("COMMIT"), other.outcome(use)) == ("40001", "55000")


def test_failure_blocks_only_its_users(sql, other):
    function = "CREATE FUNCTION small(n int) RETURNS bool IMMUTABLE RETURN n < 5"
    sql.run("CREATE DOMAIN d AS int; CREATE TABLE a (v d)")
    other.run(REFRESH)
    sql.run(f"{function}; ALTER DOMAIN d ADD CHECK (small(VALUE))")
    sql.run("CREATE TABLE b (v d); CREATE TABLE c (v int)")
    other.run(REFRESH)
    assert sum("small" in notice for notice in other.notices) == 3
    assert other.run(PROBLEMS) == [("table", "a"), ("table", "b"), ("type", "d")]
    assert [other.outcome(f"TABLE {name}") for name in "abc"] == ["55000", "42P01", []]
    assert other.run(f"{function}; {REFRESH}; TABLE a; TABLE b; {PROBLEMS}") == []


@pytest.mark.parametrize("text", [b"{", b'{"format":99}', b"\xff\x00"])
def test_unreadable_record_blocks_only_itself(sql, other, schema, text):
    """History: (1) a definition is damaged; (2) B skips it, and drops its local object with the
    privileges. So an unreadable definition is matched by the name in its key."""
    sql.run('CREATE TABLE "a b" (); CREATE DOMAIN d int; CREATE TABLE t (v d); CREATE SEQUENCE s')
    sql.run("CREATE TABLE u ()")
    other.run(f'{REFRESH}; GRANT SELECT ON "a b", s TO PUBLIC')
    keys = [".tables/a~20b", ".types/d", ".sequences/s./.definition"]
    stored = {key: request("GET", f"/v1/kv/{schema}/{key}").body for key in keys}
    for key in [*keys, ".tables/unknown"]:
        request("PUT", f"/v1/kv/{schema}/{key}", text)
    sql.run("ALTER TABLE u ADD v int; CREATE TABLE new ()")
    assert settled(other, "TABLE u") == other.run(f"{REFRESH}; TABLE new") == []
    assert [name for _, name in other.run(PROBLEMS)] == ["a b", "d", "s", "unknown"]
    for key, value in stored.items():
        request("PUT", f"/v1/kv/{schema}/{key}", value)
    request("DELETE", f"/v1/kv/{schema}/.tables/unknown")
    assert other.run(f"{REFRESH}; {OBJECTS}") == sql.run(OBJECTS)
    assert is_public(other, '"a b"') and is_public(other, "s")


@pytest.mark.parametrize("kind", ["serial", "int GENERATED ALWAYS AS IDENTITY"])
@pytest.mark.parametrize("load", [REFRESH, "TABLE t"])
def test_new_objects_inherit_no_privileges(sql, other, kind, load):
    create = f"CREATE TABLE t (id {kind}); INSERT INTO t DEFAULT VALUES"
    sql.run(create)
    other.run(f"{REFRESH}; GRANT SELECT ON t, t_id_seq TO PUBLIC")
    sql.run(f"DROP TABLE t; {create}")
    settled(other, load)
    assert other.value("INSERT INTO t DEFAULT VALUES RETURNING id") == "2"
    assert not is_public(other, "t") and not is_public(other, "t_id_seq")
    assert other.run(OBJECTS) == sql.run(OBJECTS)


def test_view_of_a_dropped_table_does_not_show_its_successor(sql, other):
    sql.run("CREATE TABLE t (v int)")
    other.run(f"{REFRESH}; CREATE VIEW old AS TABLE t")
    sql.run("DROP TABLE t; CREATE TABLE t AS SELECT 1 v")
    other.run(REFRESH)
    assert (other.outcome("TABLE old"), other.value("TABLE t")) == ("55000", "1")
    # In one transaction, the two could deadlock with the worker.
    other.run("DROP VIEW old")
    assert other.run(f"{REFRESH}; {OBJECTS}") == sql.run(OBJECTS)


@pytest.mark.parametrize("seed", range(2))
def test_privileges_and_views_follow_random_renames(sql, other, seed):
    granted = """SELECT relname, attname, attacl, relacl FROM pg_attribute JOIN pg_class c
        ON c.oid = attrelid WHERE relnamespace = current_schema::regnamespace AND attnum > 0
        AND NOT attisdropped ORDER BY relname, attnum"""
    chance = random.Random(seed)
    sql.run("CREATE TABLE t (a int, b int); CREATE TABLE u (a int, b int)")
    for session in (sql, other):
        session.run(f"{REFRESH}; CREATE VIEW shown AS SELECT a FROM t")
    for _ in range(10):
        for session in (sql, other):
            for table in "tuv":
                session.outcome(f"GRANT INSERT, SELECT (a) ON {table} TO PUBLIC")
        for _ in range(15):
            (table, new), (column, name) = chance.sample("tuv", 2), chance.sample("abc", 2)
            actions = [f"RENAME TO {new}", f"RENAME {column} TO {name}"] * 3
            actions += [f"ADD {column} int", f"DROP {column}"]
            changes = [f"ALTER TABLE {table} {action}" for action in actions]
            changes += [f"DROP TABLE {table}; CREATE TABLE {table} (a int, b int)"]
            sql.outcome(chance.choice([*changes, f"TRUNCATE {table} RESTART IDENTITY"]))
        other.run(REFRESH)
        for query in (granted, OBJECTS, "SELECT pg_get_viewdef('shown')"):
            assert other.run(query) == sql.run(query)
