"""Several PostgreSQL servers share the tables, and none of them has anything to lose."""

import json
import os
import random
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from harness import until
from servers import Server
from sessions import Session, request


def test_crash_and_loss_of_a_server_lose_no_row(sql, schema):
    url = os.environ["MARTLET_URL"]
    with Server() as server:
        with server.attached(schema, url) as doomed:
            doomed.run("CREATE TABLE t (id serial PRIMARY KEY, v text UNIQUE)")
            doomed.run("INSERT INTO t (v) VALUES ('committed')")
            doomed.run("BEGIN; UPDATE t SET v = 'open'; INSERT INTO t (v) VALUES ('new')")
            server.crash()
        server.start()
        with Session(server.host) as recovered:
            recovered.run(f"INSERT INTO {schema}.t (v) VALUES ('new')")
    sql.attach(schema, url)
    assert sql.run("SELECT v FROM t ORDER BY id") == [("committed",), ("new",)]
    assert sql.error("INSERT INTO t (v) VALUES ('new')").state == "23505"
    assert sql.value("INSERT INTO t (v) VALUES ('last') RETURNING id > 3") == "t"


@pytest.mark.parametrize("level", ["READ COMMITTED", "REPEATABLE READ"])
@pytest.mark.parametrize("change", ["CREATE INDEX ON t (v)", "DROP TABLE t"])
@pytest.mark.parametrize("has_guards", [True, False])
@pytest.mark.usefixtures("lost_locks")
def test_commit_with_an_old_description_fails(sql, other, schema, level, change, has_guards):
    sql.run("CREATE TABLE t (id int PRIMARY KEY, v int)")
    if not has_guards:
        body = json.dumps({"prefix": f"{schema}/.guards/"})
        response = request("POST", "/v1/delete-range", body, {"Content-Type": "application/json"})
        assert response.status == 200
    other.run("CALL martlet.refresh(current_schema)")
    sql.run(f"BEGIN ISOLATION LEVEL {level}; INSERT INTO t VALUES (1, 1); COMMIT")
    sql.run(f"BEGIN ISOLATION LEVEL {level}; INSERT INTO t VALUES (2, 2)")
    other.run(change)
    error = sql.error("COMMIT")
    assert error.state == "40001"
    assert "definition" in str(error)
    assert request("GET", f"/v1/kv/{schema}/t/{2:019}").status == 404


def test_constraints_follow_the_changes_of_another_server(sql, other):
    listed = (
        "SELECT conname, pg_get_constraintdef(oid) FROM pg_constraint "
        "WHERE conrelid = 't'::regclass ORDER BY 1"
    )
    for change in [
        "CREATE TABLE t (id int PRIMARY KEY, v varchar(3) UNIQUE, w int UNIQUE)",
        "ALTER TABLE t ALTER id TYPE bigint, ALTER v TYPE text",
        "ALTER TABLE t RENAME v TO x",
        "ALTER TABLE t DROP w",
        "ALTER TABLE t DROP CONSTRAINT t_v_key, ADD CONSTRAINT t_v_key CHECK (id > 0)",
    ]:
        sql.run(change)
        other.run("CALL martlet.refresh(current_schema)")
        assert other.run(listed) == sql.run(listed) != []


@pytest.mark.parametrize("change", ["ALTER TABLE t ALTER v TYPE text", "ALTER TABLE t DROP v"])
def test_view_that_prevents_a_reload_is_named(sql, other, change):
    sql.run("CREATE TABLE t (id int, v varchar(3))")
    other.run("CALL martlet.refresh(current_schema); CREATE VIEW names AS SELECT v FROM t")
    sql.run(change)
    until(lambda: other.outcome("TABLE t") == "55000")
    assert "names depends on" in str(other.error("TABLE t"))
    assert other.outcome("SELECT name FROM martlet.indexes WHERE schema = current_schema") == []
    other.run("DROP VIEW names")
    until(lambda: other.outcome("TABLE t") == [])


def test_view_survives_a_rename_and_a_conversion_on_another_server(sql, other):
    sql.run("CREATE TABLE t (v int UNIQUE, id serial PRIMARY KEY); INSERT INTO t VALUES (7)")
    other.run("CALL martlet.refresh(current_schema); CREATE VIEW ids AS SELECT id FROM t")
    sql.run("ALTER TABLE t ALTER v TYPE text; ALTER TABLE t RENAME TO u")
    until(lambda: other.outcome("TABLE ids") != "40001")
    assert other.run("SELECT * FROM u JOIN ids USING (id) WHERE v LIKE '7'") == [("1", "7")]


@pytest.mark.usefixtures("lost_locks")
def test_duplicates_between_servers(sql, other):
    sql.run("CREATE TABLE t (id serial PRIMARY KEY, v int UNIQUE)")
    other.run("CALL martlet.refresh(current_schema)")
    for session in (sql, other):
        session.run("BEGIN; INSERT INTO t (v) VALUES (1)")
    other.run("COMMIT")
    assert sql.error("COMMIT").state == "40001"
    assert sql.error("INSERT INTO t (v) VALUES (1)").state == "23505"
    for number in range(2, 22):
        (sql, other)[number % 2].run(f"INSERT INTO t (v) VALUES ({number})")
    assert sql.value("SELECT count(DISTINCT id) FROM t") == "21"


@pytest.mark.long
@pytest.mark.parametrize("kind", ["INDEX", "UNIQUE INDEX"])
def test_writes_continue_while_another_server_builds_an_index(
    new_cluster, second_server, schema, kind
):
    def write():
        chance = random.Random(1)
        while not has_ended.is_set():
            key, value = chance.randint(1, 7000), chance.getrandbits(60) + 7000
            statement = chance.choice(
                [
                    f"INSERT INTO t VALUES ({key}, {value}) ON CONFLICT (id) DO NOTHING",
                    f"UPDATE t SET v = {value} WHERE id = {key}",
                    f"DELETE FROM t WHERE id = {key}",
                ]
            )
            outcome = other.outcome(statement)
            assert outcome in ([], "40001")
            if outcome == []:
                written.append(key)

    def wait_for_writes():
        goal = len(written) + 20
        until(lambda: len(written) >= goal or writer.done())

    (node,) = cluster = new_cluster(1)
    has_ended, written = threading.Event(), []
    with Session() as sql, ThreadPoolExecutor() as pool:
        sql.attach(schema, node.url)
        sql.run("CREATE TABLE t (id int PRIMARY KEY, v bigint)")
        sql.run("INSERT INTO t SELECT i, i FROM generate_series(1, 6000) i")
        cluster.split(f"{schema}/t/{3000:019}", "kv")
        with second_server.attached(schema, node.url) as other:
            writer = pool.submit(write)
            try:
                wait_for_writes()
                sql.run(f"CREATE {kind} ON t (v)")
                wait_for_writes()
            finally:
                has_ended.set()
                writer.result()
        assert sql.run("SELECT martlet.check('t')") == []
