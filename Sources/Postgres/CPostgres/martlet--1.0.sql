-- The SQL objects of the extension: its procedures, and the translation between PostgreSQL's
-- catalog and the columns of a table description.
\echo Use "CREATE EXTENSION martlet" to load this file. \quit

DO $$ BEGIN
    IF pg_catalog.getdatabaseencoding() <> 'UTF8' THEN
        RAISE feature_not_supported USING MESSAGE = 'Martlet stores text as UTF-8',
            HINT = 'Use a database that was created with ENCODING ''UTF8''.';
    END IF;
END $$;

CREATE SCHEMA martlet;
GRANT USAGE ON SCHEMA martlet TO PUBLIC;

CREATE FUNCTION martlet.handler() RETURNS fdw_handler
    LANGUAGE c AS 'MODULE_PATHNAME', 'martlet_handler';
CREATE FUNCTION martlet.validator(text[], oid) RETURNS void
    LANGUAGE c STRICT AS 'MODULE_PATHNAME', 'martlet_validator';
CREATE FOREIGN DATA WRAPPER martlet HANDLER martlet.handler VALIDATOR martlet.validator;

-- The planner calls these in place of PostgreSQL's functions.
CREATE FUNCTION martlet.nextval(regclass) RETURNS bigint
    LANGUAGE c STRICT AS 'MODULE_PATHNAME', 'martlet_nextval';
CREATE FUNCTION martlet.next_identity(regclass, internal) RETURNS bigint
    LANGUAGE c AS 'MODULE_PATHNAME', 'martlet_next_identity';
CREATE FUNCTION martlet.currval(regclass) RETURNS bigint
    LANGUAGE c STRICT AS 'MODULE_PATHNAME', 'martlet_currval';
CREATE FUNCTION martlet.lastval() RETURNS bigint
    LANGUAGE c STRICT AS 'MODULE_PATHNAME', 'martlet_lastval';
CREATE FUNCTION martlet.setval(regclass, bigint) RETURNS bigint
    LANGUAGE c STRICT AS 'MODULE_PATHNAME', 'martlet_setval';
CREATE FUNCTION martlet.setval(regclass, bigint, boolean) RETURNS bigint
    LANGUAGE c STRICT AS 'MODULE_PATHNAME', 'martlet_setval';
CREATE FUNCTION martlet.pg_get_constraintdef(oid) RETURNS text
    LANGUAGE c STRICT STABLE PARALLEL SAFE AS 'MODULE_PATHNAME', 'martlet_constraint_definition';
CREATE FUNCTION martlet.pg_get_constraintdef(oid, boolean) RETURNS text
    LANGUAGE c STRICT STABLE PARALLEL SAFE AS 'MODULE_PATHNAME', 'martlet_constraint_definition';

CREATE FUNCTION martlet.encoding(type oid, "collation" oid) RETURNS text
    LANGUAGE c STRICT STABLE AS 'MODULE_PATHNAME', 'martlet_encoding';
CREATE FUNCTION martlet.fragment(text, is_type boolean DEFAULT false) RETURNS text
    LANGUAGE c STRICT STABLE AS 'MODULE_PATHNAME', 'martlet_fragment';
CREATE FUNCTION martlet.refresh_schema(text) RETURNS void
    LANGUAGE c STRICT AS 'MODULE_PATHNAME', 'martlet_refresh_schema';
CREATE FUNCTION martlet.forget_schema(text) RETURNS void
    LANGUAGE c STRICT AS 'MODULE_PATHNAME', 'martlet_forget_schema';

CREATE FUNCTION martlet.check("table" regclass) RETURNS TABLE (key text, problem text)
    LANGUAGE c STRICT AS 'MODULE_PATHNAME', 'martlet_check';
COMMENT ON FUNCTION martlet.check IS 'lists invalid rows, and differences between rows and indexes';

-- The type under which other engines read a column.
CREATE FUNCTION martlet.portable_type(encoding text, modifier integer) RETURNS text
LANGUAGE sql IMMUTABLE RETURN CASE
    WHEN encoding = 'integer' THEN 'int64'
    WHEN encoding = 'boolean' THEN 'bool'
    WHEN encoding IN ('float32', 'float64') THEN 'float64'
    WHEN encoding = 'decimal' AND (modifier - 4) >> 16 BETWEEN 1 AND 38
        AND (modifier - 4) & 65535 <= (modifier - 4) >> 16
        THEN format('decimal(%s,%s)', (modifier - 4) >> 16, (modifier - 4) & 65535)
    WHEN encoding IN ('decimal', 'date', 'timestamp', 'bytes', 'json') THEN encoding
    ELSE 'text' END;

