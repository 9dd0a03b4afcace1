"""Sequences that several sessions and servers share."""

import json
import os

import pytest
from harness import until
from migrating import expire_leases
from sessions import request

NEXT, REFRESH = "SELECT nextval('s')", "CALL martlet.refresh(current_schema)"
INSERT = "INSERT INTO t DEFAULT VALUES RETURNING id"


def test_server_with_an_old_catalog_repeats_no_number(sql, other):
    sql.run("CREATE SEQUENCE s")
    assert other.error("CREATE SEQUENCE s").state == "42P07"
    other.run(REFRESH)
    sql.run("BEGIN; ALTER SEQUENCE s INCREMENT 10")
    expire_leases(other)
    assert other.value(NEXT) == "1"
    assert sql.error("COMMIT").state == "40001"
    sql.run("ALTER SEQUENCE s INCREMENT 10")
    assert [each.value(NEXT) for each in (sql, other, other)] == ["11", "21", "31"]
    assert other.value(f"ALTER SEQUENCE s MAXVALUE 99; {NEXT}") == "41"
    sql.run("DROP SEQUENCE s")
    assert "refresh" in other.error(NEXT).hint
    assert other.error(f"{REFRESH}; {NEXT}").state == "42P01"


def test_reloaded_table_brings_its_sequence(sql, other):
    sql.run("CREATE TABLE t (id int)")
    other.run(REFRESH)
    for change in [
        "CREATE SEQUENCE s; ALTER TABLE t ALTER id SET DEFAULT nextval('s')",
        "ALTER SEQUENCE s OWNED BY t.id",
        "ALTER SEQUENCE s OWNED BY NONE",
    ]:
        sql.run(change)
        until(lambda: other.outcome("TABLE t") != "40001")
        other.run(INSERT)
    assert sql.value("SELECT count(DISTINCT id) FROM t") == "3"


def test_commit_stores_the_last_owner(sql, schema):
    sql.run("CREATE TABLE t (id int); CREATE SEQUENCE s")
    own, free = "ALTER SEQUENCE s OWNED BY t.id", "ALTER SEQUENCE s OWNED BY NONE"
    for changes, owner in [
        (f"{own}; SELECT setval('s', 7); ROLLBACK", ""),
        (f"{own}; {free} CACHE 2; COMMIT", ""),
        (f"{own}; DROP SEQUENCE s; CREATE SEQUENCE s; COMMIT", ""),
        (f"{own}; SAVEPOINT a; {free}; SELECT setval('s', 7); ROLLBACK TO a; COMMIT", "t"),
    ]:
        sql.run(f"BEGIN; {changes}")
        stored = request("GET", f"/v1/kv/{schema}/.sequences/s./.definition").json()
        assert stored["table"] == owner, changes


def test_new_owner_does_not_bring_back_a_dropped_sequence(sql, other):
    sql.run("CREATE TABLE t (id int); CREATE SEQUENCE s")
    other.run(REFRESH)
    sql.run("BEGIN; ALTER SEQUENCE s OWNED BY t.id")
    other.run("DROP SEQUENCE s")
    assert sql.outcome("COMMIT") == "40001"


def test_sequence_of_one_table_serves_another(sql, other):
    sql.run("CREATE TABLE u (id serial); CREATE TABLE t (id int DEFAULT nextval('u_id_seq'))")
    assert other.value(f"{REFRESH}; {INSERT}") == "1"
    sql.run("DROP TABLE u CASCADE")
    assert other.value(f"{REFRESH}; {INSERT}") is None
    assert other.error("TABLE u_id_seq").state == "42P01"


def test_setval_reaches_a_session_with_numbers_in_advance(sql, peer):
    sql.run("CREATE SEQUENCE s CACHE 5")
    peer.run(f"{NEXT}; {NEXT}")
    sql.run("SELECT setval('s', 50)")
    assert peer.value(NEXT) == "51"


def test_counters_outlive_a_server(sql, schema):
    sql.run("CREATE TABLE t (id serial); CREATE SEQUENCE s")
    # The first release stored only the counter.
    assert request("DELETE", f"/v1/kv/{schema}/.sequences/t_id/.definition").status < 300
    assert [sql.value(INSERT), sql.value(NEXT)] == ["1", "1"]
    sql.run(f"CALL martlet.detach('{schema}')")
    sql.attach(schema, os.environ["MARTLET_URL"])
    assert [sql.value(INSERT), sql.value(NEXT)] == ["2", "2"]
    sql.run(f"DROP SERVER {schema} CASCADE; DROP SEQUENCE s")
    sql.attach(schema, os.environ["MARTLET_URL"])
    assert [sql.value(INSERT), sql.value(NEXT)] == ["3", "3"]


