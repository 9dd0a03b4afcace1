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
            (SELECT string_agg(concat_ws(' ', element, nullif(class, '')), ', ' ORDER BY number)
                FROM unnest(expressions, operator_classes)
                    WITH ORDINALITY AS elements(element, class, number)),
            ' WHERE ' || predicate) COLLATE "default" AS indexdef
    FROM martlet.indexes;
GRANT SELECT ON martlet.descriptions, martlet.pg_tables, martlet.pg_indexes TO PUBLIC;

-- The shared objects of this server, and those that its last refresh could not load or drop.
CREATE VIEW martlet.objects AS
    WITH labels AS (SELECT * FROM pg_seclabel
        WHERE provider = 'martlet' AND objsubid BETWEEN 2001 AND 2003),
    others AS (
        SELECT t.typnamespace AS namespace, l.label::jsonb->>'id' AS id, 'type' AS kind,
            t.typname::text AS name, NULL AS problem
        FROM pg_type t JOIN (SELECT * FROM labels WHERE classoid = 'pg_type'::regclass OFFSET 0) l
            ON l.objoid = t.oid
        UNION ALL
        SELECT c.relnamespace, l.label, 'sequence', c.relname, NULL FROM pg_class c
            LEFT JOIN labels l ON l.classoid = 'pg_class'::regclass AND l.objoid = c.oid
        WHERE c.relkind = 'S'
        UNION ALL
        SELECT l.objoid, nullif(p->>0, ''), p->>1, p->>2, p->>3
        FROM (SELECT * FROM labels WHERE classoid = 'pg_namespace'::regclass OFFSET 0) l,
            jsonb_array_elements(l.label::jsonb) p)
    SELECT schema, description->>'id' AS id, 'table' AS kind, "table"::text AS name, problem
    FROM martlet.descriptions
    UNION ALL
    SELECT s.schema, id, kind, name, min(problem) FROM others o
        JOIN pg_namespace n ON n.oid = o.namespace JOIN martlet.schemas s ON s.schema = n.nspname
    GROUP BY 1, 2, 3, 4;
GRANT SELECT ON martlet.objects TO PUBLIC;

-- The steps that give columns, fields or enum values the names of their ids: first the drops,
-- which have no new name, then the renames. A detour through a free name allows swaps.
CREATE FUNCTION martlet.renames(present jsonb, old_ids jsonb, wanted jsonb, new_ids jsonb)
RETURNS TABLE (old_name text, new_name text) LANGUAGE sql SET search_path = pg_catalog, pg_temp
AS $$
    SELECT CASE step WHEN 2 THEN detour ELSE old END,
        CASE step WHEN 1 THEN detour WHEN 2 THEN new END
    FROM jsonb_array_elements_text(present) WITH ORDINALITY AS o(old, number)
        LEFT JOIN jsonb_array_elements_text(wanted) AS n(new)
            ON coalesce(old_ids->>old, old) = coalesce(new_ids->>new, new),
        concat('martlet_renamed_', number) AS detour, generate_series(0, 2) AS step
    WHERE old IS DISTINCT FROM new AND (step = 0) = (new IS NULL)
    ORDER BY step, number DESC
$$;

-- Drops and renames local columns by their ids. Without ids, martlet.align_columns goes by names.
CREATE FUNCTION martlet.follow_columns(target regclass, old jsonb, new jsonb) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    step record;
BEGIN
    IF NOT new ? 'column_ids' THEN RETURN; END IF;
    FOR step IN SELECT * FROM martlet.renames(
        jsonb_path_query_array(martlet.columns(target::text), '$[*].name'), old->'column_ids',
        jsonb_path_query_array(new, '$.columns[*].name'), new->'column_ids')
    LOOP
        EXECUTE format(CASE WHEN step.new_name IS NULL THEN 'ALTER TABLE %s DROP %I'
            ELSE 'ALTER TABLE %s RENAME %I TO %I' END, target, step.old_name, step.new_name);
    END LOOP;
