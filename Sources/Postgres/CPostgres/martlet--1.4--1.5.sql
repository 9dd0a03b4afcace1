-- The update to version 1.5. A new installation runs it after the earlier scripts.
\echo Use "ALTER EXTENSION martlet UPDATE" to load this file. \quit

-- A session keeps this list until a table changes (IndexList.c).
CREATE FUNCTION martlet.index_list(
    OUT oid oid, OUT name name, OUT namespace oid, OUT relation oid, OUT method text,
    OUT width integer)
    RETURNS SETOF record LANGUAGE c STABLE ROWS 100 AS 'MODULE_PATHNAME', 'martlet_index_list';
-- Default privileges must not take the view away from a role that could read it.
GRANT EXECUTE ON FUNCTION martlet.index_list TO PUBLIC;

-- OFFSET makes it read only the tables of those indexes that the query wants.
CREATE OR REPLACE VIEW martlet.pg_class AS
    SELECT i.oid, i.name COLLATE "default" AS relname, i.namespace AS relnamespace,
        relowner, 'i'::"char" AS relkind, (SELECT oid FROM pg_am WHERE amname = i.method) AS relam,
        i.width AS relnatts, 'p' AS relpersistence, 'n' AS relreplident,
        0 AS reltype, 0 AS reloftype, 0 AS relfilenode, 0 AS reltablespace, 0 AS relpages,
        0 AS reltuples, 0 AS relallvisible, 0 AS relallfrozen, 0 AS reltoastrelid, 0 AS relchecks,
        0 AS relrewrite, '0'::xid AS relfrozenxid, '0'::xid AS relminmxid, true AS relispopulated,
        false AS relhasindex, false AS relisshared, false AS relhasrules, false AS relhastriggers,
        false AS relhassubclass, false AS relrowsecurity, false AS relforcerowsecurity,
        false AS relispartition
    FROM martlet.index_list() i,
        LATERAL (SELECT relowner FROM pg_catalog.pg_class WHERE oid = i.relation OFFSET 0) t;

-- Makes a local table what its description says, or drops it if there is none.
CREATE OR REPLACE FUNCTION martlet.import(schema text, name text, stored text)
RETURNS void LANGUAGE plpgsql
SET search_path = pg_catalog, pg_temp SET standard_conforming_strings = on
SET DateStyle = 'ISO, MDY' SET IntervalStyle = postgres
AS $$
DECLARE
    target text := format('%I.%I', schema, name);
    description jsonb := stored;
    item jsonb;
    old jsonb;
    is_new boolean := to_regclass(target) IS NULL;
    kept integer := 0;
    additions text[];
BEGIN
    IF stored IS NULL THEN
        EXECUTE 'DROP FOREIGN TABLE ' || target;
        RETURN;
    END IF;
    IF NOT is_new THEN
        FOR item IN SELECT jsonb_array_elements(martlet.catalog(target::regclass)::jsonb->'checks')
        LOOP
            EXECUTE format('ALTER TABLE %s DROP CONSTRAINT %I', target, item->>'name');
        END LOOP;
        PERFORM martlet.align_columns(target, description);
        kept := jsonb_array_length(martlet.columns(target));
    END IF;
    -- A column cannot get its collation later if a generated column uses it.
    additions := ARRAY(SELECT format('%I %s %s %s', c->>'name',
            martlet.fragment(c->>'sql_type', true),
            'COLLATE ' || (c->'collation'->>0)::regnamespace::text || '.'
                || quote_ident(c->'collation'->>1),
            'GENERATED ALWAYS AS ' || martlet.fragment(c->>'generated') || ' STORED')
        FROM jsonb_array_elements(description->'columns') WITH ORDINALITY AS columns(c, number)
        WHERE number > kept ORDER BY number);
    IF is_new THEN
        -- Only CREATE lets a generated column refer to a later one.
        EXECUTE format('CREATE FOREIGN TABLE %s (%s) SERVER %I', target,
            array_to_string(additions, ', '), schema);
    ELSIF additions <> '{}' THEN
        EXECUTE format('ALTER TABLE %s ADD %s', target, array_to_string(additions, ', ADD '));
    END IF;
    FOR old, item IN SELECT * FROM ROWS FROM (jsonb_array_elements(martlet.columns(target)),
        jsonb_array_elements(description->'columns'))
    LOOP
        IF old <> item THEN PERFORM martlet.import_column(schema, target, old, item); END IF;
    END LOOP;
    FOR item IN SELECT jsonb_array_elements(description->'checks') LOOP
        EXECUTE format('ALTER TABLE %s ADD CONSTRAINT %I CHECK %s', target, item->>'name',
            martlet.fragment(item->>'expression'));
    END LOOP;
END $$;
