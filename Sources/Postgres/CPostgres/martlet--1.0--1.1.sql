-- The update to version 1.1. A new installation runs it after the script of version 1.0.
\echo Use "ALTER EXTENSION martlet UPDATE" to load this file. \quit

-- The planner calls these in place of reading a local sequence.
CREATE FUNCTION martlet.pg_sequence_last_value(regclass) RETURNS bigint
    LANGUAGE c STRICT AS 'MODULE_PATHNAME', 'martlet_sequence_last_value';
CREATE FUNCTION martlet.pg_get_sequence_data(regclass, OUT last_value bigint, OUT is_called boolean)
    LANGUAGE c STRICT AS 'MODULE_PATHNAME', 'martlet_sequence_data';
CREATE FUNCTION martlet.sequence_row(regclass, internal,
    OUT last_value bigint, OUT log_cnt bigint, OUT is_called boolean)
    LANGUAGE c AS 'MODULE_PATHNAME', 'martlet_sequence_row';

CREATE FUNCTION martlet.enforce_foreign_keys() RETURNS trigger
    LANGUAGE c AS 'MODULE_PATHNAME', 'martlet_enforce_foreign_keys';

-- Makes an existing column what its description says. `old` describes it as it is.
CREATE OR REPLACE FUNCTION martlet.import_column(schema text, target text, old jsonb, new jsonb)
RETURNS void LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    head text := format('ALTER TABLE %s ALTER %I ', target, new->>'name');
    counter jsonb := new->'sequence';
    sequence text := quote_ident(schema) || '.' || quote_ident(counter->>'name');
    options text := format('START %s INCREMENT %s MINVALUE %s MAXVALUE %s',
        (counter->>'start')::bigint, (counter->>'increment')::bigint,
        (counter->>'min')::bigint, (counter->>'max')::bigint);
    -- An identity cannot be kept while its sequence or NOT NULL changes.
    has_new_sequence boolean := (old->'sequence', old->'identity')
        IS DISTINCT FROM (counter, new->'identity');
BEGIN
    IF old ? 'generated' AND NOT new ? 'generated' THEN EXECUTE head || 'DROP EXPRESSION'; END IF;
    IF old ? 'default' THEN EXECUTE head || 'DROP DEFAULT'; END IF;
    IF has_new_sequence AND old ? 'identity' THEN
        EXECUTE head || 'DROP IDENTITY';
    ELSIF has_new_sequence AND old ? 'sequence' THEN
        EXECUTE format('ALTER SEQUENCE %I.%I OWNED BY NONE', schema, old->'sequence'->>'name');
    END IF;
    IF (old->'sql_type', old->'collation') IS DISTINCT FROM (new->'sql_type', new->'collation') THEN
        EXECUTE head || 'TYPE ' || martlet.fragment(new->>'sql_type', true)
            || coalesce('COLLATE ' || (new->'collation'->>0)::regnamespace::text || '.'
                || quote_ident(new->'collation'->>1), '');
    END IF;
    EXECUTE head || CASE WHEN (new->'not_null')::boolean THEN 'SET' ELSE 'DROP' END || ' NOT NULL';
    IF has_new_sequence AND new ? 'identity' THEN
        IF to_regclass(sequence) IS NOT NULL THEN EXECUTE 'DROP SEQUENCE ' || sequence; END IF;
        EXECUTE head || format('ADD GENERATED %s AS IDENTITY (SEQUENCE NAME %s %s)',
            CASE WHEN new->>'identity' = 'always' THEN 'ALWAYS' ELSE 'BY DEFAULT' END,
            sequence, options);
    ELSIF has_new_sequence AND new ? 'sequence' THEN
        EXECUTE format('%s SEQUENCE %s %s RESTART OWNED BY %s.%I',
            CASE WHEN to_regclass(sequence) IS NULL THEN 'CREATE' ELSE 'ALTER' END,
            sequence, options, target, new->>'name');
    END IF;
    IF new ? 'default' THEN
        EXECUTE head || 'SET DEFAULT ' || martlet.fragment(new->>'default');
    END IF;
END $$;

-- Drops and renames local columns until they are the first columns of the description. Their order
-- matters for SELECT * and INSERT. Columns that stay keep their privileges and views.
CREATE OR REPLACE FUNCTION martlet.align_columns(target text, description jsonb) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    wanted jsonb := description->'columns';
    present jsonb := martlet.columns(target);
    old jsonb;
    new jsonb;
    kept integer := 0;
    obsolete text[] := '{}';
    name text;
BEGIN
    FOR old IN SELECT jsonb_array_elements(present) LOOP
        new := wanted->kept;
        IF old->'name' = new->'name' AND (old ? 'generated' OR NOT new ? 'generated') THEN
            kept := kept + 1;
        ELSIF old->'encoding' = new->'encoding' AND old ? 'generated' = new ? 'generated'
            AND NOT description->'dropped' ? (old->>'name')
            AND NOT wanted @> jsonb_build_array(jsonb_build_object('name', old->'name'))
            AND NOT present @> jsonb_build_array(jsonb_build_object('name', new->'name'))
        THEN
            EXECUTE format('ALTER TABLE %s RENAME %I TO %I', target, old->>'name', new->>'name');
            kept := kept + 1;
        ELSE
            obsolete := (old->>'name') || obsolete;
        END IF;
    END LOOP;
    FOREACH name IN ARRAY obsolete LOOP
        EXECUTE format('ALTER TABLE %s DROP %I', target, name);
    END LOOP;
END $$;

-- A table may have further options, which are no JSON.
CREATE OR REPLACE VIEW martlet.indexes AS
    SELECT s.schema, c.relname AS "table", i->>'name' AS name,
        ARRAY(SELECT jsonb_array_elements_text(i->'columns')) AS columns,
        (i->'unique')::boolean AS "unique", i->>'constraint' AS "constraint", i->>'state' AS state
    FROM martlet.schemas s JOIN pg_foreign_server v ON v.srvname = s.schema
        JOIN pg_foreign_table t ON t.ftserver = v.oid JOIN pg_class c ON c.oid = t.ftrelid,
        LATERAL (SELECT option_value::jsonb AS d FROM pg_options_to_table(t.ftoptions)
            WHERE option_name = 'description' OFFSET 0) o,
        jsonb_array_elements(jsonb_build_object('name', d->'key_name', 'columns', d->'key',
            'unique', true, 'constraint', 'primary', 'state', 'ready') || (d->'indexes')) i
    WHERE i->>'name' IS NOT NULL;

-- The tables whose keys or members differ from their names and columns.
CREATE VIEW martlet.layouts AS
    SELECT s.schema, c.relname AS "table", coalesce(l->>'storage', c.relname) AS storage,
        l->'members' AS members, l->'initial_values' AS initial_values
    FROM martlet.schemas s JOIN pg_foreign_server v ON v.srvname = s.schema
        JOIN pg_foreign_table t ON t.ftserver = v.oid JOIN pg_class c ON c.oid = t.ftrelid,
        LATERAL (SELECT option_value::jsonb->'layout' AS l FROM pg_options_to_table(t.ftoptions)
            WHERE option_name = 'description' OFFSET 0) o
    WHERE l IS NOT NULL;
GRANT SELECT ON martlet.layouts TO PUBLIC;
