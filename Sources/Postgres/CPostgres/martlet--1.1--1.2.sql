-- The update to version 1.2. A new installation runs it after the earlier scripts.
\echo Use "ALTER EXTENSION martlet UPDATE" to load this file. \quit

CREATE VIEW martlet.descriptions AS
    SELECT s.schema, c.relname AS "table", c.oid AS relation, c.relowner, c.relhastriggers, o.*
    FROM martlet.schemas s JOIN pg_foreign_server v ON v.srvname = s.schema
        JOIN pg_foreign_table t ON t.ftserver = v.oid JOIN pg_class c ON c.oid = t.ftrelid,
        LATERAL (SELECT
            min(option_value) FILTER (WHERE option_name = 'description')::jsonb AS description,
            min(option_value) FILTER (WHERE option_name = 'problem') AS problem
            FROM pg_options_to_table(t.ftoptions)) o;

CREATE OR REPLACE VIEW martlet.indexes AS
    SELECT t.schema, t."table", i->>'name' AS name,
        ARRAY(SELECT jsonb_array_elements_text(i->'columns')) AS columns,
        (i->'unique')::boolean AS "unique", i->>'constraint' AS "constraint", i->>'state' AS state,
        coalesce(i->>'method', 'btree') AS method, i->>'where' AS predicate,
        CASE WHEN i ? 'method' THEN ARRAY(SELECT jsonb_array_elements_text(i->'expressions'))
            ELSE ARRAY(SELECT quote_ident(jsonb_array_elements_text(i->'columns')))
            END AS expressions,
        ARRAY(SELECT jsonb_array_elements_text(i->'operator_classes')) AS operator_classes
    FROM martlet.descriptions t,
        jsonb_array_elements(jsonb_build_object('name', description->'key_name',
            'columns', description->'key', 'unique', true, 'constraint', 'primary',
            'state', 'ready') || (description->'indexes')) i
    WHERE i->>'name' IS NOT NULL;

-- The planner adds the rows of these views to PostgreSQL's views of the same names.
CREATE VIEW martlet.pg_tables AS
    SELECT schema AS schemaname, "table" AS tablename, pg_get_userbyid(relowner) AS tableowner,
        NULL::name AS tablespace,
        description ? 'key_name' OR description->'indexes' <> '[]' AS hasindexes, false AS hasrules,
        relhastriggers AS hastriggers, false AS rowsecurity
    FROM martlet.descriptions;

CREATE VIEW martlet.pg_indexes AS
    SELECT schema AS schemaname, "table" AS tablename, name::name AS indexname,
        NULL::name AS tablespace,
        format('CREATE %sINDEX %I ON %I.%I USING %I (%s)%s', CASE WHEN "unique" THEN 'UNIQUE ' END,
            name, schema, "table", method,
            (SELECT string_agg(concat_ws(' ',
                    CASE WHEN element IN (SELECT quote_ident(unnest(columns))) THEN element
                        ELSE '(' || element || ')' END,
                    nullif(class, '')), ', ' ORDER BY number)
                FROM unnest(expressions, operator_classes)
                    WITH ORDINALITY AS elements(element, class, number)),
            ' WHERE ' || predicate) COLLATE "default" AS indexdef
    FROM martlet.indexes;
GRANT SELECT ON martlet.descriptions, martlet.pg_tables, martlet.pg_indexes TO PUBLIC;
