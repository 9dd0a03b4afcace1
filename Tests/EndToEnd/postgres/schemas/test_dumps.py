"""An application moves from plain PostgreSQL into Martlet and back, and stays the same."""

import os
import re
import subprocess

import pytest
from harness import ROOT
from sessions import PATIENCE, REFRESH, Session

DUMP_SQL = ROOT / "Sources/Postgres/martlet-dump-sql"
APPLICATION = r"""
CREATE SCHEMA app;
SET search_path = app;
CREATE TYPE mood AS ENUM ('good', 'bad');
CREATE SEQUENCE tickets START 7 INCREMENT 3;
CREATE TABLE users (id serial PRIMARY KEY, "it's ""x"" é" text UNIQUE DEFAULT 'FOREIGN TABLE \',
    mood mood, ticket int DEFAULT nextval('tickets') CHECK (ticket > 0));
CREATE TABLE notes (body text, id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    twice int GENERATED ALWAYS AS (id * 2) STORED,
    author int DEFAULT 1 REFERENCES users ON DELETE CASCADE DEFERRABLE);
CREATE INDEX ON users (mood, ticket);
CREATE UNIQUE INDEX ON users (ticket) WHERE mood = 'good';
CREATE INDEX ON notes (lower(body) text_pattern_ops, id) WHERE body <> '\';
CREATE INDEX ON notes USING brin (id);
CREATE UNIQUE INDEX ON notes (id, md5(body)) NULLS NOT DISTINCT WHERE id > 0;
ALTER TABLE notes ADD UNIQUE NULLS NOT DISTINCT (id, author);
CREATE VIEW moods AS SELECT id, mood FROM users GROUP BY id;
CREATE FUNCTION keep() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
CREATE TRIGGER keep BEFORE INSERT ON users FOR EACH ROW EXECUTE FUNCTION keep();
COMMENT ON TABLE users IS 'no FOREIGN TABLE here';
GRANT SELECT ON users TO PUBLIC;
INSERT INTO users (mood) VALUES ('good');
INSERT INTO notes VALUES ('-- Name: t; Type: FOREIGN TABLE; Schema: app'), (E'a\n\\.\n');
ALTER TABLE users ADD CHECK (mood = 'bad' OR id > 1) NOT VALID;
"""
MORE = "INSERT INTO app.users VALUES (DEFAULT, 'b'); INSERT INTO app.notes DEFAULT VALUES"


def run(*command, script=None):
    done = subprocess.run(
        command, input=script, capture_output=True, encoding="utf-8", timeout=PATIENCE
    )
    assert done.returncode == 0, done.stderr
    return done


def failure(*command, script=None):
    done = subprocess.run(
        command, input=script, capture_output=True, encoding="utf-8", timeout=PATIENCE
    )
    assert done.returncode != 0
    return done.stderr


def definitions(database):
    return f"dbname={database} options='-c martlet.dump=definitions'"


def psql(database, script):
    return run("psql", "-XqAt", "-v", "ON_ERROR_STOP=1", database, script=script).stdout


def plain_dump(database):
    """Without the random key that protects psql."""
    return re.sub(r"\n\\(un)?restrict .*", "", run("pg_dump", definitions(database)).stdout)


@pytest.mark.long
def test_round_trip():
    with Session() as sql:
        for database in ("origin", "stored", "returned"):
            sql.run(f"CREATE DATABASE {database}")
    psql("origin", APPLICATION)
    url = os.environ["MARTLET_URL"]
    psql("stored", f"CREATE EXTENSION martlet; CALL martlet.attach('app', '{url}')")
    psql("stored", plain_dump("origin").replace("CREATE SCHEMA app;", ""))
    for database in ("origin", "stored"):
        psql(database, MORE)
    dump = run(DUMP_SQL, "app", "--dbname=stored")
    assert dump.stderr == ""
    psql("returned", dump.stdout)
    before, after = (sorted(plain_dump(each).splitlines()) for each in ("origin", "returned"))
    assert before == after


def test_plain_dump_restores_the_server_and_leaves_the_cluster(schema, tmp_path):
    def use(database, script):
        return psql(database, re.sub(r"\bapp\b", schema, script))

    psql("postgres", "CREATE DATABASE dumped; CREATE DATABASE by_psql; CREATE DATABASE by_jobs")
    attach = f"CALL martlet.attach('app', '{os.environ['MARTLET_URL']}')"
    use("dumped", APPLICATION.replace("CREATE SCHEMA app", f"CREATE EXTENSION martlet; {attach}"))
    dump = plain_dump("dumped")
    assert "SECURITY LABEL" not in dump
    run("pg_dump", "-Fc", "-f", tmp_path / "dump", definitions("dumped"))
    use("dumped", MORE)
    psql("by_psql", dump)
    run("pg_restore", "--jobs=2", "--dbname=by_jobs", tmp_path / "dump")
    for options in ([], ["--clean"]):
        script = run("pg_restore", *options, "-f", "-", tmp_path / "dump").stdout
        assert "cannot replace attached schema" in failure("psql", "-X", "dumped", script=script)
    assert use("dumped", "SELECT count(*) FROM app.notes").strip() == "3"
    state = f"{attach}; TABLE martlet.objects ORDER BY name; TABLE app.moods"
    for database, number in [("by_psql", "4"), ("by_jobs", "5")]:
        assert use(database, state) == use("dumped", state)
        assert use(database, "INSERT INTO app.notes DEFAULT VALUES RETURNING id").strip() == number
        assert plain_dump(database) == plain_dump("dumped")


def test_dump_has_the_rows_or_fails(schema):
    url = os.environ["MARTLET_URL"]
    psql("postgres", f"CREATE DATABASE {schema}")
    attach = f"CREATE EXTENSION martlet; CALL martlet.attach('{schema}', '{url}')"
    psql(schema, f"{attach}; CREATE TABLE {schema}.t AS SELECT 'remote' v")
    psql(schema, "CREATE TABLE public.t AS SELECT 'nearby' v")
    for options in (
        [],
        ["--data-only"],
        ["-Fc"],
        ["-t", f"{schema}.t"],
        ["--serializable-deferrable"],
    ):
        message = failure("pg_dump", *options, f"dbname={schema} application_name=nightly")
        assert "martlet-dump-sql" in message and "martlet.dump=definitions" in message
    assert "martlet-dump-sql" in failure("pg_dumpall")
    for options in (["-N", schema], ["-t", "public.t"]):
        assert "\nnearby\n" in run("pg_dump", *options, schema).stdout
    assert "\nremote\n" in run("pg_dump", "--include-foreign-data=*", schema).stdout


def test_dump_of_an_outdated_server_fails(other, schema):
    # pg_dump 18 reads every sequence of its database, also those of other tests' ended clusters.
    with Session() as sql:
        sql.run(f"CREATE DATABASE {schema}")
    dump = DUMP_SQL, schema, f"--dbname={schema}"
    with Session(database=schema) as sql:
        sql.run("CREATE EXTENSION martlet")
        sql.attach(schema, os.environ["MARTLET_URL"])
        other.run("CREATE TABLE t AS SELECT 'remote' v")
        assert "martlet.refresh()" in failure(*dump)
        sql.run(REFRESH)
        assert "\nremote\n" in run(*dump).stdout
        trigger = "BEFORE UPDATE ON t EXECUTE FUNCTION suppress_redundant_updates_trigger()"
        other.run(f"CREATE TRIGGER g {trigger}")
        sql.run(REFRESH)
        assert 'lacks trigger "g"' in failure(*dump)
