// Restores what pg_dump has written of a database with an attached schema.
//
// Such a dump has the local catalog, while the tables and sequences still exist in the cluster. So
// its statements stay local, and the schema is a copy until martlet.attach is called for it.
#include "imports.h"

#include "catalog/dependency.h"
#include "foreign/foreign.h"
#include "utils/guc.h"

// Every dump begins with these settings. Only a superuser may choose a table's description.
static bool runs_a_dump(void) {
    return !check_function_bodies && !*namespace_search_path && superuser();
}

bool is_restoring(Oid schema) {
    const MartletCluster *cluster = runs_a_dump() ? schema_cluster(schema) : NULL;
    return cluster && cluster->copied_schema;
}

static bool restore_server(const Command *command, CreateForeignServerStmt *statement) {
    run_locally(command, statement);
    const char *name = statement->servername;
    if (!is_martlet_server(name)) return true;
    assign_server(get_foreign_server_oid(name, false), InvalidOid);
    ListCell *cell;
    foreach (cell, shareable_types_in(get_namespace_oid(name, true)))
        set_label(TYPE_MAY_REJOIN, lfirst_oid(cell), "");
    ereport(WARNING, errmsg("schema \"%s\" is restored without its rows", name),
            errhint("Run CALL martlet.attach(schema, url) after the restore."));
    return true;
}

// History: (1) a dump with --clean drops a table in Martlet; (2) it has no rows to put back. Only
// such a dump names foreign tables. The session ends, because a restore continues after an error.
static void protect_attached_schema(const RangeVar *table) {
    Oid schema = table->schemaname ? get_namespace_oid(table->schemaname, true) : InvalidOid;
    if (!schema_cluster(schema) || is_restoring(schema)) return;
    ereport(FATAL, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
            errmsg("a dump without rows cannot replace attached schema \"%s\"", table->schemaname),
            errhint("Restore it into a new database, then run CALL martlet.attach(schema, url)."));
}

static void check_foreign_tables(Node *statement) {
    if (IsA(statement, CreateForeignTableStmt))
        protect_attached_schema(((CreateStmt *)statement)->relation);
    const AlterTableStmt *alter = (AlterTableStmt *)statement;
    if (IsA(statement, AlterTableStmt) && alter->objtype == OBJECT_FOREIGN_TABLE)
        protect_attached_schema(alter->relation);
    const DropStmt *drop = (DropStmt *)statement;
    if (IsA(statement, DropStmt) && drop->removeType == OBJECT_FOREIGN_TABLE)
        protect_attached_schema(makeRangeVarFromNameList(linitial(drop->objects)));
}

static bool adds_foreign_key(Node *statement) {
    if (!IsA(statement, AlterTableStmt)) return false;
    const AlterTableCmd *action = linitial(((AlterTableStmt *)statement)->cmds);
    return action->subtype == AT_AddConstraint &&
           castNode(Constraint, action->def)->contype == CONSTR_FOREIGN;
}

static bool restore_relation(const Command *command, Node *statement, RangeVar *name) {
    if (!name->schemaname || !is_restoring(get_namespace_oid(name->schemaname, true))) return false;
    if (IsA(statement, CreateStmt))
        refuse("a dump with rows in a schema that is not attached again",
               "Run CALL martlet.attach(schema, url) first.");
    is_importing = true;
    PG_TRY();
    {
        if (!adds_foreign_key(statement)) run_locally(command, statement);
    }
    PG_FINALLY();
    {
        is_importing = false;
    }
    PG_END_TRY();
    Oid relation = RangeVarGetRelid(name, NoLock, true);
    if (is_martlet_sequence(relation)) exhaust_local_sequence(relation);
    if (!is_martlet_table(relation)) return true;
    // The description has the keys.
    if (IsA(statement, CreateForeignTableStmt)) {
        store_description(relation, stored_description(relation));
        copy_foreign_keys(relation);
    }
    ListCell *cell;
    foreach (cell, getOwnedSequences(relation)) exhaust_local_sequence(lfirst_oid(cell));
    return true;
}

bool handle_restore(const Command *command, Node *statement) {
    if (!runs_a_dump()) return false;
    check_foreign_tables(statement);
    RangeVar *name;
    switch (nodeTag(statement)) {
    case T_CreateForeignServerStmt: return restore_server(command, (void *)statement);
    case T_CreateStmt:
    case T_CreateForeignTableStmt: name = ((CreateStmt *)statement)->relation; break;
    case T_AlterTableStmt: name = ((AlterTableStmt *)statement)->relation; break;
    case T_CreateTrigStmt: name = ((CreateTrigStmt *)statement)->relation; break;
    case T_CreateSeqStmt: name = ((CreateSeqStmt *)statement)->sequence; break;
    case T_AlterSeqStmt: name = ((AlterSeqStmt *)statement)->sequence; break;
    default: return false;
    }
    return restore_relation(command, statement, name);
}