END $$;

-- The type of a field or the base of a domain as JSON, and that JSON as a part of a statement.
CREATE FUNCTION martlet.type_use(type oid, modifier integer, chosen oid) RETURNS json
LANGUAGE sql STABLE RETURN json_build_object(
    'sql_type', format_type(type, modifier),
    'collation', (SELECT json_build_array(c.collnamespace::regnamespace::text, c.collname)
        FROM pg_collation c, pg_type t
        WHERE c.oid = chosen AND t.oid = type AND c.oid <> t.typcollation));

CREATE FUNCTION martlet.type_clause(use jsonb) RETURNS text
LANGUAGE sql STABLE RETURN martlet.fragment(use->>'sql_type', true)
    || coalesce('COLLATE ' || (use->'collation'->>0)::regnamespace::text || '.'
        || quote_ident(use->'collation'->>1), '');

-- An enum, row type or domain as JSON. The settings make the text the same in every session.
CREATE FUNCTION martlet.type_definition(type oid) RETURNS text LANGUAGE plpgsql STABLE
SET search_path = pg_catalog, pg_temp SET DateStyle = 'ISO, MDY' SET IntervalStyle = postgres
SET TimeZone = UTC SET extra_float_digits = 1 SET bytea_output = hex
SET standard_conforming_strings = on SET quote_all_identifiers = off
AS $$ BEGIN RETURN (SELECT json_strip_nulls(CASE t.typtype
    WHEN 'e' THEN (SELECT json_build_object('name', t.typname, 'kind', 'enum',
            'members', coalesce(json_agg(enumlabel ORDER BY enumsortorder), '[]'))
        FROM pg_enum WHERE enumtypid = t.oid)
    WHEN 'c' THEN (SELECT json_build_object('name', t.typname, 'kind', 'row',
            'members', coalesce(json_agg(attname ORDER BY attnum), '[]'),
            'fields', json_object_agg(attname, martlet.type_use(atttypid, atttypmod, attcollation)
                ORDER BY attnum))
        FROM pg_attribute WHERE attrelid = t.typrelid AND attnum > 0 AND NOT attisdropped)
    WHEN 'd' THEN (SELECT json_build_object('name', t.typname, 'kind', 'domain',
            'base', martlet.type_use(t.typbasetype, t.typtypmod, t.typcollation),
            'not_null', t.typnotnull, 'default', pg_get_expr(t.typdefaultbin, 0),
            'checks', json_object_agg(conname, json_build_object(
                'expression', pg_get_expr(conbin, 0), 'valid', convalidated) ORDER BY conname))
        FROM pg_constraint WHERE contypid = t.oid AND contype = 'c')
    END) FROM pg_type t WHERE t.oid = type);
END $$;

-- Each of the next three functions changes a local type from one definition to another.
CREATE FUNCTION martlet.import_values(target text, old jsonb, new jsonb) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    label text;
    place text := 'BEFORE ' || quote_literal(old->'members'->>0);
BEGIN
    FOR label IN SELECT jsonb_array_elements_text(new->'members') LOOP
        IF NOT old->'members' ? label THEN
            EXECUTE format('ALTER TYPE %s ADD VALUE %L %s', target, label, place);
        END IF;
        place := 'AFTER ' || quote_literal(label);
    END LOOP;
END $$;

CREATE FUNCTION martlet.import_fields(target text, old jsonb, new jsonb) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    name text;
BEGIN
    FOR name IN SELECT jsonb_array_elements_text(new->'members') LOOP
        CONTINUE WHEN old->'fields'->name = new->'fields'->name;
        EXECUTE format(CASE WHEN old->'members' ? name
            THEN 'ALTER TYPE %s ALTER ATTRIBUTE %I TYPE %s' ELSE 'ALTER TYPE %s ADD ATTRIBUTE %I %s'
            END, target, name, martlet.type_clause(new->'fields'->name));
    END LOOP;
