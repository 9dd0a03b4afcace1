"""A change of a type, function or collation reaches the tables that use it, or is refused."""

import pytest

OBJECTS = """CREATE TYPE mood AS ENUM ('new'); CREATE TYPE pair AS (m mood, n int);
    CREATE DOMAIN size AS int; CREATE DOMAIN required AS int NOT NULL;
    CREATE COLLATION plain FROM "C"; CREATE FUNCTION one() RETURNS int IMMUTABLE RETURN 1"""


@pytest.fixture
def table(sql, other):
    sql.run(
        f"{OBJECTS}; CREATE TABLE t (id int DEFAULT one() CHECK (id >= one()), p pair[], "
        "s size UNIQUE, c text COLLATE plain); "
        """INSERT INTO t VALUES (1, '{"(new,1)"}', 5, 'x'), (2, NULL, NULL, NULL)"""
    )
    other.run(f"{OBJECTS}; CALL martlet.refresh(current_schema)")


def test_change_that_contradicts_the_rows_fails(sql, schema, table):
    rows = sql.run("TABLE t")
    for change, state in [
        ("ALTER TYPE mood RENAME VALUE 'new' TO 'open'", "0A000"),
        ("ALTER TYPE pair ADD ATTRIBUTE more int", "0A000"),
        ("ALTER TYPE pair DROP ATTRIBUTE n", "0A000"),
        ("ALTER TYPE pair ALTER ATTRIBUTE n TYPE date", "0A000"),
        ("DROP TYPE mood CASCADE", "0A000"),
        ("CREATE TABLE u AS SELECT t FROM t; ALTER TABLE t ADD more int", "0A000"),
        ("ALTER DOMAIN size ADD CHECK (VALUE < 5)", "23514"),
        ("ALTER DOMAIN size SET NOT NULL", "23502"),
        ("ALTER TABLE t ADD more required", "23502"),
        (f"CREATE ROLE {schema}; ALTER TABLE t OWNER TO {schema}; DROP OWNED BY {schema}", "0A000"),
    ]:
        assert sql.outcome(change) == state, change
    sql.run("ALTER TYPE mood ADD VALUE 'old'; ALTER DOMAIN size ADD CHECK (VALUE < 6)")
    assert sql.run("TABLE t") == rows


def test_renames_and_cascades_reach_the_description(sql, other, table):
    for change in [
        "ALTER TYPE pair RENAME TO couple",
        "ALTER FUNCTION one RENAME TO unit",
        "ALTER COLLATION plain RENAME TO simple",
        "DROP FUNCTION unit CASCADE",
        "DROP DOMAIN size CASCADE",
        "DROP COLLATION simple CASCADE",
    ]:
        for session in (sql, other):
            session.run(change)
            session.run("CALL martlet.refresh(current_schema)")
        assert sql.run("TABLE t") == other.run("TABLE t")
    assert other.run("INSERT INTO t VALUES (0) RETURNING *") == [("0", None)]
