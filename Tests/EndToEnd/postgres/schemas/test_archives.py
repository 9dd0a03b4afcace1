"""Tables that are restored from an archive, at moments in the middle of their changes."""

import contextlib
import random

import pytest
from archives import Archive, present, stop
from harness import Programs
from sessions import Session

ROWS = "SELECT * FROM t ORDER BY id"


@pytest.mark.long
def test_tables_come_back_with_their_indexes(new_cluster, start, schema, tmp_path):
    cluster = new_cluster(1)
    node = cluster[0]
    # The rows and their indexes are in different regions.
    cluster.split(f"{schema}/t/", "kv")
    with Session() as sql, contextlib.closing(Programs(tmp_path, node.url)) as programs:
        sql.attach(schema, node.url)
        sql.run("CREATE TABLE t (id serial PRIMARY KEY, name text UNIQUE, score int)")
        sql.run("INSERT INTO t (name, score) SELECT n, n % 7 FROM generate_series(1, 2000) n")
        archive = Archive(programs, tmp_path / "archive")
        writer = archive.start([node])
        archive.catch_up(writer, node)
        states = [(present(node), sql.run(ROWS))]
        for statement in (
            "UPDATE t SET name = name || '!' WHERE score = 2",
            "CREATE INDEX ON t (score)",
            "DELETE FROM t WHERE score = 3; INSERT INTO t (name, score) VALUES ('new', 3)",
        ):
            sql.run(statement)
            states.append((present(node), sql.run(ROWS)))
        stop(writer)
        sql.run(f"CALL martlet.detach('{schema}')")
    within = [random.randint(states[0][0], states[-1][0]) for _ in range(4)]
    for moment in [version for version, _ in states] + within:
        goal = start()
        archive.restore(goal, "--at", moment)
        with Session() as sql:
            sql.attach(schema, goal.url)
            before = [rows for version, rows in states if version <= moment][-1]
            after = next(rows for version, rows in states if version >= moment)
            assert sql.run(ROWS) in (before, after)
            assert sql.run("SELECT martlet.check('t')") == []
            assert sql.outcome("INSERT INTO t (name) VALUES ('1')") == "23505"
            assert int(sql.value("INSERT INTO t (name) VALUES ('next') RETURNING id")) > 2000
            sql.run(f"CALL martlet.detach('{schema}')")
        goal.stop()
