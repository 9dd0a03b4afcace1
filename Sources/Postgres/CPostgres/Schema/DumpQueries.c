// Makes pg_dump fail instead of omitting the rows of attached schemas.
//
// pg_dump takes their tables for foreign ones, and never asks for the rows. It shows its choice
// only in two of its queries: one finds the servers of --include-foreign-data, and a later one
// reads the columns of all chosen tables, whose numbers it has in an array.
#include "imports.h"

#include "access/tableam.h"
#include "foreign/foreign.h"
#include "utils/array.h"
#include "utils/guc.h"

#define SERVERS_QUERY "SELECT oid FROM pg_catalog.pg_foreign_server s\n"

// The schemas whose rows the dump of this session has.
static List *included_schemas;

// pg_dump makes these settings before its first query. Its application_name may be any.
static bool is_dumping(void) {
    return !synchronize_seqscans && !*namespace_search_path && XactReadOnly;
}

// pg_dump reads the local catalog, which lacks what other servers have created since a refresh.
static void require_loaded_relations(Oid schema) {
    ListCell *cell;
    foreach (cell, match_objects(schema)) {
        const SharedObject *object = lfirst(cell);
        if (object->kind == SHARED_TYPE || OidIsValid(object->local)) continue;
        ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
                errmsg("the dump would omit \"%s\", which this server has not loaded",
                       object->name),
                errhint("Run CALL martlet.refresh(), then repeat the dump."));
    }
}

static void include_schemas(const char *servers_query) {
    const char *test = psprintf("SELECT $1 IN (%s)", servers_query);
    ListCell *cell;
    foreach (cell, attached_schemas()) {
        Oid schema = lfirst_oid(cell);
        Oid server = get_foreign_server_oid(get_namespace_name(schema), false);
        if (strcmp(query_catalog(test, server), "t") != 0) continue;
        require_loaded_relations(schema);
        MemoryContext outer = MemoryContextSwitchTo(TopMemoryContext);
        included_schemas = lappend_oid(included_schemas, schema);
        MemoryContextSwitchTo(outer);
    }
}

static void check_table(Oid relation) {
    if (!is_martlet_table(relation)) return;
    Oid schema = get_rel_namespace(relation);
    const char *name = get_namespace_name(schema);
    // The new server would lack the labels and the copies of the keys.
    if (IsBinaryUpgrade)
        refuse("pg_upgrade with an attached schema",
               psprintf("Run CALL martlet.detach(%s), and attach the schema again afterwards.",
                        quote_literal_cstr(name)));
    if (list_member_oid(included_schemas, schema)) {
        // The dump gets its triggers from this server.
        Relation opened = table_open(relation, AccessShareLock);
        require_triggers(opened, read_table(relation));
        table_close(opened, NoLock);
        return;
    }
    if (dump_content == DUMP_DEFINITIONS) return;
    ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
            errmsg("pg_dump would omit the rows of schema \"%s\", which are in Martlet", name),
            errhint("Dump this schema with martlet-dump-sql, and the others with pg_dump -N. For "
                    "a dump without these rows, set PGOPTIONS='-c martlet.dump=definitions'."));
}

static bool check_listed_tables(Node *node, void *context) {
    if (!node) return false;
    const Const *constant = (Const *)node;
    if (!IsA(node, Const)) return expression_tree_walker(node, check_listed_tables, context);
    if (constant->consttype != OIDARRAYOID || constant->constisnull) return false;
    ArrayIterator tables = array_create_iterator(DatumGetArrayTypeP(constant->constvalue), 0, NULL);
    Datum table;
    for (bool is_null; array_iterate(tables, &table, &is_null);)
        if (!is_null) check_table(DatumGetObjectId(table));
    return false;
}

void check_dump_query(const Query *query, const char *text) {
    if (!is_dumping()) return;
    if (text && strncmp(text, SERVERS_QUERY, strlen(SERVERS_QUERY)) == 0) include_schemas(text);
    ListCell *cell;
    foreach (cell, query->rtable)
        check_listed_tables((Node *)lfirst_node(RangeTblEntry, cell)->functions, NULL);
}
