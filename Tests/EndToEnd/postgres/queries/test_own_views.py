"""An application does not take the views of the extension for its own relations."""

import pytest


@pytest.mark.parametrize(
    ("catalog", "schema_column", "name_column"),
    [
        ("information_schema.tables", "table_schema", "table_name"),
        ("information_schema.views", "table_schema", "table_name"),
        ("information_schema.columns", "table_schema", "table_name"),
        ("pg_views", "schemaname", "viewname"),
    ],
)
def test_only_a_query_for_their_schema_finds_them(sql, schema, catalog, schema_column, name_column):
    query = f"SELECT DISTINCT {schema_column} FROM {catalog} WHERE {name_column} = 'objects'"
    sql.run("BEGIN; CREATE VIEW objects AS SELECT 1 AS id")
    assert sql.run(query) == [(schema,)]
    assert sql.run(f"{query} AND {schema_column} NOT IN ('pg_catalog', 'public')") == [(schema,)]
    for condition in ["= 'martlet'", "LIKE 'mart%'", "IN (SELECT 'martlet'::name)"]:
        assert sql.run(f"{query} AND {schema_column} {condition}") == [("martlet",)], condition
    sql.run("SET plan_cache_mode = force_generic_plan")
    sql.run(f"PREPARE find (name) AS {query} AND {schema_column} = $1")
    for name in (schema, "martlet"):
        assert sql.run(f"EXECUTE find ('{name}')") == [(name,)]
