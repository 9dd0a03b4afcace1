// The forms of COPY that PostgreSQL refuses for a foreign table, or runs without the planner.
#include "extension.h"

#include "access/sysattr.h"
#include "catalog/pg_authid.h"
#include "commands/copy.h"
#include "commands/copyfrom_internal.h"
#include "parser/parse_relation.h"
#include "rewrite/rewriteHandler.h"

// COPY table TO becomes COPY (SELECT columns FROM table) TO.
static void select_from(CopyStmt *statement, Relation relation) {
    SelectStmt *select = makeNode(SelectStmt);
    ListCell *cell;
    foreach (cell, CopyGetAttnums(RelationGetDescr(relation), relation, statement->attlist)) {
        ColumnRef *column = makeNode(ColumnRef);
        ResTarget *target = makeNode(ResTarget);
        column->fields = list_make1(
            makeString(get_attname(RelationGetRelid(relation), lfirst_int(cell), false)));
        column->location = target->location = -1;
        target->val = (Node *)column;
        select->targetList = lappend(select->targetList, target);
    }
    select->fromClause = list_make1(statement->relation);
    statement->query = (Node *)select;
    statement->relation = NULL;
    statement->attlist = NIL;
}

static void check_privileges(ParseState *parser, CopyStmt *statement, Relation relation) {
    Oid role = statement->is_program ? ROLE_PG_EXECUTE_SERVER_PROGRAM : ROLE_PG_READ_SERVER_FILES;
    if (statement->filename && !has_privs_of_role(GetUserId(), role))
        ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
                errmsg("permission denied to COPY from a file or program"),
                errhint("Use COPY FROM STDIN, or psql's \\copy."));
    PreventCommandIfReadOnly("COPY FROM");
    ParseNamespaceItem *item =
        addRangeTableEntryForRelation(parser, relation, RowExclusiveLock, NULL, false, false);
    Bitmapset *columns = NULL;
    ListCell *cell;
    foreach (cell, CopyGetAttnums(RelationGetDescr(relation), relation, statement->attlist))
        columns = bms_add_member(columns, lfirst_int(cell) - FirstLowInvalidHeapAttributeNumber);
#if PG_MAJORVERSION_NUM >= 17
    item->p_perminfo->requiredPerms = ACL_INSERT;
    item->p_perminfo->insertedCols = columns;
    ExecCheckPermissions(parser->p_rtable, parser->p_rteperminfos, true);
#else
    item->p_rte->requiredPerms = ACL_INSERT;
    item->p_rte->insertedCols = columns;
    ExecCheckRTPerms(parser->p_rtable, true);
#endif
}

static bool omits_a_sequence(CopyStmt *statement, Relation relation) {
    TupleDesc columns = RelationGetDescr(relation);
    List *listed = CopyGetAttnums(columns, relation, statement->attlist);
    ListCell *cell;
    // With this option, a row may ask for the default of any column.
    foreach (cell, statement->options)
        if (statement->is_from && strcmp(lfirst_node(DefElem, cell)->defname, "default") == 0)
            listed = NIL;
    for (int number = 1; number <= columns->natts; number++) {
        if (list_member_int(listed, number) || TupleDescAttr(columns, number - 1)->attisdropped)
            continue;
        Node *value = build_column_default(relation, number);
        if (redirect_functions(value) != value) return true;
    }
    return false;
}

// COPY compiles the defaults of omitted columns itself, so they have to be redirected afterwards.
static void copy_with_sequences(const Command *command, CopyStmt *statement, Relation relation) {
    if (statement->whereClause)
        refuse("COPY with both WHERE and a list of columns into a table with sequences",
               "Copy into a temporary table, then use INSERT ... SELECT.");
    ParseState *parser = make_parsestate(NULL);
    parser->p_sourcetext = command->text;
    check_privileges(parser, statement, relation);
    CopyFromState copy = BeginCopyFrom(parser, relation, NULL, statement->filename,
                                       statement->is_program, NULL, statement->attlist,
                                       statement->options);
    int count =
        PG_MAJORVERSION_NUM >= 17 ? RelationGetNumberOfAttributes(relation) : copy->num_defaults;
    for (int i = 0; i < count; i++) {
        if (PG_MAJORVERSION_NUM >= 17 &&
            (TupleDescAttr(RelationGetDescr(relation), i)->attisdropped || !copy->defexprs[i]))
            continue;
        copy->defexprs[i] =
            ExecInitExpr((Expr *)redirect_functions((Node *)copy->defexprs[i]->expr), NULL);
    }
    uint64 rows = CopyFrom(copy);
    EndCopyFrom(copy);
    if (command->completion) SetQueryCompletion(command->completion, CMDTAG_COPY, rows);
}

bool handle_copy(const Command *command, CopyStmt *statement) {
    if (!statement->relation) return false;
    Oid oid = RangeVarGetRelid(statement->relation, NoLock, true);
    if (OidIsValid(oid) && statement->is_from) note_local_write(oid);
    if (!is_martlet_table(oid)) return false;
    Relation relation =
        table_openrv(statement->relation, statement->is_from ? RowExclusiveLock : AccessShareLock);
    ListCell *cell;
    // FREEZE only saves local work. pgbench uses it.
    foreach (cell, statement->options)
        if (statement->is_from && strcmp(lfirst_node(DefElem, cell)->defname, "freeze") == 0)
            statement->options = foreach_delete_current(statement->options, cell);
    if (!statement->is_from) select_from(statement, relation);
    if (omits_a_sequence(statement, relation))
        copy_with_sequences(command, statement, relation);
    else
        run_locally(command, statement);
    table_close(relation, NoLock);
    return true;
}