-- The columns and checks of a local table. The settings make the text the same in every session.
CREATE FUNCTION martlet.catalog(relation regclass) RETURNS text LANGUAGE plpgsql STABLE
SET search_path = pg_catalog, pg_temp SET DateStyle = 'ISO, MDY' SET IntervalStyle = postgres
SET TimeZone = UTC SET extra_float_digits = 1 SET bytea_output = hex
SET standard_conforming_strings = on SET quote_all_identifiers = off
AS $$ BEGIN RETURN json_strip_nulls(json_build_object(
    'columns', (SELECT coalesce(json_agg(json_build_object(
        'name', a.attname,
        'type', martlet.portable_type(e.encoding, greatest(a.atttypmod, t.typtypmod)),
        'encoding', e.encoding,
        'sql_type', format_type(a.atttypid, a.atttypmod),
        'collation', (SELECT json_build_array(c.collnamespace::regnamespace::text, c.collname)
            FROM pg_collation c WHERE c.oid = a.attcollation AND c.oid <> t.typcollation),
        'not_null', a.attnotnull,
        'default', CASE WHEN a.attgenerated = '' THEN pg_get_expr(d.adbin, d.adrelid) END,
        'generated', CASE WHEN a.attgenerated <> '' THEN pg_get_expr(d.adbin, d.adrelid) END,
        'identity', CASE a.attidentity WHEN 'a' THEN 'always' WHEN 'd' THEN 'by default' END,
        'sequence', (SELECT json_build_object(
                'name', c.relname, 'start', s.seqstart, 'increment', s.seqincrement,
                'min', s.seqmin, 'max', s.seqmax)
            FROM pg_depend p JOIN pg_sequence s ON s.seqrelid = p.objid
                JOIN pg_class c ON c.oid = p.objid
            WHERE p.classid = 'pg_class'::regclass AND p.refclassid = 'pg_class'::regclass
                AND p.refobjid = a.attrelid AND p.refobjsubid = a.attnum)
        ) ORDER BY a.attnum), '[]')
        FROM pg_attribute a JOIN pg_type t ON t.oid = a.atttypid
            LEFT JOIN pg_attrdef d ON d.adrelid = a.attrelid AND d.adnum = a.attnum,
            martlet.encoding(a.atttypid, a.attcollation) AS e(encoding)
        WHERE a.attrelid = relation AND a.attnum > 0 AND NOT a.attisdropped),
    'checks', (SELECT coalesce(json_agg(json_build_object(
        'name', c.conname, 'expression', pg_get_expr(c.conbin, c.conrelid)) ORDER BY c.conname),
            '[]')
        FROM pg_constraint c WHERE c.conrelid = relation AND c.contype = 'c')));
END $$;

-- Makes an existing column what its description says. `old` describes it as it is.
CREATE FUNCTION martlet.import_column(schema text, target text, old jsonb, new jsonb) RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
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
        EXECUTE format('DROP SEQUENCE %I.%I', schema, old->'sequence'->>'name');
    END IF;
    IF (old->'sql_type', old->'collation') IS DISTINCT FROM (new->'sql_type', new->'collation') THEN
        EXECUTE head || 'TYPE ' || martlet.fragment(new->>'sql_type', true)
            || coalesce('COLLATE ' || (new->'collation'->>0)::regnamespace::text || '.'
                || quote_ident(new->'collation'->>1), '');
    END IF;
    EXECUTE head || CASE WHEN (new->'not_null')::boolean THEN 'SET' ELSE 'DROP' END || ' NOT NULL';
    IF has_new_sequence AND new ? 'identity' THEN
        EXECUTE head || format('ADD GENERATED %s AS IDENTITY (SEQUENCE NAME %s %s)',
            CASE WHEN new->>'identity' = 'always' THEN 'ALWAYS' ELSE 'BY DEFAULT' END,
            sequence, options);
    ELSIF has_new_sequence AND new ? 'sequence' THEN
        EXECUTE format('CREATE SEQUENCE %s %s OWNED BY %s.%I', sequence, options, target,
            new->>'name');
    END IF;
    IF new ? 'default' THEN
        EXECUTE head || 'SET DEFAULT ' || martlet.fragment(new->>'default');
    END IF;
END $$;

CREATE FUNCTION martlet.columns(target text) RETURNS jsonb LANGUAGE sql
    RETURN martlet.catalog(target::regclass)::jsonb->'columns';

-- Drops and renames local columns until they are the first columns of the description. Their order
-- matters for SELECT * and INSERT. Columns that stay keep their privileges and views.
CREATE FUNCTION martlet.align_columns(target text, description jsonb) RETURNS void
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
        IF old->'encoding' = new->'encoding' AND old->'name' = new->'name'
            AND (old ? 'generated' OR NOT new ? 'generated')
        THEN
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

