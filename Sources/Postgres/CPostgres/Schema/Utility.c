// The hook for all statements that are not queries. It passes those that concern an attached schema
// to their handlers, and refuses those that would leave local objects in place of shared ones.
#include "imports.h"

#include "commands/defrem.h"
#include "commands/tablecmds.h"
#include "storage/lmgr.h"

bool may_commit, is_declaring_cursor;
static ProcessUtility_hook_type next_utility;
static bool is_inside;

bool is_inside_utility_hook(void) { return is_inside; }

static Oid martlet_table_named(RangeVar *name) {
    Oid relation = name ? RangeVarGetRelid(name, NoLock, true) : InvalidOid;
    return OidIsValid(relation) && is_martlet_table(relation) ? relation : InvalidOid;
}

static void pass_on(const Command *command, PlannedStmt *planned, bool is_read_only) {
    Node *statement = planned->utilityStmt;
    Oid handled = martlet_table_named(
        IsA(statement, AlterTableStmt) ? ((AlterTableStmt *)statement)->relation
        : IsA(statement, RenameStmt)   ? ((RenameStmt *)statement)->relation
                                       : NULL);
    Effects noted = {.statement = statement, .memory = CurrentMemoryContext};
    effects = &noted;
    (next_utility ? next_utility : standard_ProcessUtility)(
        planned, command->text, is_read_only, command->context, command->parameters,
        command->environment, command->destination, command->completion);
    effects = NULL;
    apply_effects(&noted, handled);
}

void run_locally(const Command *command, void *statement) {
    PlannedStmt planned = *command->planned;
    planned.utilityStmt = statement;
    pass_on(command, &planned, true);
    CommandCounterIncrement();
}

Oid lock_martlet_table(RangeVar *name, LOCKMODE mode) {
    if (!OidIsValid(martlet_table_named(name))) return InvalidOid;
    PreventCommandIfReadOnly("a change of a table");
    PreventCommandDuringRecovery("a change of a table");
    Oid oid = RangeVarGetRelidExtended(name, mode, RVR_MISSING_OK,
                                       RangeVarCallbackOwnsRelation, NULL);
    if (!OidIsValid(oid) || !is_martlet_table(oid)) return InvalidOid;
    Relation relation = table_open(oid, NoLock);
    CheckTableNotInUse(relation, "change");
    table_close(relation, NoLock);
    return oid;
}

bool is_created_in_martlet(RangeVar *name) {
    return name->relpersistence != RELPERSISTENCE_TEMP &&
           schema_cluster(RangeVarGetCreationNamespace(name));
}

// A table or a sequence.
static bool is_in_martlet(RangeVar *name) {
    Oid relation = name ? RangeVarGetRelid(name, NoLock, true) : InvalidOid;
    return is_martlet_table(relation) || is_martlet_sequence(relation);
}

static bool is_executed(Node *statement) {
    if (!IsA(statement, ExplainStmt)) return true;
    ListCell *cell;
    foreach (cell, ((ExplainStmt *)statement)->options) {
        DefElem *option = lfirst(cell);
        if (strcmp(option->defname, "analyze") == 0 && defGetBoolean(option)) return true;
    }
    return false;
}

// These statements fill a local table that is not among the result relations of their plan.
static void check_table_from_query(Node *statement) {
    bool writes = is_executed(statement), is_explained = IsA(statement, ExplainStmt);
    if (is_explained) statement = ((ExplainStmt *)statement)->query;
    if (IsA(statement, Query)) statement = ((Query *)statement)->utilityStmt;
    if (!statement || !IsA(statement, CreateTableAsStmt)) return;
    CreateTableAsStmt *create = (CreateTableAsStmt *)statement;
    if (create->objtype == OBJECT_TABLE && is_created_in_martlet(create->into->rel)) {
        if (is_explained) refuse("EXPLAIN CREATE TABLE AS", "Explain its query alone.");
        return;
    }
    if (writes && !create->into->skipData &&
        create->into->rel->relpersistence != RELPERSISTENCE_TEMP &&
        !isAnyTempNamespace(RangeVarGetCreationNamespace(create->into->rel)))
        note_local_rows();
}

static void refuse_move(AlterObjectSchemaStmt *move) {
    Oid relation = move->relation ? RangeVarGetRelid(move->relation, NoLock, true) : InvalidOid;
    char kind = get_rel_relkind(relation);
    bool is_local_data = OidIsValid(relation) && kind != RELKIND_VIEW && kind != RELKIND_MATVIEW;
    if (is_in_martlet(move->relation) || (is_local_data && is_martlet_server(move->newschema)))
        refuse("SET SCHEMA", "Create a new table, and copy the rows with INSERT ... SELECT.");
}

static void refuse_drop(DropStmt *drop) {
    ListCell *cell;
    foreach (cell, drop->objects) {
        if (drop->removeType == OBJECT_SCHEMA && is_martlet_server(strVal(lfirst(cell))))
            refuse("DROP SCHEMA", "Delete its data with DROP TABLE, or keep it. Then run "
                                  "CALL martlet.detach(schema), and drop the schema.");
    }
}

