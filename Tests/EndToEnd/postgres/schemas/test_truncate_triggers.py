"""Triggers on TRUNCATE work where PostgreSQL allows them on foreign tables."""

import pytest
from sessions import VERSION, Session

TABLES = """
CREATE TABLE p (id int PRIMARY KEY); CREATE TABLE c (p int REFERENCES p);
CREATE TABLE log (n serial PRIMARY KEY, event text, parents bigint);
CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN
    INSERT INTO log (event, parents) SELECT TG_WHEN || TG_TABLE_NAME, count(*) FROM p;
    IF TG_NARGS > 0 THEN EXECUTE TG_ARGV[0]; END IF;
    RETURN NULL;
END$$
"""
TRIGGER = "CREATE TRIGGER {0} {0} TRUNCATE ON {1} EXECUTE FUNCTION note({2})"


@pytest.mark.skipif(VERSION >= 17, reason="This version allows them.")
def test_refusal_has_advice(sql):
    sql.run(f"{TABLES}; CREATE TEMP TABLE scratch (); {TRIGGER.format('AFTER', 'scratch', '')}")
    error = sql.error("CREATE TRIGGER g AFTER INSERT OR TRUNCATE ON p EXECUTE FUNCTION note()")
    assert error.state == "42809" and "PostgreSQL 17" in error.hint


@pytest.mark.skipif(VERSION < 17, reason="This version refuses them.")
@pytest.mark.parametrize(
    ("rows", "action"),
    [
        (3, ""),
        (3, "'INSERT INTO p VALUES (1)'"),
        (3, "'SELECT 1 / 0'"),
        pytest.param(25_000, "'SELECT 1 / 0'", marks=pytest.mark.long),
    ],
)
def test_triggers_act_as_on_local_tables(sql, schema, rows, action):
    def run(session):
        session.run(TABLES)
        session.run(f"INSERT INTO p SELECT generate_series(1, {rows}); INSERT INTO c VALUES (1)")
        for trigger in [("BEFORE", "p", ""), ("BEFORE", "c", ""), ("AFTER", "p", action)]:
            session.run(TRIGGER.format(*trigger))
        steps = ["BEGIN; TRUNCATE p, c; TABLE log", "ROLLBACK", "TRUNCATE p CASCADE", "TABLE log"]
        return [session.outcome(step) for step in [*steps, "SELECT count(*) FROM p", "TABLE c"]]

    with Session() as local:
        local.run(f"CREATE SCHEMA local_{schema}; SET search_path = local_{schema}")
        assert run(sql) == run(local)
