"""A server that has missed a migration neither skips nor refuses a statement because of that."""

import pytest
from relay import Relay
from sessions import REFRESH, request

RELATIONS = """SELECT relname FROM pg_class WHERE relnamespace = current_schema::regnamespace
    UNION SELECT indexname FROM pg_indexes WHERE schemaname = current_schema"""


@pytest.mark.parametrize("level", ["READ COMMITTED", "REPEATABLE READ"])
@pytest.mark.parametrize(
    ("kind", "rest"), [("TABLE", "(id serial)"), ("SEQUENCE", ""), ("INDEX", "ON t (v)")]
)
def test_conditions_follow_the_cluster(sql, other, level, kind, rest):
    create, drop = f"CREATE {kind} IF NOT EXISTS x {rest}", f"DROP {kind} IF EXISTS x"
    sql.run("CREATE TABLE t (v int)")
    other.run(REFRESH)
    for first, second in [(create, drop), (create, create), (drop, create)]:
        other.run(f"BEGIN ISOLATION LEVEL {level}; SELECT")
        sql.run(first)
        if other.outcome(f"{second}; COMMIT") == "40001":
            other.run(f"ROLLBACK; {second}")
        assert (("x",) in other.run(RELATIONS)) == (second == create)
        assert sorted(sql.run(f"{REFRESH}; {RELATIONS}")) == sorted(other.run(RELATIONS))


@pytest.mark.parametrize(
    "template",
    [
        "CREATE TABLE IF NOT EXISTS {} (id int PRIMARY KEY, v int UNIQUE)",
        "CREATE TABLE IF NOT EXISTS {} (id serial)",
        "CREATE TABLE IF NOT EXISTS {} AS SELECT 1 AS v",
        "CREATE SEQUENCE IF NOT EXISTS {}",
    ],
)
def test_simultaneous_creation_is_skipped_or_repeated(sql, other, proxy, template):
    """The other server creates the object before each request of the statement in turn."""

    def overtake(relay):
        outcomes.append(other.outcome(create))
        relay.forward()

    for position in range(100):
        create, outcomes = template.format(f"x{position}"), []
        proxy.faults[:] = [Relay.forward] * position + [overtake]
        outcome = sql.outcome(create)
        if not outcomes:
            break
        assert outcome in ([], "40001") and outcomes == [[]], position
        sql.run(f"{create}; TABLE x{position}")
    assert position > 3 and outcome == []


def test_lasting_obstacle_of_a_creation_asks_for_no_repetition(sql, schema):
    assert request("PUT", f"/v1/kv/{schema}/t/1", "{}").status == 200
    assert sql.outcome("CREATE TABLE IF NOT EXISTS t (v int)") == "42P07"


def test_skipped_creation_loads_the_table_for_its_role(sql, other, schema):
    create = "CREATE TABLE IF NOT EXISTS t (id serial PRIMARY KEY, parent int REFERENCES p)"
    sql.run(f"CREATE TABLE p (id int PRIMARY KEY); CREATE TABLE unrelated (); {create}")
    other.run(f"CREATE ROLE {schema}_app; GRANT ALL ON SCHEMA {schema} TO {schema}_app")
    other.run(f"SET ROLE {schema}_app; {create}")
    assert other.value("INSERT INTO t DEFAULT VALUES RETURNING id") == "1"
    assert other.outcome("INSERT INTO t (parent) VALUES (1)") == "23503"
    assert other.outcome("TABLE unrelated") == "42P01"


def test_change_of_a_sequence_keeps_that_of_another_server(sql, other):
    sql.run("CREATE TABLE t (id serial)")
    other.run(REFRESH)
    sql.run("ALTER SEQUENCE t_id_seq INCREMENT 5 MAXVALUE 99")
    other.run("ALTER SEQUENCE t_id_seq INCREMENT 1")
    listed = "SELECT increment_by, max_value FROM pg_sequences WHERE schemaname = current_schema"
    assert sql.run(f"{REFRESH}; {listed}") == other.run(listed) == [("1", "99")]