-- Makes a local table what its description says, or drops it if there is none.
CREATE FUNCTION martlet.import(schema text, name text, stored text) RETURNS void LANGUAGE plpgsql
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
    additions := ARRAY(SELECT format('%I %s %s', c->>'name', martlet.fragment(c->>'sql_type', true),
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

CREATE VIEW martlet.schemas AS
    SELECT s.srvname AS schema, o.option_value AS url
    FROM pg_foreign_server s JOIN pg_foreign_data_wrapper w ON w.oid = s.srvfdw
        JOIN pg_namespace n ON n.nspname = s.srvname,
        pg_options_to_table(s.srvoptions) o
    WHERE w.fdwname = 'martlet' AND o.option_name = 'url';

CREATE VIEW martlet.indexes AS
    SELECT s.schema, c.relname AS "table", i->>'name' AS name,
        ARRAY(SELECT jsonb_array_elements_text(i->'columns')) AS columns,
        (i->'unique')::boolean AS "unique", i->>'constraint' AS "constraint", i->>'state' AS state
    FROM martlet.schemas s JOIN pg_foreign_server v ON v.srvname = s.schema
        JOIN pg_foreign_table t ON t.ftserver = v.oid JOIN pg_class c ON c.oid = t.ftrelid,
        LATERAL (SELECT option_value::jsonb AS d FROM pg_options_to_table(t.ftoptions)) o,
        jsonb_array_elements(jsonb_build_object('name', d->'key_name', 'columns', d->'key',
            'unique', true, 'constraint', 'primary', 'state', 'ready') || (d->'indexes')) i
    WHERE i->>'name' IS NOT NULL;
GRANT SELECT ON martlet.schemas, martlet.indexes TO PUBLIC;

CREATE PROCEDURE martlet.refresh(schema name DEFAULT NULL) LANGUAGE plpgsql
SET search_path = pg_catalog, pg_temp AS $$ BEGIN
    IF schema IS NOT NULL THEN
        PERFORM martlet.refresh_schema(schema);
    ELSE
        PERFORM martlet.refresh_schema(s.schema) FROM martlet.schemas s
            WHERE has_schema_privilege(s.schema::text, 'USAGE');
    END IF;
END $$;
COMMENT ON PROCEDURE martlet.refresh IS 'loads the tables that other servers have changed';

CREATE PROCEDURE martlet.attach(
    schema name, url text, token_file text DEFAULT NULL, tls_ca text DEFAULT NULL)
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    options text := concat_ws(', ', format('url %L', url),
        'token_file ' || quote_literal(token_file), 'tls_ca ' || quote_literal(tls_ca));
    removals text := (SELECT string_agg(format('DROP %I, ', o.option_name), '')
        FROM pg_foreign_server s, pg_options_to_table(s.srvoptions) o WHERE s.srvname = schema);
    local_name name := (SELECT min(c.relname::text) FROM pg_class c
        JOIN pg_namespace n ON n.oid = c.relnamespace
        WHERE n.nspname = schema AND c.relkind IN ('r', 'p', 'S', 'f'));
    is_attached boolean := EXISTS (SELECT FROM pg_foreign_server s
        JOIN pg_foreign_data_wrapper w ON w.oid = s.srvfdw
        WHERE s.srvname = schema AND w.fdwname = 'martlet');
BEGIN
    IF local_name IS NOT NULL AND NOT is_attached THEN
        RAISE object_not_in_prerequisite_state
            USING MESSAGE = format('schema %I contains the local relation %I', schema, local_name),
            HINT = 'Attach a new or empty schema, and copy the rows with INSERT ... SELECT.';
    END IF;
    IF to_regnamespace(quote_ident(schema)) IS NULL THEN
        EXECUTE format('CREATE SCHEMA %I', schema);
    END IF;
    IF is_attached THEN
        EXECUTE format('ALTER SERVER %I OPTIONS (%s%s)', schema, removals, options);
    ELSE
        EXECUTE format('CREATE SERVER %I FOREIGN DATA WRAPPER martlet OPTIONS (%s)', schema,
            options);
        -- The privileges on the schema decide who may create a table.
        EXECUTE format('GRANT USAGE ON FOREIGN SERVER %I TO PUBLIC', schema);
    END IF;
    PERFORM martlet.refresh_schema(schema);
END $$;
COMMENT ON PROCEDURE martlet.attach IS 'stores the tables of a schema in Martlet, and loads them';

CREATE PROCEDURE martlet.detach(schema name) LANGUAGE plpgsql
SET search_path = pg_catalog, pg_temp AS $$ BEGIN
    IF NOT EXISTS (SELECT FROM martlet.schemas s WHERE s.schema = detach.schema) THEN
        RAISE invalid_schema_name USING MESSAGE = format('schema %I is not attached', schema),
            HINT = 'The view martlet.schemas lists the attached schemas.';
    END IF;
    PERFORM martlet.forget_schema(schema);
    EXECUTE format('DROP SERVER %I', schema);
END $$;
COMMENT ON PROCEDURE martlet.detach IS 'removes the tables from this server, but not from Martlet';

CREATE FUNCTION martlet.require_hooks() RETURNS event_trigger
    LANGUAGE c AS 'MODULE_PATHNAME', 'martlet_require_hooks';
CREATE EVENT TRIGGER martlet_require_hooks ON ddl_command_start
    EXECUTE FUNCTION martlet.require_hooks();
