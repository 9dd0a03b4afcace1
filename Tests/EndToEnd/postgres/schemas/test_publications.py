"""Logical replication cannot see the rows in Martlet, so no publication may promise them."""

import os

import pytest
from sessions import Session


def test_publication_of_attached_tables_is_refused(sql, schema):
    for statement in [
        "CREATE PUBLICATION p FOR ALL TABLES",
        "CREATE PUBLICATION p FOR TABLES IN SCHEMA CURRENT_SCHEMA",
        f"CREATE PUBLICATION p; ALTER PUBLICATION p SET TABLES IN SCHEMA public, {schema}",
    ]:
        error = sql.error(statement)
        assert (error.state, "/v1/changes" in error.hint) == ("0A000", True)
    sql.run("BEGIN; CREATE PUBLICATION p FOR TABLES IN SCHEMA public; ROLLBACK")


@pytest.mark.parametrize("tables", ["ALL TABLES", "TABLES IN SCHEMA CURRENT_SCHEMA"])
def test_published_schema_cannot_be_attached(schema, tables):
    attach = f"CALL martlet.attach('{schema}', '{os.environ['MARTLET_URL']}')"
    with Session() as sql:
        sql.run(f"CREATE DATABASE {schema}")
    with Session(database=schema) as sql:
        sql.run(f"CREATE EXTENSION martlet; CREATE SCHEMA {schema}; SET search_path = {schema}")
        sql.run(f"CREATE PUBLICATION p FOR {tables}")
        assert "publication p would omit" in str(sql.error(attach))
        sql.run(f"DROP PUBLICATION p; {attach}")
