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
