"""The planner uses keys, indexes and sizes, and its plans return the rows of a local table."""

import json
import random

import pytest
from sessions import literal


def plan(sql, query):
    return "\n".join(line for (line,) in sql.run(f"EXPLAIN {query}"))


def test_planner_knows_keys_and_sizes(sql):
    def rows(query):
        return json.loads(sql.value(f"EXPLAIN (FORMAT JSON) {query}"))[0]["Plan"]["Plan Rows"]

    sql.run("CREATE TABLE t (id int PRIMARY KEY, parent int); CREATE TEMP TABLE own (id int)")
    sql.run("INSERT INTO t SELECT generate_series(1, 2000), 1")
    assert 1000 < rows("TABLE t") < 9000
    assert rows("SELECT FROM t JOIN t p ON p.id = t.parent") == rows("TABLE t")
    assert "Join" not in plan(sql, "SELECT t.id FROM t LEFT JOIN t p ON p.id = t.parent")
    sql.run("VACUUM ANALYZE t, own, t")
    assert rows("SELECT FROM t WHERE parent = 1") == 2000


@pytest.fixture
def keyed(sql):
    for table in ("TABLE t", "TEMP TABLE own"):
        sql.run(f"CREATE {table} (a int, b int, u text UNIQUE, n int, PRIMARY KEY (a, b))")
    sql.run("INSERT INTO t SELECT i / 3, i % 3, nullif(i, 4), 0 FROM generate_series(0, 20) i")
    sql.run("INSERT INTO own TABLE t")


def test_or_uses_the_keys(sql, keyed):
    for condition in [
        "a = 1 OR 2 = a OR a = 1",
        "a = 1 OR a = 5000000000",
        "u = '3' OR u = (SELECT '5')",
        "u = '3' OR a = 1",
        "(a, b) IN ((1, 1), (2, 0))",
        "a = 1 AND n = 1 OR u IN ('3', '9')",
    ]:
        for result in ("*", "count(*), sum(b)"):
            query = f"SELECT {result} FROM {{}} WHERE {condition}".format
            assert "full scan" not in plan(sql, query("t")), condition
            assert sorted(sql.run(query("t"))) == sorted(sql.run(query("own")))


def test_union_rechecks_a_changed_row(sql, peer, keyed):
    update = "UPDATE t SET n = n + 1 WHERE (a, b) = (0, 0) OR u = '9' RETURNING n"
    assert "Append" in plan(sql, update)
    sql.run(f"BEGIN; {update}")
    assert sql.blocks(peer, update)
    sql.run("COMMIT")
    assert peer.receive() == [("2",), ("2",)]


@pytest.mark.parametrize("size", [300, pytest.param(1900, marks=pytest.mark.long)])
def test_text_and_uuid_are_read_in_order(sql, size):
    chance, letters = random.Random(size), [*map(chr, range(1, 128)), "é", "🐦"]
    stems = ["", "a", "a-", "a ", "user/"]
    texts = {chance.choice(stems) + "".join(chance.choices(letters, k=2)) for _ in range(size)}
    rows = ", ".join(f"({literal(text)})" for text in sorted(texts) + stems[:2])
    sql.run("CREATE TABLE t (k text PRIMARY KEY, u varchar UNIQUE, g text, id uuid NOT NULL)")
    sql.run("CREATE INDEX ON t (g, id); CREATE UNIQUE INDEX ON t (id)")
    sql.run(
        "INSERT INTO t SELECT k, nullif(k, 'a'), nullif(left(k, 1), 'u'), md5(k)::uuid "
        f"FROM (VALUES {rows}) v (k)"
    )
    sql.run("BEGIN; UPDATE t SET k = '+++' || k WHERE k LIKE '%z'")
    sql.run("CREATE TEMP TABLE own AS TABLE t")
    for order in ["k", "k DESC", "u", "g, id", "g DESC, id DESC", "id"]:
        query = f"SELECT * FROM {{}} ORDER BY {order} LIMIT {{}}".format
        assert "Sort" not in plan(sql, query("t", 3)), order
        found = sql.run(f"SET enable_sort = off; {query('t', 9999)}")
        assert found == sql.run(f"RESET enable_sort; {query('own', 9999)}"), order
    query = "SELECT k FROM {} WHERE id > md5('a')::uuid ORDER BY id LIMIT 5".format
    assert "index range" in plan(sql, query("t"))
    assert sql.run(query("t")) == sql.run(query("own"))
