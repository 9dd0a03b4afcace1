-- The update to version 1.4. A new installation runs it after the earlier scripts.
--
-- CatalogViews.c adds the rows of these views to PostgreSQL's relations of the same names, and
-- gives their columns the right types. They do not depend on information_schema, because dropping
-- that schema would then drop the extension. Each shows a role what the standard view would.
\echo Use "ALTER EXTENSION martlet UPDATE" to load this file. \quit

CREATE FUNCTION martlet.is_table(relation oid) RETURNS boolean
    LANGUAGE c STABLE STRICT AS 'MODULE_PATHNAME', 'martlet_is_table';

-- Tools join several of the views, so they avoid the joins and the JSON of martlet.descriptions.
CREATE VIEW martlet.relations AS
    SELECT nspname AS schema, c.relname AS "table", c.oid AS relation, c.relnamespace, c.relowner,
        pg_has_role(c.relowner, 'USAGE') AS is_owned,
        pg_has_role(c.relowner, 'USAGE') OR has_table_privilege(c.oid, 'DELETE, TRUNCATE, TRIGGER')
            OR has_any_column_privilege(c.oid, 'INSERT, UPDATE, REFERENCES') AS shows_constraints
    FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
    WHERE c.relkind = 'f' AND martlet.is_table(c.oid);

CREATE FUNCTION martlet.has_equal_nulls(relation oid, key name) RETURNS boolean
    LANGUAGE c STABLE STRICT COST 100 AS 'MODULE_PATHNAME', 'martlet_has_equal_nulls';
CREATE FUNCTION martlet.referenced_key(child oid, foreign_key name) RETURNS name
    LANGUAGE c STABLE STRICT COST 100 AS 'MODULE_PATHNAME', 'martlet_referenced_key';
CREATE FUNCTION martlet.key_position(relation oid, key name, attnum smallint) RETURNS integer
    LANGUAGE c STABLE STRICT COST 100 AS 'MODULE_PATHNAME', 'martlet_key_position';

CREATE VIEW martlet.tables AS
    SELECT current_database() AS table_catalog, schema AS table_schema, "table" AS table_name,
        'BASE TABLE' AS table_type, 'YES' AS is_insertable_into, 'NO' AS is_typed
    FROM martlet.relations WHERE shows_constraints OR has_any_column_privilege(relation, 'SELECT');

-- Before PostgreSQL 18, NOT NULL has no row in pg_constraint, and the views make up its name.
CREATE VIEW martlet.unnamed_constraints AS
    SELECT r.*, a.attname,
        format('%s_%s_%s_not_null', relnamespace, relation, a.attnum)::name AS conname
    FROM martlet.relations r JOIN pg_attribute a ON a.attrelid = r.relation
    WHERE a.attnum > 0 AND a.attnotnull AND NOT a.attisdropped
        AND current_setting('server_version_num')::integer < 180000;

CREATE VIEW martlet.check_constraints AS
    SELECT current_database() AS constraint_catalog, schema AS constraint_schema,
        conname AS constraint_name, attname || ' IS NOT NULL' AS check_clause
    FROM martlet.unnamed_constraints WHERE is_owned;

CREATE VIEW martlet.table_constraints AS
    SELECT current_database() AS constraint_catalog, schema AS constraint_schema,
        conname AS constraint_name, current_database() AS table_catalog, schema AS table_schema,
        "table" AS table_name,
        CASE contype WHEN 'p' THEN 'PRIMARY KEY' WHEN 'u' THEN 'UNIQUE' WHEN 'f' THEN 'FOREIGN KEY'
            ELSE 'CHECK' END AS constraint_type,
        CASE WHEN condeferrable THEN 'YES' ELSE 'NO' END AS is_deferrable,
        CASE WHEN condeferred THEN 'YES' ELSE 'NO' END AS initially_deferred, 'YES' AS enforced,
        CASE WHEN contype <> 'u' THEN NULL
            WHEN martlet.has_equal_nulls(relation, conname) THEN 'NO'
            ELSE 'YES' END AS nulls_distinct
    FROM martlet.relations JOIN pg_constraint ON conrelid = relation WHERE shows_constraints
    UNION ALL
    SELECT current_database(), schema, conname, current_database(), schema, "table", 'CHECK', 'NO',
        'NO', 'YES', NULL
    FROM martlet.unnamed_constraints WHERE shows_constraints;

CREATE VIEW martlet.key_column_usage AS
    SELECT current_database() AS constraint_catalog, schema AS constraint_schema,
        conname AS constraint_name, current_database() AS table_catalog, schema AS table_schema,
        "table" AS table_name, a.attname AS column_name, k.place AS ordinal_position,
        CASE WHEN contype = 'f' THEN martlet.key_position(confrelid,
            martlet.referenced_key(relation, conname), confkey[k.place])
            END AS position_in_unique_constraint
    FROM martlet.relations JOIN pg_constraint ON conrelid = relation,
        unnest(conkey) WITH ORDINALITY AS k(number, place), pg_attribute a
    WHERE contype IN ('p', 'u', 'f') AND a.attrelid = relation AND a.attnum = k.number AND (is_owned
        OR has_column_privilege(relation, a.attnum, 'SELECT, INSERT, UPDATE, REFERENCES'));

