// Restores what pg_dump has written of a database with an attached schema.
//
// Such a dump has the local catalog, while the tables and sequences still exist in the cluster. So
// its statements stay local. Above all, its setval must not hand out used numbers again.
#include "imports.h"

#include "catalog/dependency.h"
#include "utils/guc.h"

// Every dump begins with these settings. Only a superuser may choose a table's description.
static bool runs_a_dump(void) {
    return !check_function_bodies && !*namespace_search_path && superuser();
}

bool is_restoring(Oid schema) { return runs_a_dump() && label_of(SCHEMA_IS_RESTORED, schema); }

// The state is a label, because pg_restore may continue in other sessions.
static bool restore_server(const Command *command, CreateForeignServerStmt *statement) {
    run_locally(command, statement);
    Oid schema = get_namespace_oid(statement->servername, true);
    if (!schema_cluster(schema)) return true;
    set_label(SCHEMA_IS_RESTORED, schema, "");
    ListCell *cell;
    foreach (cell, shareable_types_in(schema)) set_label(TYPE_MAY_REJOIN, lfirst_oid(cell), "");
    ereport(WARNING,
            errmsg("schema \"%s\" uses the rows and sequences that are now in Martlet at %s",
                   statement->servername, schema_cluster(schema)->urls),
            errhint("Run CALL martlet.refresh() after the restore."));
    return true;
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
        refuse("a second dump before the first restore has ended", "Run CALL martlet.refresh().");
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
    RangeVar *name;
    switch (nodeTag(statement)) {
    case T_CreateForeignServerStmt: return restore_server(command, (void *)statement);
    case T_CreateStmt:
    case T_CreateForeignTableStmt: name = ((CreateStmt *)statement)->relation; break;
    case T_AlterTableStmt: name = ((AlterTableStmt *)statement)->relation; break;
    case T_CreateSeqStmt: name = ((CreateSeqStmt *)statement)->sequence; break;
    case T_AlterSeqStmt: name = ((AlterSeqStmt *)statement)->sequence; break;
    default: return false;
    }
    return restore_relation(command, statement, name);
}
