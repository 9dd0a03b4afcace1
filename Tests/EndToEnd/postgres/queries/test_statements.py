"""Statements give the same results as on local tables, and the manual's example runs."""

import os

import pytest
from harness.pages import blocks
from sessions import STATEMENTS, Session, identifier, literal, psql

TEXTS = [
    *"/.%\\\"' \n\t\x01\x7f?#&+~é🐦\u2028\ufeff",
    *["a", "A", "a/b", "a%2Fb", "a.b", "..", "../a", ".tables", "null", "e\u0301", "%s", "$$"],
    *["a\r\nb: c", '","x":"', "'); SELECT 1; --", "\\u0000"],
]


@pytest.mark.parametrize("path", sorted(STATEMENTS.glob("*.sql")), ids=lambda p: p.stem)
def test_same_output_as_local_tables(sql, other, schema, path):
    sql.run(f"CREATE SCHEMA local_{schema}")
    local, stored = (
        psql(path.read_text("utf-8"), name, "-aA", "-v", "VERBOSITY=sqlstate").splitlines()
        for name in (f"local_{schema}", schema)
    )
    assert "ERROR:  42601" not in local
    assert [line for line in stored if line != "WARNING:  01000"] == local
    other.run("CALL martlet.refresh(current_schema)")
    for (table,) in sql.run(
        f"SELECT table_name FROM information_schema.tables WHERE table_schema = '{schema}'"
    ):
        assert sql.run(f"SELECT martlet.check('{table}')") == []
        for query in (f"TABLE {table}", f"SELECT martlet.catalog('{table}')"):
            assert other.run(query) == sql.run(query)


def test_example_of_the_manual():
    output = psql(blocks("tables/sql.md", "sql")[0], "shop", "-v", "ON_ERROR_STOP=1")
    assert "Martlet: index lookup using users_email_key" in output
    assert '"email":"ada@example.org","balance":' in output


def test_examples_of_locks_and_migrations(sql, schema):
    sql.run("CREATE TABLE users (email text PRIMARY KEY)")
    sql.run("INSERT INTO users VALUES ('ada')")
    for page in ("tables/sql.md#locks", "tables/sql-migrations.md"):
        psql(blocks(page, "sql")[0], schema, "-v", "ON_ERROR_STOP=1")
    assert sql.run("SELECT id, address FROM jobs, users WHERE active") == [("2", "ada")]


def test_values_with_any_characters(sql):
    sql.run("CREATE TABLE t (a text, b text, c text, PRIMARY KEY (a, b), UNIQUE (b, a))")
    sql.run("CREATE INDEX ON t (c)")
    texts = ["", *TEXTS]
    each = f"unnest(ARRAY[{', '.join(map(literal, texts))}])"
    sql.run(f"INSERT INTO t SELECT a, b, b FROM {each} a, {each} b")
    for text in texts:
        value = literal(text)
        assert sql.run(f"TABLE t INTERSECT SELECT {value}, '', ''") == [(text, "", "")]
        assert sql.value(f"SELECT c FROM t WHERE a = {value} AND b = {value}") == text
        for column in "abc":
            found = sql.run(f"SELECT {column} FROM t WHERE {column} = {value}")
            assert found == [(text,)] * len(texts)
        assert sql.value(f"SELECT count(*) FROM t WHERE a = {value}") == str(len(texts))
        assert sql.error(f"INSERT INTO t VALUES ({value}, {value})").state == "23505"
    assert sql.run("SELECT martlet.check('t')") == []


def test_identifiers_with_any_characters(second_server):
    schema = "a/b.c \"%'é"
    with Session() as sql, Session(second_server.host) as other:
        sql.attach(schema, os.environ["MARTLET_URL"])
        for text in TEXTS:
            name, value = identifier(text), literal(text)
            sql.run(
                f"CREATE TABLE {name} (id serial PRIMARY KEY, "
                f"{name} text UNIQUE DEFAULT {value} CONSTRAINT {name} CHECK ({name} = {value}))"
            )
            sql.run(f"INSERT INTO {name} DEFAULT VALUES")
        other.attach(schema, os.environ["MARTLET_URL"])
        for text in TEXTS:
            name = identifier(text)
            assert other.run(f"SELECT * FROM {name} WHERE {name} = {literal(text)}") == [
                ("1", text)
            ]
            assert other.error(f"INSERT INTO {name} DEFAULT VALUES").state == "23505"
            assert other.error(f"INSERT INTO {name} VALUES (9, 'else')").state == "23514"
            other.run(f"DROP TABLE {name}")
        sql.run("CALL martlet.refresh(current_schema)")
        assert sql.error("TABLE a").state == "42P01"
