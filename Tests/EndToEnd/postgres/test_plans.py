"""The planner uses keys, indexes and sizes, and its plans return the rows of a local table."""

import json


def plan(sql, query):
    return "\n".join(line for (line,) in sql.run(f"EXPLAIN {query}"))


def test_planner_knows_keys_and_sizes(sql):
    def rows(query):
        return json.loads(sql.value(f"EXPLAIN (FORMAT JSON) {query}"))[0]["Plan"]["Plan Rows"]

    sql.run("CREATE TABLE t (id int PRIMARY KEY, parent int); CREATE TEMP TABLE own (id int)")
    sql.run("INSERT INTO t SELECT generate_series(1, 2000), 1")
    assert 1500 < rows("TABLE t") < 3000
    assert rows("SELECT FROM t JOIN t p ON p.id = t.parent") == rows("TABLE t")
    assert "Join" not in plan(sql, "SELECT t.id FROM t LEFT JOIN t p ON p.id = t.parent")
    sql.run("VACUUM ANALYZE t, own, t")
    assert rows("SELECT FROM t WHERE parent = 1") == 2000