// A restored dump may have a publication from before version 1.6.
static void refuse_publication_of(Oid schema) {
    if (schema_cluster(schema) && !is_restoring(schema))
        refuse(psprintf("a publication of the tables in schema \"%s\"", get_namespace_name(schema)),
               "Name the local ones with FOR TABLE or FOR TABLES IN SCHEMA, and follow those in "
               "Martlet with /v1/changes.");
}

// Logical replication reads PostgreSQL's log, which lacks the rows in Martlet.
static void check_publication(List *objects, bool has_all_tables) {
    ListCell *cell;
    foreach (cell, has_all_tables ? attached_schemas() : NIL)
        refuse_publication_of(lfirst_oid(cell));
    foreach (cell, objects) {
        PublicationObjSpec *object = lfirst(cell);
        List *path = fetch_search_path(false);
        if (object->pubobjtype == PUBLICATIONOBJ_TABLES_IN_SCHEMA)
            refuse_publication_of(get_namespace_oid(object->name, true));
        if (object->pubobjtype == PUBLICATIONOBJ_TABLES_IN_CUR_SCHEMA && path)
            refuse_publication_of(linitial_oid(path));
    }
}

static void refuse_unsupported(Node *statement) {
    switch (nodeTag(statement)) {
    case T_CreateTableAsStmt:
    case T_ExplainStmt: check_table_from_query(statement); break;
    case T_RefreshMatViewStmt: note_local_rows(); break;
    case T_AlterObjectSchemaStmt: refuse_move((AlterObjectSchemaStmt *)statement); break;
    case T_DropStmt: refuse_drop((DropStmt *)statement); break;
    case T_CreatePublicationStmt:
        check_publication(((CreatePublicationStmt *)statement)->pubobjects,
                          ((CreatePublicationStmt *)statement)->for_all_tables);
        break;
    case T_AlterPublicationStmt:
        if (((AlterPublicationStmt *)statement)->action != AP_DropObjects)
            check_publication(((AlterPublicationStmt *)statement)->pubobjects, false);
        break;
    case T_CreateForeignTableStmt:
        if (is_martlet_server(((CreateForeignTableStmt *)statement)->servername))
            refuse("CREATE FOREIGN TABLE", "Use CREATE TABLE in an attached schema.");
        break;
    case T_RenameStmt: {
        RenameStmt *rename = (RenameStmt *)statement;
        bool is_schema = rename->renameType == OBJECT_SCHEMA;
        if ((is_schema && (is_martlet_server(rename->subname) ||
            is_martlet_server(rename->newname))) ||
            (rename->renameType == OBJECT_FOREIGN_SERVER &&
                is_martlet_server(strVal(rename->object))))
            refuse("renaming an attached schema", "Its name is the prefix of its keys.");
        break;
    }
    case T_VariableSetStmt: {
        VariableSetStmt *set = (VariableSetStmt *)statement;
        has_imported_snapshot |= set->name && strcmp(set->name, "TRANSACTION SNAPSHOT") == 0;
        break;
    }
    default: break;
    }
}

static void handle_truncate(const Command *command, TruncateStmt *statement) {
    ListCell *cell;
    foreach (cell, statement->relations) {
        Oid relation = RangeVarGetRelid(lfirst(cell), NoLock, true);
        if (OidIsValid(relation)) note_local_write(relation);
    }
    run_locally(command, statement);
}

static bool handle_comment(const Command *command, CommentStmt *statement) {
    if (statement->objtype == OBJECT_INDEX &&
        is_martlet_index(makeRangeVarFromNameList((List *)statement->object))) {
        ignore_clause("a comment on an index");
        return true;
    }
    if (statement->objtype != OBJECT_TABLE ||
        !OidIsValid(martlet_table_named(makeRangeVarFromNameList((List *)statement->object))))
        return false;
    statement->objtype = OBJECT_FOREIGN_TABLE;
    run_locally(command, statement);
    return true;
}

// The arguments of CALL and EXECUTE are evaluated without the planner.
static bool handle_arguments(const Command *command, Node *statement) {
    if (IsA(statement, CallStmt)) {
        FuncExpr *call = ((CallStmt *)statement)->funcexpr;
        call->args = (List *)redirect_functions((Node *)call->args);
    } else {
        redirect_raw_calls((Node *)((ExecuteStmt *)statement)->params, NULL);
    }
    run_locally(command, statement);
    return true;
}