def test_renamed_index_takes_a_name_that_another_server_has_freed(sql, other):
    """History: (1) A swaps two names; (2) B can rename neither object. So the object that holds a
    needed name first gets a free one."""
    sql.run("CREATE TABLE t (v int); CREATE INDEX i ON t (v); CREATE INDEX j ON t (v)")
    other.run(REFRESH)
    sql.run("DROP INDEX j")
    other.run("ALTER INDEX i RENAME TO j")
    assert sorted(sql.run(f"{REFRESH}; {RELATIONS}")) == [("j",), ("t",)]


@pytest.mark.parametrize("statement", ["CREATE INDEX i ON u (v)", "ALTER INDEX j RENAME TO i"])
def test_index_takes_no_name_that_another_server_has_used(sql, other, statement):
    sql.run("CREATE TABLE t (v int); CREATE TABLE u (v int); CREATE INDEX j ON u (v)")
    other.run(REFRESH)
    sql.run("CREATE INDEX i ON t (v)")
    assert other.outcome(statement) == "42P07"


def test_column_that_another_server_has_dropped_is_added(sql, other):
    sql.run("CREATE TABLE t (id int, v int)")
    other.run(REFRESH)
    sql.run("ALTER TABLE t DROP v")
    other.run("ALTER TABLE t ADD IF NOT EXISTS v text DEFAULT 'new'")
    assert sql.run(f"{REFRESH}; INSERT INTO t VALUES (1) RETURNING v") == [("new",)]


@pytest.mark.parametrize(
    ("first", "second", "probe"),
    [
        (
            "ALTER TYPE mood RENAME VALUE 'b' TO 'c'",
            "ALTER TYPE mood ADD VALUE IF NOT EXISTS 'b'",
            "SELECT 'b'::mood > 'c'",
        ),
        (
            "ALTER DOMAIN size ADD CONSTRAINT small CHECK (VALUE < 5)",
            "ALTER DOMAIN size DROP CONSTRAINT IF EXISTS small",
            "SELECT 9::size = 9",
        ),
        (
            "ALTER TYPE pair ADD ATTRIBUTE more int",
            "ALTER TYPE pair DROP ATTRIBUTE IF EXISTS more",
            "SELECT ROW(1)::pair IS NOT NULL",
        ),
        ("CREATE TYPE e AS ENUM ()", "DROP TYPE IF EXISTS e", "SELECT to_regtype('e') IS NULL"),
    ],
)
def test_conditions_on_shared_types(sql, other, first, second, probe):
    sql.run("CREATE TYPE mood AS ENUM ('a', 'b'); CREATE TYPE pair AS (n int)")
    sql.run("CREATE DOMAIN size AS int")
    for session in (sql, other):
        session.run("CALL martlet.share_types(current_schema)")
    sql.run(first)
    other.run(second)
    sql.run(REFRESH)
    assert (sql.value(probe), other.value(probe)) == ("t", "t")


