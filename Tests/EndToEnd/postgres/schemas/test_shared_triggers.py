"""A server that lacks a trigger of a table does not write that table."""

import json
import os

import pytest
from sessions import REFRESH, Session, request

FUNCTION = """CREATE FUNCTION rule() RETURNS trigger LANGUAGE plpgsql
    AS $$BEGIN IF NEW.v < 0 THEN RAISE 'negative'; END IF; RETURN NEW; END$$"""
TRIGGER = "CREATE TRIGGER g BEFORE INSERT OR UPDATE OF w ON t FOR EACH ROW EXECUTE FUNCTION rule()"
FORBIDDEN = "INSERT INTO t VALUES (2, -5)"


@pytest.fixture(autouse=True)
def tables(sql, other):
    sql.run("CREATE TABLE p (id int PRIMARY KEY); INSERT INTO p VALUES (1), (2)")
    sql.run("CREATE TABLE t (id int PRIMARY KEY REFERENCES p ON DELETE CASCADE, v int, w int)")
    sql.run(f"INSERT INTO t VALUES (1, 1); {FUNCTION}")
    other.run(f"{REFRESH}; {FUNCTION}")
    sql.run(TRIGGER)


def test_writes_need_the_trigger(sql, other):
    assert other.outcome(FORBIDDEN) == "40001"
    other.run(REFRESH)
    for statement in [
        FORBIDDEN,
        "UPDATE t SET v = -5",
        "DELETE FROM t",
        "DELETE FROM p",
        "COPY t (id) FROM PROGRAM 'echo 2'",
        "TRUNCATE t",
    ]:
        error = other.error(statement)
        assert (error.state, 'lacks trigger "g"' in str(error)) == ("55000", True), statement
    assert other.run("TABLE t") == [("1", "1", None)]


def test_script_runs_on_every_server(sql, other):
    other.run(TRIGGER)
    assert other.outcome(FORBIDDEN) == sql.outcome(FORBIDDEN) == "P0001"
    for statement in ["ALTER TRIGGER g ON t RENAME TO h", "DROP TRIGGER h ON t"]:
        for session in (sql, other):
            session.run(statement)
        for session in (sql, other):
            session.run("UPDATE t SET v = v + 1")
    assert sql.value("SELECT v FROM t") == "5"


def test_name_follows_renames(sql, other):
    sql.run("ALTER TRIGGER g ON t RENAME TO h; ALTER TABLE t RENAME TO u")
    other.run(REFRESH)
    assert 'lacks trigger "h" of table "u"' in str(other.error("DELETE FROM u"))


@pytest.mark.parametrize(
    "statement",
    ["DROP TRIGGER g ON t", "DROP FUNCTION rule CASCADE", "ALTER TABLE t DROP w CASCADE"],
)
def test_dropped_trigger_is_not_needed(sql, other, statement):
    other.run(REFRESH)
    sql.run(f"BEGIN; {statement}; ROLLBACK")
    assert other.outcome(FORBIDDEN) == "55000"
    sql.run(statement)
    assert other.outcome(FORBIDDEN) == "40001"
    other.run(f"{REFRESH}; {FORBIDDEN}")


def test_server_without_the_trigger_may_drop_it(other, schema):
    other.run(f"{REFRESH}; CREATE ROLE {schema}; GRANT ALL ON SCHEMA {schema} TO {schema}")
    assert other.outcome(f"SET ROLE {schema}; DROP TRIGGER g ON t") == "42501"
    other.run(f"DROP TRIGGER g ON t; {FORBIDDEN}")
    assert other.outcome("DROP TRIGGER g ON t") == "42704"


def test_update_of_the_extension_names_existing_triggers(sql, other, schema):
    sql.run(f"CREATE DATABASE {schema}")
    with Session(database=schema) as old:
        old.run("CREATE EXTENSION martlet VERSION '1.5'")
        old.attach(schema, os.environ["MARTLET_URL"])
        old.run(f"{FUNCTION}; {TRIGGER}")
        # The old database has missed this migration, whose sequence it has to load.
        sql.run("ALTER TABLE t ADD n serial")
        path = f"/v1/kv/{schema}/.tables/t"
        description = request("GET", path).json()
        del description["triggers"]
        assert request("PUT", path, json.dumps(description)).status == 200
        old.run("ALTER EXTENSION martlet UPDATE")
        assert old.outcome(FORBIDDEN) == "P0001"
        members = "SELECT FROM pg_depend WHERE objid = 't_n_seq'::regclass AND deptype = 'e'"
        assert old.run(members) == []
    other.run(REFRESH)
    assert other.outcome(FORBIDDEN) == "55000"