// The handlers change a copy, because a prepared statement keeps its tree.
static bool handle(const Command *command, Node *statement) {
    if (handle_restore(command, statement)) return true;
    if (command->context != PROCESS_UTILITY_SUBCOMMAND) load_named_objects(statement);
    refuse_unsupported(statement);
    if (handle_conditional_type_change(command, statement)) return true;
    switch (nodeTag(statement)) {
    case T_CreateStmt:
    case T_CreateTableAsStmt:
    case T_CreateSeqStmt: return handle_creation(command, statement);
    case T_AlterTableStmt: return handle_alter_table(command, (void *)copyObject(statement));
    case T_AlterSeqStmt: return handle_alter_sequence(command, (void *)copyObject(statement));
    case T_AlterForeignServerStmt: return handle_alter_server(command, (void *)statement);
    case T_VacuumStmt: return handle_vacuum(command, (void *)copyObject(statement));
    case T_CallStmt:
    case T_ExecuteStmt: return handle_arguments(command, copyObject(statement));
    case T_DiscardStmt: return handle_discard(command, (void *)copyObject(statement));
    case T_RenameStmt: return handle_rename(command, (void *)copyObject(statement));
    case T_IndexStmt: return handle_create_index(command, (void *)copyObject(statement));
    case T_ReindexStmt: return handle_reindex((void *)copyObject(statement));
    case T_CopyStmt: return handle_copy(command, (void *)copyObject(statement));
    case T_ConstraintsSetStmt: return handle_set_constraints(command,
        (void *)copyObject(statement));
    case T_CommentStmt: return handle_comment(command, (void *)copyObject(statement));
    case T_TruncateStmt: handle_truncate(command, (void *)statement); return true;
    case T_LockStmt: handle_lock(command, (void *)statement); return true;
    case T_CreateTrigStmt: return handle_create_trigger(command, (void *)statement);
    case T_DropStmt:
        return handle_drop_table(command, (void *)copyObject(statement)) ||
               handle_drop_trigger((void *)statement) ||
               handle_drop_index(command, (void *)copyObject(statement));
    default: return false;
    }
}

// The names of the tables whose definitions decide whether a statement is valid. One may be NULL.
static List *targets_of(Node *statement) {
    switch (nodeTag(statement)) {
    case T_AlterTableStmt: return list_make1(((AlterTableStmt *)statement)->relation);
    case T_RenameStmt: return list_make1(((RenameStmt *)statement)->relation);
    case T_IndexStmt: return list_make1(((IndexStmt *)statement)->relation);
    case T_CopyStmt: return list_make1(((CopyStmt *)statement)->relation);
    case T_TruncateStmt: return ((TruncateStmt *)statement)->relations;
    default: return NIL;
    }
}

static List *martlet_tables_named(List *names) {
    List *tables = NIL;
    ListCell *cell;
    foreach (cell, names) {
        Oid table = martlet_table_named(lfirst(cell));
        if (OidIsValid(table)) tables = lappend_oid(tables, table);
    }
    return tables;
}

static bool handle_or_blame_table(const Command *command, Node *statement) {
    List *volatile tables = martlet_tables_named(targets_of(statement));
    if (tables == NIL) return handle(command, statement);
    MemoryContext context = CurrentMemoryContext;
    volatile bool is_handled = false;
    PG_TRY();
    {
        is_handled = handle(command, statement);
    }
    PG_CATCH();
    {
        rethrow_unless_outdated(tables, context);
    }
    PG_END_TRY();
    return is_handled;
}

static void process_utility(PlannedStmt *planned, const char *text, bool is_read_only,
                            ProcessUtilityContext context, ParamListInfo parameters,
                            QueryEnvironment *environment, DestReceiver *destination,
                            QueryCompletion *completion) {
    Command command = {planned, text, context, parameters, environment, destination, completion};
    Node *statement = planned->utilityStmt;
    const bool was_inside = is_inside, could_commit = may_commit;
    const bool was_declaring = is_declaring_cursor;
    Effects *const outer_effects = effects;
    List *const outer_trigger_changes = trigger_changes;
    effects = NULL;
    trigger_changes = NIL;
    is_inside = true;
    may_commit = !IsInTransactionBlock(context == PROCESS_UTILITY_TOPLEVEL);
    is_declaring_cursor = IsA(statement, DeclareCursorStmt);
    PG_TRY();
    {
        // The handler of a statement also covers its subcommands, except those for sequences.
        bool is_covered = context == PROCESS_UTILITY_SUBCOMMAND && !IsA(statement, CreateSeqStmt) &&
                          !IsA(statement, AlterSeqStmt);
        bool is_local = is_covered || is_importing || IsBinaryUpgrade;
        if (is_importing && IsA(statement, AlterTableStmt)) {
            AlterTableStmt *alter = (AlterTableStmt *)statement;
            drop_obstructing_keys(martlet_table_named(alter->relation), alter->cmds);
        }
        if (is_local || !handle_or_blame_table(&command, statement))
            pass_on(&command, planned, is_read_only);
        // An ALTER TABLE that drops a trigger with its column has described the table by now.
        share_trigger_changes();
    }
    PG_FINALLY();
    {
        is_inside = was_inside;
        effects = outer_effects;
        trigger_changes = outer_trigger_changes;
        may_commit = could_commit;
        is_declaring_cursor = was_declaring;
    }
    PG_END_TRY();
}

void install_utility_hook(void) {
    next_utility = ProcessUtility_hook;
    ProcessUtility_hook = process_utility;
}