CREATE VIEW martlet.constraint_table_usage AS
    SELECT current_database() AS table_catalog, schema AS table_schema, "table" AS table_name,
        current_database() AS constraint_catalog, schema AS constraint_schema,
        conname AS constraint_name
    FROM martlet.relations JOIN pg_constraint ON relation = coalesce(nullif(confrelid, 0), conrelid)
    WHERE contype IN ('p', 'u', 'f') AND is_owned;

CREATE VIEW martlet.constraint_column_usage AS
    SELECT current_database() AS table_catalog, schema AS table_schema, "table" AS table_name,
        attname AS column_name, current_database() AS constraint_catalog,
        schema AS constraint_schema, conname AS constraint_name
    FROM martlet.relations JOIN pg_constraint ON relation = coalesce(nullif(confrelid, 0), conrelid)
        JOIN pg_attribute ON attrelid = relation AND attnum = ANY (coalesce(confkey, conkey))
    WHERE is_owned;

CREATE FUNCTION martlet.action_name(action "char") RETURNS text LANGUAGE sql IMMUTABLE
RETURN CASE action WHEN 'a' THEN 'NO ACTION' WHEN 'r' THEN 'RESTRICT' WHEN 'c' THEN 'CASCADE'
    WHEN 'n' THEN 'SET NULL' WHEN 'd' THEN 'SET DEFAULT' END;

-- A foreign key may refer to a unique index that is no constraint.
CREATE VIEW martlet.referential_constraints AS
    SELECT current_database() AS constraint_catalog, schema AS constraint_schema,
        f.conname AS constraint_name,
        CASE WHEN u.oid IS NOT NULL THEN current_database() END AS unique_constraint_catalog,
        CASE WHEN u.oid IS NOT NULL THEN schema END AS unique_constraint_schema,
        u.conname AS unique_constraint_name,
        CASE f.confmatchtype WHEN 'f' THEN 'FULL' ELSE 'NONE' END AS match_option,
        martlet.action_name(f.confupdtype) AS update_rule,
        martlet.action_name(f.confdeltype) AS delete_rule
    FROM martlet.relations JOIN pg_constraint f ON f.conrelid = relation AND f.contype = 'f'
        LEFT JOIN pg_constraint u ON u.conrelid = f.confrelid AND u.contypid = 0
            AND u.contype IN ('p', 'u')
            AND u.conname = martlet.referenced_key(relation, f.conname)
    WHERE shows_constraints;

-- An index has no object in PostgreSQL. Its number is a hash between 2^30 and 2^31, which few
-- servers reach, and which clients can still read as an integer.
-- The list is made once, also for a subquery that asks for one name after the other. It does not
-- ask PostgreSQL's pg_class for a name, because the planner would then add this view to itself.
CREATE VIEW martlet.pg_class AS
    WITH i AS MATERIALIZED (
        SELECT r.*, i.name, i.method, cardinality(i.expressions) AS relnatts
        FROM martlet.indexes i, LATERAL (SELECT relation, relnamespace, relowner
            FROM martlet.relations WHERE "table" = i."table"
                AND relnamespace = to_regnamespace(quote_ident(i.schema)) OFFSET 0) r)
    SELECT (hashtext(relation || '.' || i.name) & ((1 << 30) - 1) | (1 << 30))::oid AS oid,
        i.name::name AS relname, relnamespace, relowner, 'i'::"char" AS relkind,
        (SELECT oid FROM pg_am WHERE amname = i.method) AS relam,
        relnatts, 'p' AS relpersistence, 'n' AS relreplident,
        0 AS reltype, 0 AS reloftype, 0 AS relfilenode, 0 AS reltablespace, 0 AS relpages,
        0 AS reltuples, 0 AS relallvisible, 0 AS relallfrozen, 0 AS reltoastrelid, 0 AS relchecks,
        0 AS relrewrite, '0'::xid AS relfrozenxid, '0'::xid AS relminmxid, true AS relispopulated,
        false AS relhasindex, false AS relisshared, false AS relhasrules, false AS relhastriggers,
        false AS relhassubclass, false AS relrowsecurity, false AS relforcerowsecurity,
        false AS relispartition
    FROM i;

GRANT SELECT ON martlet.tables, martlet.check_constraints, martlet.table_constraints,
    martlet.key_column_usage, martlet.constraint_table_usage, martlet.constraint_column_usage,
    martlet.referential_constraints, martlet.pg_class TO PUBLIC;

-- The numbers of all indexes. Each key is the number of the schema, a dot and the name.
CREATE FUNCTION martlet.index_numbers() RETURNS jsonb LANGUAGE sql STABLE
RETURN (SELECT coalesce(jsonb_object_agg(relnamespace || '.' || relname, oid::integer), '{}')
    FROM martlet.pg_class);

-- The planner calls these in place of PostgreSQL's functions.
CREATE FUNCTION martlet.to_regclass(text) RETURNS regclass
    LANGUAGE c STABLE STRICT AS 'MODULE_PATHNAME', 'martlet_to_regclass';
CREATE FUNCTION martlet.is_visible(relation oid, namespace oid) RETURNS boolean
LANGUAGE sql STABLE RETURN coalesce(pg_table_is_visible(relation),
    (SELECT nspname = ANY (current_schemas(false)) FROM pg_namespace WHERE oid = namespace));