def test_reading_a_sequence_needs_the_privilege(sql, schema):
    sql.run(f"CREATE SEQUENCE s; CREATE ROLE {schema}; GRANT USAGE ON SCHEMA {schema} TO {schema}")
    assert sql.error(f"SET ROLE {schema}; TABLE s").state == "42501"


def test_later_statement_gets_the_next_number(sql, rival):
    sql.run("CREATE TABLE t (id int GENERATED ALWAYS AS IDENTITY, n int CHECK (n < 99))")
    rival.run(REFRESH)
    for turn, statement in enumerate(
        [
            *["INSERT INTO t (n) VALUES (1)"] * 4,
            "INSERT INTO t (n) SELECT 1 FROM generate_series(1, 1100)",
            "COPY t (n) FROM PROGRAM 'seq 5'",
            "DO $$ BEGIN FOR i IN 1..4 LOOP INSERT INTO t (n) VALUES (1); END LOOP; END $$",
            "INSERT INTO t (n) VALUES (1), (1)",
        ]
    ):
        (sql, rival)[turn % 2].run(statement)
        assert sql.value("SELECT max(id) - count(*) FROM t") == "0", statement
    assert sql.outcome("INSERT INTO t (n) VALUES (1), (99)") == "23514"
    assert rival.value(INSERT) == "1118"


def test_unused_numbers_stay_taken_after_another_session(sql, peer):
    sql.run("CREATE SEQUENCE s")
    peer.run("BEGIN; SELECT pg_advisory_xact_lock(2)")
    assert peer.blocks(sql, f"{NEXT}, pg_advisory_xact_lock(n) FROM generate_series(1, 2) n")
    assert peer.value(NEXT) == "4"
    peer.run("COMMIT")
    assert ([row[0] for row in sql.receive()], sql.value(NEXT)) == (["1", "2"], "5")


def test_cache_holds_on_all_servers(sql, other):
    sql.run("CREATE TABLE t (id int GENERATED ALWAYS AS IDENTITY (CACHE 10))")
    sql.run("TRUNCATE t RESTART IDENTITY; ALTER TABLE t ALTER id SET MAXVALUE 99")
    other.run(REFRESH)
    assert [each.value(INSERT) for each in (sql, other) * 2] == ["1", "11", "2", "12"]


def test_earlier_sequence_keeps_its_blocks_until_it_gets_a_cache(sql, peer, schema):
    sql.run("CREATE TABLE t (id serial)")
    request("DELETE", f"/v1/kv/{schema}/.sequences/t_id/.definition")
    for clause, expected in [("", ["1", "2", "4"]), ("CACHE 1", ["1", "2", "3"])]:
        sql.run(f"ALTER SEQUENCE t_id_seq RESTART {clause}")
        assert [each.value(INSERT) for each in (sql, sql, peer)] == expected


def test_lastval_of_a_dropped_sequence(sql):
    assert sql.outcome(f"CREATE SEQUENCE s; {NEXT}; DROP SEQUENCE s; SELECT lastval()") == "55000"


def test_serial_column_becomes_an_identity(sql):
    sql.run("CREATE TABLE t (id serial); ALTER TABLE t ALTER id DROP DEFAULT")
    change = "ALTER TABLE t ALTER id ADD GENERATED ALWAYS AS IDENTITY"
    assert 'Drop sequence "t_id_seq"' in sql.error(change).hint
    assert sql.value(f"DROP SEQUENCE t_id_seq; {change}; {INSERT}") == "1"


@pytest.mark.parametrize("column", ["serial", "int GENERATED ALWAYS AS IDENTITY"])
@pytest.mark.parametrize("refreshes", [False, True])
def test_other_server_follows_a_renamed_sequence(sql, other, column, refreshes):
    insert = "INSERT INTO t DEFAULT VALUES RETURNING id"
    sql.run(f"CREATE TABLE t (id {column} PRIMARY KEY)")
    other.run(REFRESH)
    assert other.value(insert) == "1"
    sql.run("ALTER SEQUENCE t_id_seq RENAME TO numbers")
    assert sql.value(insert) == "2"
    if refreshes:
        other.run(REFRESH)
    else:
        assert other.outcome(insert) == "40001"
    assert other.value(insert) == "3"
    assert other.run("SELECT to_regclass('t_id_seq'), nextval('numbers')") == [(None, "4")]


def test_sequence_without_an_id_keeps_its_name(sql, schema):
    path = f"/v1/kv/{schema}/.sequences/s./.definition"
    sql.run("CREATE SEQUENCE s")
    definition = request("GET", path).json()
    del definition["id"]
    assert request("PUT", path, json.dumps(definition)).status == 200
    assert sql.outcome("ALTER SEQUENCE s RENAME TO n") == "0A000"
    assert sql.value(NEXT) == "1"
