-- The update to version 1.6. A new installation runs it after the earlier scripts.
\echo Use "ALTER EXTENSION martlet UPDATE" to load this file. \quit

-- Makes an attachment belong to this database (Attachments.c).
CREATE FUNCTION martlet.claim_schema(text) RETURNS void
    LANGUAGE c STRICT AS 'MODULE_PATHNAME', 'martlet_claim_schema';
-- Default privileges must not keep a role from attaching. The function checks the owner itself.
GRANT EXECUTE ON FUNCTION martlet.claim_schema TO PUBLIC;

CREATE OR REPLACE PROCEDURE martlet.attach(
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
    publication name := (SELECT min(p.pubname::text) FROM pg_publication p
        WHERE p.puballtables OR p.oid IN (SELECT pnpubid FROM pg_publication_namespace
            WHERE pnnspid = to_regnamespace(quote_ident(schema))));
BEGIN
    IF local_name IS NOT NULL AND NOT is_attached THEN
        RAISE object_not_in_prerequisite_state
            USING MESSAGE = format('schema %I contains the local relation %I', schema, local_name),
            HINT = 'Attach a new or empty schema, and copy the rows with INSERT ... SELECT.';
    END IF;
    IF publication IS NOT NULL AND NOT is_attached THEN
        RAISE object_not_in_prerequisite_state
            USING MESSAGE = format('publication %I would omit the tables of schema %I',
                publication, schema),
            HINT = 'Replace it by a publication that names only local tables or schemas.';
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
    PERFORM martlet.claim_schema(schema);
    PERFORM martlet.refresh_schema(schema);
END $$;

CREATE FUNCTION martlet.share_triggers("table" regclass) RETURNS void
    LANGUAGE c STRICT AS 'MODULE_PATHNAME', 'martlet_share_triggers';
COMMENT ON FUNCTION martlet.share_triggers
    IS 'makes all servers need the triggers that a table has on this one';

-- The existing attachments stay, and the descriptions get the names of the existing triggers.
DO $$
DECLARE
    target regclass;
BEGIN
    PERFORM martlet.claim_schema(s.schema) FROM martlet.schemas s;
    FOR target IN SELECT DISTINCT tgrelid FROM pg_trigger
        WHERE NOT tgisinternal AND martlet.is_table(tgrelid)
    LOOP
        BEGIN
            PERFORM martlet.share_triggers(target);
        EXCEPTION
            -- The triggers of a server that may only read never run.
            WHEN insufficient_privilege THEN NULL;
            -- A transaction can change only one cluster.
            WHEN feature_not_supported THEN
                RAISE WARNING 'other servers can still write table % without its triggers', target
                    USING DETAIL = SQLERRM,
                    HINT = format('Run SELECT martlet.share_triggers(%L).', target);
        END;
    END LOOP;
END $$;
