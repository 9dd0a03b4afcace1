"""What local tables cannot show of the kinds of indexes, and of a new primary key."""

import json
import os

import pytest
from migrating import checksum, count_keys, fill
from servers import Server
from sessions import REFRESH, Session, request


def plan(session, query):
    return str(session.run(f"EXPLAIN {query}"))


@pytest.mark.parametrize("rows", [20, pytest.param(10_400, marks=pytest.mark.long)])
@pytest.mark.parametrize("form", ["{}", "BEGIN; {}; COMMIT"])
def test_partial_index_has_only_its_rows(sql, other, schema, rows, form):
    sql.run("CREATE TABLE t (id int PRIMARY KEY, v int, is_open bool)")
    fill(sql.run, "t", "n, n / 2, n % 2 = 0", rows)
    sql.run(form.format("CREATE UNIQUE INDEX i ON t (v) WHERE is_open"))
    other.run(REFRESH)
    other.run("UPDATE t SET is_open = NULL WHERE id = 2")
    assert other.outcome("UPDATE t SET is_open = true WHERE id = 5") == "23505"
    assert count_keys(f"{schema}/t.") == rows // 2 - 1
    assert "lookup using i" in plan(other, "SELECT FROM t WHERE v = 3 AND is_open")
    assert "using i" not in plan(other, "SELECT FROM t WHERE v = 3")
    assert sql.run("SELECT martlet.check('t')") == []


def test_declared_index_has_no_entries(sql, schema):
    sql.run("CREATE TABLE t AS SELECT ARRAY[1] v; CREATE INDEX ON t USING gin (v)")
    sql.run("INSERT INTO t TABLE t")
    assert "only declared" in sql.notices[0]
    listed = sql.run("SELECT state, method FROM martlet.indexes WHERE schema = current_schema")
    assert (listed, count_keys(f"{schema}/t.")) == ([("declared", "gin")], 0)


def test_predicate_follows_its_type(sql, schema):
    sql.run("CREATE TYPE mood AS ENUM ('a', 'b'); CREATE TABLE t (v int, m mood)")
    sql.run("CREATE UNIQUE INDEX ON t (v) WHERE m = 'b'; ALTER TYPE mood RENAME TO state")
    sql.run("ALTER TYPE state RENAME VALUE 'b' TO 'c'; CREATE TEMP VIEW entry AS TABLE t")
    sql.run(f"CREATE ROLE {schema}; GRANT ALL ON entry TO {schema}; SET ROLE {schema}")
    sql.run("INSERT INTO entry VALUES (1, 'a'), (1, 'a'), (1, 'c')")
    assert sql.outcome("INSERT INTO entry VALUES (1, 'c')") == "23505"


@pytest.mark.parametrize("rows", [20, pytest.param(5100, marks=pytest.mark.long)])
def test_replaced_primary_key_becomes_the_row_key(sql, other, rows):
    sql.run("CREATE TABLE t (id int PRIMARY KEY, v int); CREATE INDEX ON t (id) WHERE v < -9")
    fill(sql.run, "t", "n, -n", rows)
    before = other.run(f"{REFRESH}; {checksum('t')}")
    sql.run("ALTER TABLE t DROP CONSTRAINT t_pkey, ADD PRIMARY KEY (v)")
    assert other.run(f"{REFRESH}; {checksum('t')}") == before
    assert "key lookup" in plan(other, "SELECT FROM t WHERE v = -3")
    assert sql.run("SELECT martlet.check('t')") == []


@pytest.mark.parametrize("rows", [20, pytest.param(5100, marks=pytest.mark.long)])
@pytest.mark.parametrize("form", ["{}", "BEGIN; {}; COMMIT"])
def test_unique_expression_holds_on_all_servers(sql, other, schema, rows, form):
    sql.run("CREATE TABLE t (id int PRIMARY KEY, email text)")
    fill(sql.run, "t", "n, 'User' || n", rows)
    other.run(REFRESH)
    sql.run(form.format("CREATE UNIQUE INDEX i ON t (lower(email))"))
    assert other.outcome("INSERT INTO t VALUES (0, 'USER7')") == "40001"
    assert "Key (lower(email))=(user7)" in str(other.error("INSERT INTO t VALUES (0, 'USER7')"))
    assert "lookup using i" in plan(other, "SELECT FROM t WHERE lower(email) = 'user7'")
    assert (count_keys(f"{schema}/t."), sql.run("SELECT martlet.check('t')")) == (rows, [])


@pytest.mark.parametrize("elements", ["(abs(v))", "(v) NULLS NOT DISTINCT"])
def test_description_has_the_oldest_format_that_expresses_it(sql, schema, elements):
    path = f"/v1/kv/{schema}/.tables/t"
    sql.run(f"CREATE TABLE t (v int); CREATE UNIQUE INDEX i ON t {elements}")
    assert request("GET", path).json()["format"] == 4
    sql.run("DROP INDEX i")
    assert request("GET", path).json()["format"] == 1


def test_database_with_another_locale_does_not_use_an_index(sql, schema):
    """History: (1) A creates a unique index on lower(email); (2) B has another locale, and writes
    other entries. So the description names the locale, and B refuses to write the table."""
    sql.run("CREATE TABLE t (s text); CREATE UNIQUE INDEX ON t (lower(s))")
    sql.run('CREATE TABLE u (s text); CREATE UNIQUE INDEX ON u (lower(s COLLATE "C"))')
    sql.run("CREATE INDEX ON u (s) WHERE s IN ('a', 'b') OR s <> '' OR s LIKE 'a%'")
    sql.run("CREATE UNIQUE INDEX ON u (md5(s)) WHERE char_length(trim(s) || 'a') > 1")
    sql.run("CREATE TABLE p (n int, s text); CREATE UNIQUE INDEX ON p (n) WHERE s ILIKE 'é'")
    sql.run("INSERT INTO t VALUES ('É'); INSERT INTO p VALUES (1, 'É')")
    with Server() as server, Session(server.host) as first:
        first.run("CREATE DATABASE unicode TEMPLATE template0 LOCALE 'C.utf8'")
        with Session(server.host, database="unicode") as other:
            other.run("CREATE EXTENSION martlet")
            other.attach(schema, os.environ["MARTLET_URL"])
            assert other.run("SELECT s FROM t WHERE lower(s) = 'é'") == [("É",)]
            assert other.outcome("INSERT INTO t VALUES ('É')") == "55000"
            other.run("INSERT INTO u VALUES ('É')")
            assert other.run("SELECT s FROM p WHERE n = 1 AND s ILIKE 'é'") == [("É",)]
            assert other.outcome("DELETE FROM p") == "55000"


def test_index_gets_a_locale_only_with_new_entries(sql, schema):
    path = f"/v1/kv/{schema}/.tables/t"
    sql.run("CREATE TABLE t (n int, s text); CREATE INDEX ON t (n) WHERE s > 'a'")
    earlier = request("GET", path).json()
    del earlier["indexes"][0]["locale"]
    assert request("PUT", path, json.dumps(earlier)).status < 300
    sql.run(REFRESH)
    for change, has_locale in [
        ("RENAME s TO name", False),
        ("ALTER n TYPE bigint", False),
        ("ALTER name TYPE varchar(9)", True),
        ("RENAME name TO s", True),
        ('ALTER s TYPE text COLLATE "C"', False),
    ]:
        sql.run(f"ALTER TABLE t {change}")
        assert ("locale" in request("GET", path).json()["indexes"][0]) == has_locale, change
