"""A schema above its storage quota."""

import pytest
from harness import until
from sessions import Session


def exceed(node, schema):
    node.succeed("PUT", "/v1/quotas/shop", {"space": "kv", "prefix": f"{schema}/", "bytes": 1})
    until(lambda: node.get("/v1/quotas")["quotas"][0]["exceeded"], "the quota is exceeded")


def test_rows_are_read_and_deleted_above_a_quota(start, schema):
    node = start()
    with Session() as sql:
        sql.attach(schema, node.url)
        sql.run("CREATE TABLE t (id int PRIMARY KEY, u int UNIQUE, v int); CREATE INDEX ON t (v)")
        sql.run("CREATE TABLE c (id int PRIMARY KEY, t int REFERENCES t ON DELETE CASCADE)")
        sql.run("INSERT INTO t SELECT i, i, i FROM generate_series(1, 20) i")
        sql.run("INSERT INTO c VALUES (1, 1), (2, 2)")
        exceed(node, schema)
        for statement in ("INSERT INTO t VALUES (0, 0, 0)", "UPDATE t SET v = 0 WHERE id = 1"):
            error = sql.error(statement)
            assert error.state == "53100"
            assert "martlet quota set" in error.hint
        # The expired lock of a migration leaves a table without guards.
        node.succeed("POST", "/v1/delete-range", {"prefix": f"{schema}/.guards/"})
        sql.run("DELETE FROM t WHERE id = 1")
        sql.run("BEGIN; SELECT * FROM c FOR UPDATE; DELETE FROM c; COMMIT")
        assert sql.value("SELECT count(*) FROM t") == "19"
        sql.run("DELETE FROM t")
        assert sql.value("SELECT count(*) FROM t") == "0"


# Above 20,000 keys, a table is marked first and emptied after the commit.
@pytest.mark.parametrize("rows", [20, pytest.param(10_100, marks=pytest.mark.long)])
def test_tables_are_emptied_and_dropped_above_a_quota(start, schema, rows):
    node = start()
    with Session() as sql:
        sql.attach(schema, node.url)
        for name in "tu":
            sql.run(f"CREATE TABLE {name} (id serial PRIMARY KEY, v int)")
            sql.run(f"CREATE INDEX {name}_v ON {name} (v)")
            sql.run(f"INSERT INTO {name} SELECT i, i FROM generate_series(1, {rows}) i")
        sql.run("CREATE TYPE mood AS ENUM ('glad')")
        sql.run("CREATE TABLE c (id serial PRIMARY KEY, t int REFERENCES t, m mood)")
        sql.run("CREATE INDEX c_t ON c (t); INSERT INTO c (t) VALUES (1)")
        exceed(node, schema)
        assert sql.error("CREATE INDEX ON c (t, id)").state == "53100"
        sql.run("DROP INDEX c_t")
        sql.run("TRUNCATE t CASCADE")
        assert sql.value("SELECT count(*) FROM t") == "0"
        for name in "ctu":
            sql.run(f"DROP TABLE {name}")
            assert node.get(f"/v1/count?prefix={schema}/{name}")["count"] == 0
