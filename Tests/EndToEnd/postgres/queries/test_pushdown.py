"""The nodes filter and aggregate, and no result depends on whether they do."""

import json
import re

import pytest
from sessions import request

ROWS = 3000


@pytest.fixture
def orders(sql):
    sql.run(
        "CREATE TABLE t (id int PRIMARY KEY, channel varchar(4), amount numeric(8,2), "
        "size smallint NOT NULL, code char(2), day date, note jsonb)"
    )
    sql.run(
        "INSERT INTO t SELECT i, (ARRAY['air', 'rail', NULL])[i % 3 + 1], i * 0.01, i % 7, 'x', "
        f"date '2026-01-01' + i % 30, 'null' FROM generate_series(1, {ROWS}) i"
    )


def rows_from_nodes(sql, query):
    """The most rows that PostgreSQL has received for one scan."""
    plan = sql.value(f"EXPLAIN (ANALYZE, FORMAT JSON) {query}")
    sent, dropped = (
        max(map(int, re.findall(rf'"{name}": (\d+)', plan)), default=0)
        for name in ("Actual Rows", "Rows Removed by Filter")
    )
    return sent + dropped


def without_pushdown(sql, query):
    sql.run("SET martlet.pushdown = off")
    outcome = sql.outcome(query)
    sql.run("RESET martlet.pushdown")
    return outcome


def test_only_results_leave_the_nodes(sql, orders):
    for query, line, most in [
        ("id FROM t WHERE amount < 0.105 AND size <> 0", "Filter: amount < 0.105 AND size <> 0", 9),
        ("id FROM t WHERE size IN (1, 2) AND channel IS NULL", "AND channel IS NULL", 286),
        ("id FROM t WHERE channel LIKE 'ra%' AND id > 2700", "channel ^@ 'ra'", 100),
        ("id FROM t WHERE size = 3 ORDER BY id LIMIT 2", "Martlet Limit: 2", 2),
        ("* FROM t WHERE day = '2026-01-02' AND size = 1", "Martlet Filter: day = ", 15),
        ("id FROM t WHERE amount = 0.07 FOR UPDATE", "Martlet Filter: amount = 0.07", 1),
        ("sum(amount), avg(size), min(day), count(channel) FROM t", "aggregates of t by full", 1),
        ("count(*) FROM t WHERE id > 5 AND size = 2", "aggregates of t by key range", 1),
        ("channel, code, max(id) FROM t GROUP BY 1, 2 ORDER BY 1", "aggregates of t", 3),
        ("size FROM t GROUP BY size HAVING sum(id) % 2 = 0 ORDER BY 1", "aggregates of t", 7),
    ]:
        query = f"SELECT {query}"
        assert line in "\n".join(row for (row,) in sql.run(f"EXPLAIN VERBOSE {query}")), query
        assert sql.run(query) == without_pushdown(sql, query) != [], query
        assert rows_from_nodes(sql, query) <= most, query


def test_pages_are_merged_with_own_writes(sql, orders):
    sql.run("BEGIN; UPDATE t SET size = 6 - size WHERE id % 5 = 0; DELETE FROM t WHERE id % 9 = 0")
    sql.run("INSERT INTO t (id, size) VALUES (0, 1), (5000, 1)")
    for query in [
        "SELECT id FROM t WHERE size < 4 ORDER BY id",
        "SELECT * FROM t WHERE size = 1 ORDER BY id",
        "SELECT size, sum(amount) FROM t GROUP BY size ORDER BY size",
    ]:
        assert sql.run(query) == without_pushdown(sql, query)


def test_update_keeps_members_that_are_no_columns(sql, schema, orders):
    path = f"/v1/kv/{schema}/t/{1:019}"
    request("PUT", path, '{"id":1,"size":99,"more":[1]}')
    sql.run("UPDATE t SET size = 98 WHERE size = 99")
    assert json.loads(request("GET", path).body) == {"id": 1, "size": 98, "more": [1]}


def test_values_that_the_nodes_cannot_judge(sql, schema, orders):
    key = f"{schema}/t/{ROWS - 1:019}"
    for members, query, fits in [
        ('"size":1,"amount":"NaN"', "SELECT sum(amount) FROM t", True),
        ('"size":1,"amount":"NaN"', "SELECT id FROM t WHERE amount > 5 ORDER BY id", True),
        ('"size":1,"day":"infinity"', "SELECT max(day) FROM t", True),
        ('"size":1,"code":"x "', "SELECT code, count(*) FROM t GROUP BY code", True),
        ('"size":1,"code":"x "', "SELECT id FROM t WHERE code = 'x' ORDER BY id", True),
        ('"size":"1"', "SELECT id FROM t WHERE size = 1", False),
        ('"size":1,"amount":0.001', "SELECT sum(amount) FROM t", False),
        ('"size":40000', "SELECT sum(size) FROM t", False),
        ('"size":null', "SELECT sum(size) FROM t", False),
        ('"size":1,"channel":"truck"', "SELECT channel FROM t GROUP BY channel", False),
    ]:
        request("PUT", f"/v1/kv/{key}", f'{{"id":{ROWS - 1},{members}}}')
        assert sql.outcome(query) == without_pushdown(sql, query), query
        if fits:
            assert sql.run(query)
        else:
            assert key in str(sql.error(query))


def test_columns_with_the_names_of_a_query(sql):
    sql.run("CREATE TABLE a (_key int, v int); CREATE TABLE b (a0 int, a1 int, count int)")
    sql.run("INSERT INTO a VALUES (1, 2); INSERT INTO b VALUES (3, 4, 5)")
    assert sql.run("SELECT _key FROM a WHERE v = 2") == [("1",)]
    assert sql.run("SELECT a1, sum(a0), count(count) FROM b GROUP BY a1") == [("4", "3", "1")]


def test_a_column_with_a_dot_is_no_member_of_another(sql):
    sql.run('CREATE TABLE d (a jsonb, "a.b" int)')
    sql.run("""INSERT INTO d VALUES ('{"b":7}', NULL), ('{"b":7}', 1)""")
    query = 'SELECT sum("a.b") FROM d'
    assert "aggregates of d" in "\n".join(row for (row,) in sql.run(f"EXPLAIN VERBOSE {query}"))
    assert sql.run(query) == [("1",)]


@pytest.mark.long
def test_many_groups_and_a_long_search(sql):
    sql.run("CREATE TABLE t (id int PRIMARY KEY, v int); SET martlet.batch_rows = 5000")
    sql.run("COPY t (id) FROM PROGRAM 'seq 120000'; INSERT INTO t VALUES (120001, 1)")
    assert sql.run("SELECT id FROM t WHERE v = 1") == [("120001",)]
    groups = "SELECT id, count(*) FROM t WHERE id < 12000 AND v IS NULL GROUP BY id"
    assert len(sql.run(groups)) == 11999
