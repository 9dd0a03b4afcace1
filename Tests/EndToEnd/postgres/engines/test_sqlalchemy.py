"""Martlet's dialects reflect an attached schema as PostgreSQL's dialect reflects local tables."""

import asyncio
import os

import pytest
import sqlalchemy as sa
from harness.pages import blocks
from reflection import reflect
from sessions import identifier
from sqlalchemy.engine.reflection import ObjectKind, ObjectScope
from sqlalchemy.ext.asyncio import create_async_engine
from sqlalchemy.ext.automap import automap_base
from sqlalchemy.orm import Session

pytestmark = [pytest.mark.long, pytest.mark.filterwarnings("error::sqlalchemy.exc.SAWarning")]
ODD_NAME = "It's \"50%s\" :of {a,ü}"
TABLES = f"""
    CREATE TABLE users (id serial PRIMARY KEY, email text UNIQUE, age int CHECK (age > 0));
    CREATE INDEX by_age ON users (age, email);
    CREATE UNIQUE INDEX "By_email" ON users (email, id);
    COMMENT ON TABLE users IS 'people';
    COMMENT ON CONSTRAINT users_pkey ON users IS 'the key';
    COMMENT ON CONSTRAINT users_email_key ON users IS 'one account';
    CREATE TABLE pairs (a int, b uuid, c jsonb, d date, PRIMARY KEY (b, a), UNIQUE (d, a));
    CREATE UNIQUE INDEX ON users (age) WHERE email IS NULL;
    CREATE INDEX ON pairs (lower(b::text), (a + 1), d);
    CREATE UNIQUE INDEX ON users (age, lower(email)) NULLS NOT DISTINCT WHERE age > 200;
    ALTER TABLE pairs ADD UNIQUE NULLS NOT DISTINCT (a, b, d);
    CREATE INDEX ON pairs USING gin (c jsonb_path_ops);
    CREATE TABLE keyless (a int GENERATED ALWAYS AS IDENTITY, b int[]);
    CREATE TABLE late (a int);
    INSERT INTO late VALUES (1);
    ALTER TABLE late ADD PRIMARY KEY (a);
    CREATE TABLE {identifier(ODD_NAME)} ({identifier(ODD_NAME)} int PRIMARY KEY, "NULL" int);
    CREATE INDEX ON {identifier(ODD_NAME)} ("NULL");
    CREATE TABLE orders (
        id int PRIMARY KEY, a int, b uuid, buyer int REFERENCES users ON DELETE CASCADE,
        email text REFERENCES users (email) ON UPDATE SET NULL DEFERRABLE INITIALLY DEFERRED,
        previous int REFERENCES orders, FOREIGN KEY (b, a) REFERENCES pairs MATCH FULL);
    CREATE VIEW adults AS SELECT * FROM users WHERE age > 17;
    CREATE SEQUENCE tickets;
"""


@pytest.fixture(autouse=True)
def tables(sql, schema, local):
    for name in (f"local_{schema}", schema):
        sql.run(f"SET search_path = {name}; {TABLES}")


@pytest.mark.parametrize("url", ["martlet://", "martlet+psycopg://", "martlet+psycopg2://"])
def test_attached_and_local_tables_are_reflected(url, new_engine, schema, local):
    expected = reflect(local)
    assert len(expected["tables"]) == 6
    assert reflect(new_engine(url, schema)) == expected
    assert reflect(new_engine(url, f"local_{schema}")) == expected


@pytest.mark.parametrize("url", ["martlet+psycopg://", "martlet+asyncpg://"])
def test_asynchronous_drivers(url, schema, local):
    async def run():
        async with create_async_engine(url, poolclass=sa.NullPool).connect() as connection:
            await connection.exec_driver_sql(f"SET search_path = {schema}")
            return await connection.run_sync(reflect)

    assert asyncio.run(run()) == reflect(local)


