"""Patches of rows through HTTP, and the repair of a value that does not fit its column."""

import json

import pytest
from migrating import fill
from sessions import request

# More than a change of a schema writes in its commit.
ROWS = 5100


def increment(schema, row, column, delta):
    steps = json.dumps([{"op": "increment", "path": f"/{column}", "value": delta}])
    headers = {"Content-Type": "application/json-patch+json"}
    response = request("PATCH", f"/v1/kv/{schema}/t/{row:019}", steps, headers)
    assert response.status in (200, 204), response.body


def stored(schema, row):
    return request("GET", f"/v1/kv/{schema}/t/{row:019}").json()


@pytest.fixture
def large(sql):
    sql.run("CREATE TABLE t (id int PRIMARY KEY)")
    fill(sql.run, "t", "n", ROWS)


def test_increment_counts_the_default_of_a_new_column(sql, schema, large):
    sql.run("BEGIN; ALTER TABLE t ADD credit int DEFAULT 100, ADD price numeric DEFAULT 0.5")
    sql.run("UPDATE t SET credit = NULL WHERE id = 2; COMMIT")
    for row, column in [(1, "credit"), (ROWS, "credit"), (ROWS, "price")]:
        increment(schema, row, column, 1)
    changed = sql.run("SELECT * FROM t WHERE credit IS DISTINCT FROM 100 ORDER BY id")
    assert changed == [("1", "101", "0.5"), ("2", None, "0.5"), (str(ROWS), "101", "1.5")]


def test_only_numbers_are_filled_and_vacuum_catches_up(sql, schema, large):
    sql.run("ALTER TABLE t ADD zero int DEFAULT 0, ADD s text DEFAULT '5', ADD b bool DEFAULT true")
    sql.run("SET martlet.fill_defaults = off; ALTER TABLE t ADD credit int DEFAULT 100")
    assert stored(schema, ROWS) == {"id": ROWS}
    sql.run("RESET martlet.fill_defaults")
    sql.run("VACUUM t")
    assert stored(schema, ROWS) == {"id": ROWS, "credit": 100}


def test_failed_fill_is_reported(sql, schema, large):
    request("PUT", f"/v1/kv/{schema}/t/{ROWS:019}", "no row")
    sql.run("ALTER TABLE t ADD credit int DEFAULT 100")
    assert "may still lack the default" in sql.notices[-1]


@pytest.mark.parametrize(
    ("kind", "delta"),
    [("numeric(10,2)", 3.3000000000000003), ("numeric(3,2)", 10), ("int", 2**31), ("int", 0.5)],
)
def test_update_replaces_a_value_that_does_not_fit(sql, schema, kind, delta):
    sql.run(f"CREATE TABLE t (id int PRIMARY KEY, n {kind} NOT NULL, note text)")
    sql.run("INSERT INTO t VALUES (1, 1, 'kept')")
    increment(schema, 1, "n", delta)
    for statement in ["TABLE t", "UPDATE t SET n = n + 1", "UPDATE t SET note = ''"]:
        assert sql.outcome(statement).startswith("22")
    sql.run("UPDATE t SET n = 4 WHERE id = 1")
    assert sql.run("SELECT n = 4, note FROM t") == [("t", "kept")]