END $$;

CREATE FUNCTION martlet.import_domain(target text, old jsonb, new jsonb) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    head text := 'ALTER DOMAIN ' || target;
    name text;
    item jsonb;
BEGIN
    EXECUTE head || coalesce(' SET DEFAULT ' || martlet.fragment(new->>'default'), ' DROP DEFAULT');
    EXECUTE head || CASE WHEN (new->'not_null')::bool THEN ' SET' ELSE ' DROP' END || ' NOT NULL';
    FOR name, item IN SELECT * FROM jsonb_each(old->'checks') LOOP
        CONTINUE WHEN new->'checks'->name = item;
        EXECUTE head || format(' DROP CONSTRAINT %I', name);
    END LOOP;
    FOR name, item IN SELECT * FROM jsonb_each(new->'checks') LOOP
        CONTINUE WHEN old->'checks'->name = item;
        EXECUTE head || format(' ADD CONSTRAINT %I CHECK %s %s', name,
            martlet.fragment(item->>'expression'),
            CASE WHEN NOT (item->'valid')::bool THEN 'NOT VALID' END);
    END LOOP;
END $$;

-- Makes a local type what its record says. `known` is its last record, if it has had one.
CREATE FUNCTION martlet.import_type(target text, stored jsonb, known jsonb) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp SET standard_conforming_strings = on
SET DateStyle = 'ISO, MDY' SET IntervalStyle = postgres
AS $$
DECLARE
    new jsonb := stored->'definition';
    old jsonb := martlet.type_definition(to_regtype(target));
    step record;
BEGIN
    IF old IS NULL THEN
        EXECUTE CASE new->>'kind'
            WHEN 'enum' THEN format('CREATE TYPE %s AS ENUM (%s)', target, array_to_string(
                ARRAY(SELECT quote_literal(jsonb_array_elements_text(new->'members'))), ', '))
            WHEN 'row' THEN format('CREATE TYPE %s AS ()', target)
            ELSE format('CREATE DOMAIN %s AS %s', target, martlet.type_clause(new->'base')) END;
    END IF;
    FOR step IN SELECT * FROM martlet.renames(old->'members', known->'member_ids',
        new->'members', stored->'member_ids')
        WHERE known IS NOT NULL AND (new_name IS NOT NULL OR new->>'kind' = 'row')
    LOOP
        EXECUTE format(CASE WHEN new->>'kind' = 'enum' THEN 'ALTER TYPE %s RENAME VALUE %L TO %L'
            WHEN step.new_name IS NULL THEN 'ALTER TYPE %s DROP ATTRIBUTE %I'
            ELSE 'ALTER TYPE %s RENAME ATTRIBUTE %I TO %I' END,
            target, step.old_name, step.new_name);
    END LOOP;
    old := martlet.type_definition(to_regtype(target));
    CASE new->>'kind'
        WHEN 'enum' THEN PERFORM martlet.import_values(target, old, new);
        WHEN 'row' THEN PERFORM martlet.import_fields(target, old, new);
        ELSE PERFORM martlet.import_domain(target, old, new);
    END CASE;
    -- The versions of PostgreSQL may print an expression differently.
    IF martlet.type_definition(to_regtype(target))::jsonb - 'default' - 'checks'
        <> new - 'default' - 'checks'
    THEN
        RAISE object_not_in_prerequisite_state
            USING MESSAGE = format('the local type %s differs from the one in Martlet', target),
            HINT = 'Drop the local type, or move it into a schema that is not attached.';
    END IF;
END $$;

CREATE PROCEDURE martlet.share_types(schema name)
    LANGUAGE c AS 'MODULE_PATHNAME', 'martlet_share_types';
COMMENT ON PROCEDURE martlet.share_types
    IS 'makes this server share all enums, row types and domains of a schema';