def test_single_tables_outside_the_search_path(new_engine, schema, local):
    found, expected = sa.inspect(new_engine("martlet://", "public")), sa.inspect(local)
    assert "users" not in found.get_table_names()
    for method in ("get_pk_constraint", "get_unique_constraints", "get_indexes"):
        for table in [*expected.get_table_names(), "adults"]:
            assert getattr(found, method)(table, schema) == getattr(expected, method)(table)
        with pytest.raises(sa.exc.NoSuchTableError):
            getattr(found, method)("users")
    assert found.get_multi_indexes(schema, kind=ObjectKind.VIEW) == {(schema, "adults"): []}
    assert found.get_multi_indexes(schema, scope=ObjectScope.TEMPORARY) == {}


def test_the_name_of_a_schema_stays_text(sql, attached):
    sql.attach(ODD_NAME, os.environ["MARTLET_URL"])
    sql.run("CREATE TABLE one (id int PRIMARY KEY)")
    found = reflect(attached, ODD_NAME)
    assert found["tables"] == ["one"]
    assert found["one", "pk_constraint"]["constrained_columns"] == ["id"]


def test_a_hidden_table_adds_nothing(new_engine, sql, schema, local):
    sql.run("CREATE INDEX hidden ON users (age)")
    assert reflect(new_engine("martlet://", f"local_{schema},{schema}")) == reflect(local)


def test_other_foreign_tables_are_not_listed(attached, schema):
    with attached.connect() as connection:
        connection.exec_driver_sql(f"""
            CREATE FOREIGN DATA WRAPPER files;
            CREATE SERVER files FOREIGN DATA WRAPPER files;
            CREATE FOREIGN TABLE local_{schema}.file (a int) SERVER files OPTIONS (name 'a.csv');
            SET search_path = {schema}, local_{schema}""")
        assert "file" not in reflect(connection)["tables"]


def test_a_database_without_the_extension(new_engine, local):
    with new_engine("martlet:///template1", "public").connect() as connection:
        connection.exec_driver_sql(TABLES.replace("%", "%%"))
        assert reflect(connection) == reflect(local)


def test_a_second_server_has_the_same_keys(new_engine, schema, other, local):
    other.run("CALL martlet.refresh(current_schema)")
    found = sa.inspect(new_engine(f"martlet://?host={other.host}", schema))
    assert found.get_multi_indexes() == sa.inspect(local).get_multi_indexes()
    assert found.get_multi_foreign_keys() == sa.inspect(local).get_multi_foreign_keys()
    assert found.get_pk_constraint("pairs")["constrained_columns"] == ["b", "a"]


def test_an_unfinished_index_is_invalid(attached):
    with attached.connect() as connection:
        # The catalog gets the state that an interrupted build leaves, until the rollback.
        connection.exec_driver_sql("""
            UPDATE pg_foreign_table SET ftoptions[1] =
                replace(ftoptions[1], '"state":"ready"}', '"state":"building"}')
            WHERE ftrelid = 'users'::regclass""")
        assert sa.inspect(connection).get_unique_constraints("users") == []
        indexes = sa.Table("users", sa.MetaData(), autoload_with=connection).indexes
        assert {index.reflect_only_elements["postgresql"]["invalid"] for index in indexes} == {True}


def test_the_orm_uses_reflected_tables(attached, sql):
    base = automap_base()
    # Automap cannot name two relationships between the same tables.
    sql.run("ALTER TABLE orders DROP email")
    base.prepare(autoload_with=attached)
    with Session(attached) as session:
        session.add_all(base.classes.users(email=email) for email in ("ada", "bob"))
        session.commit()
        session.get(base.classes.users, 1).age = 36
        session.delete(session.get(base.classes.users, 2))
        session.commit()
    assert sql.run("TABLE users") == [("1", "ada", "36")]
    sql.run("DROP VIEW adults")
    base.metadata.drop_all(attached)
    assert sa.inspect(attached).get_table_names() == []


def test_example_of_the_manual(installed_package, schema, capsys):
    example = blocks("tables/sql-tools.md", "python")[0]
    names = {}
    exec(example.replace("/app", "/postgres").replace("shop", schema), names)
    names["engine"].dispose()
    assert f"# {capsys.readouterr().out.strip()}" in example