@pytest.mark.parametrize(
    ("change", "write", "error"),
    [
        ("TABLE t DROP CONSTRAINT small", "INSERT INTO t (n) VALUES (9)", "23514"),
        ("TABLE t DROP CONSTRAINT small", "UPDATE t SET n = 9", "23514"),
        ("TABLE t DROP CONSTRAINT small", "COPY t (n) FROM PROGRAM 'echo 9'", "23514"),
        ("TABLE t ALTER n DROP NOT NULL", "INSERT INTO t DEFAULT VALUES", "23502"),
        ("TABLE t ALTER n SET DEFAULT 1", "WITH w AS (INSERT INTO t VALUES ('')) SELECT", "23502"),
        ("TABLE t ALTER s TYPE text", "INSERT INTO t VALUES ('long', 1)", "22001"),
        ("TABLE t ALTER s TYPE text", "WITH w AS (UPDATE t SET s = 'long') SELECT", "22001"),
        ("TABLE t ALTER n TYPE bigint", "INSERT INTO t (n) VALUES (-3000000000)", "22003"),
        ("TABLE t DROP CONSTRAINT t_s_key", "INSERT INTO t VALUES ('b', 1), ('b', 1)", "23505"),
        ("TABLE t ADD UNIQUE (n)", "INSERT INTO t TABLE t ON CONFLICT (n) DO NOTHING", "42P10"),
        ("DOMAIN size DROP CONSTRAINT low", "INSERT INTO t (n, d) VALUES (1, 9)", "23514"),
        ("TABLE t ADD w int", "CREATE INDEX ON t (w)", "42703"),
    ],
)
def test_loosened_definition_is_loaded(sql, other, change, write, error):
    sql.run("CREATE DOMAIN size AS int CONSTRAINT low CHECK (VALUE < 5)")
    sql.run("CREATE TABLE t (s varchar(2) UNIQUE, n int NOT NULL, d size)")
    sql.run("ALTER TABLE t ADD CONSTRAINT small CHECK (n < 5); INSERT INTO t VALUES ('a', 0)")
    other.run(REFRESH)
    assert other.outcome(write) == error
    sql.run(f"ALTER {change}")
    assert other.outcome(write) == "40001"
    other.run(write)


@pytest.mark.parametrize(
    ("change", "statement", "error"),
    [
        ("DROP TABLE child", "TRUNCATE parent", "0A000"),
        ("ALTER TABLE child DROP CONSTRAINT link", "TRUNCATE parent", "0A000"),
        ("ALTER TABLE parent ADD UNIQUE (v)", "CREATE TABLE t (v int {key})", "42830"),
        ("ALTER TABLE parent ADD UNIQUE (v)", "ALTER TABLE child ADD v int {key}", "42830"),
    ],
)
def test_outdated_parent_is_loaded(sql, other, change, statement, error):
    statement = statement.format(key="REFERENCES parent (v)")
    sql.run("CREATE TABLE parent (id int PRIMARY KEY, v int)")
    sql.run("CREATE TABLE child (id int CONSTRAINT link REFERENCES parent)")
    other.run(REFRESH)
    assert other.outcome(statement) == error
    sql.run(change)
    assert other.outcome(statement) == "40001"
    other.run(statement)


def test_outdated_parent_leaves_no_key_unenforced(sql, other):
    sql.run("CREATE TABLE parent (v int)")
    other.run(f"{REFRESH}; SET martlet.unenforced_foreign_keys = on")
    sql.run("ALTER TABLE parent ADD UNIQUE (v)")
    create = "CREATE TABLE child (v int REFERENCES parent (v))"
    assert other.outcome(create) == "40001"
    other.run(create)
    assert other.outcome("INSERT INTO child VALUES (1)") == "23503"


@pytest.mark.parametrize("call", ["", "current_schema"])
def test_refresh_may_fail_on_a_problem(sql, other, schema, call):
    # Without a name, a refresh takes all schemas that its role may use.
    other.run(f"CREATE ROLE {schema}_job; GRANT ALL ON SCHEMA {schema} TO {schema}_job")
    other.run(f"GRANT EXECUTE ON PROCEDURE martlet.refresh TO {schema}_job; SET ROLE {schema}_job")
    strict = f"CALL martlet.refresh_or_fail({call})"
    function = "CREATE FUNCTION f() RETURNS int RETURN 1"
    sql.run(f"{function}; CREATE TABLE t (v int DEFAULT f()); CREATE TABLE u (v int)")
    error = other.error(strict)
    assert (error.state, 'cannot load table "t"' in str(error)) == ("42883", True)
    assert other.outcome("TABLE u") == "42P01"
    other.run("CALL martlet.refresh(current_schema); TABLE u")
    other.run(f"{function}; {strict}; CREATE VIEW seen AS TABLE t")
    sql.run("DROP TABLE t; CREATE TABLE t (v int)")
    assert other.outcome(strict) == "2BP01"
