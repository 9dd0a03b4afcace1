-- The update to version 1.3. A new installation runs it after the earlier scripts.
\echo Use "ALTER EXTENSION martlet UPDATE" to load this file. \quit

CREATE OR REPLACE VIEW martlet.indexes AS
    SELECT t.schema, t."table", i->>'name' AS name,
        ARRAY(SELECT jsonb_array_elements_text(i->'columns')) AS columns,
        (i->'unique')::boolean AS "unique", i->>'constraint' AS "constraint", i->>'state' AS state,
        coalesce(i->>'method', 'btree') AS method, i->>'where' AS predicate,
        CASE WHEN i ? 'expressions' THEN ARRAY(SELECT jsonb_array_elements_text(i->'expressions'))
            ELSE ARRAY(SELECT quote_ident(jsonb_array_elements_text(i->'columns')))
            END AS expressions,
        ARRAY(SELECT jsonb_array_elements_text(i->'operator_classes')) AS operator_classes,
        i ? 'nulls_not_distinct' AS nulls_not_distinct
    FROM martlet.descriptions t,
        jsonb_array_elements(jsonb_build_object('name', description->'key_name',
            'columns', description->'key', 'unique', true, 'constraint', 'primary',
            'state', 'ready') || (description->'indexes')) i
    WHERE i->>'name' IS NOT NULL;

CREATE OR REPLACE VIEW martlet.pg_indexes AS
    SELECT schema AS schemaname, "table" AS tablename, name::name AS indexname,
        NULL::name AS tablespace,
        format('CREATE %sINDEX %I ON %I.%I USING %I (%s)%s%s',
            CASE WHEN "unique" THEN 'UNIQUE ' END, name, schema, "table", method,
            (SELECT string_agg(concat_ws(' ', element, nullif(class, '')), ', ' ORDER BY number)
                FROM unnest(expressions, operator_classes)
                    WITH ORDINALITY AS elements(element, class, number)),
            CASE WHEN nulls_not_distinct THEN ' NULLS NOT DISTINCT' END,
            ' WHERE ' || predicate) COLLATE "default" AS indexdef
    FROM martlet.indexes;

CREATE FUNCTION martlet.refresh_schema(text, fail_on_problem boolean) RETURNS void
    LANGUAGE c STRICT AS 'MODULE_PATHNAME', 'martlet_refresh_schema';

-- It has a name of its own, because a second signature would break `GRANT ... martlet.refresh`.
CREATE PROCEDURE martlet.refresh_or_fail(schema name DEFAULT NULL) LANGUAGE plpgsql
SET search_path = pg_catalog, pg_temp AS $$ BEGIN
    IF schema IS NOT NULL THEN
        PERFORM martlet.refresh_schema(schema, true);
    ELSE
        PERFORM martlet.refresh_schema(s.schema, true) FROM martlet.schemas s
            WHERE has_schema_privilege(s.schema::text, 'USAGE');
    END IF;
END $$;
COMMENT ON PROCEDURE martlet.refresh_or_fail
    IS 'loads the changes of other servers, and fails if an object cannot be loaded or dropped';
