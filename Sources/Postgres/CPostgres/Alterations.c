// ALTER TABLE. Its actions run one after the other: each changes the foreign table, then the
// description, and then fills or validates the rows.
#include "extension.h"

#include "parser/parse_type.h"
#include "rewrite/rewriteHandler.h"

typedef struct {
    const Command *command;
    AlterTableStmt *statement;
    Oid relation;
} Alteration;

static void run_action(const Alteration *alteration, AlterTableCmd *action) {
    AlterTableStmt single = *alteration->statement;
    single.cmds = list_make1(action);
    run_locally(alteration->command, &single);
}

static void change_columns(const Alteration *alteration, AlterTableCmd *action) {
    run_action(alteration, action);
    adopt_columns(alteration->relation, NULL, NULL);
}

static void add_column(const Alteration *alteration, AlterTableCmd *action) {
    ColumnDef *column = castNode(ColumnDef, action->def);
    List *constraints = take_column_constraints(column);
    if (get_attnum(alteration->relation, column->colname) != InvalidAttrNumber) {
        // PostgreSQL reports the existing column, or skips it.
        run_action(alteration, action);
        return;
    }
    change_columns(alteration, action);
    AttrNumber number = get_attnum(alteration->relation, column->colname);
    Relation relation = table_open(alteration->relation, NoLock);
    // A serial column has no constraint in the statement, and a domain may have a default or checks.
    bool is_plain = column->constraints == NIL && !build_column_default(relation, number) &&
                    get_typtype(get_atttype(alteration->relation, number)) != TYPTYPE_DOMAIN;
    table_close(relation, NoLock);
    if (!is_plain) revisit_rows(alteration->relation, number);
    ListCell *cell;
    foreach (cell, constraints) add_constraint(alteration->relation, lfirst(cell));
}

static void require_not_null(const Alteration *alteration, List *columns) {
    bool is_changed = false;
    ListCell *cell;
    foreach (cell, columns) {
        AlterTableCmd *action = makeNode(AlterTableCmd);
        action->subtype = AT_SetNotNull;
        action->name = strVal(lfirst(cell));
        const char *before = stored_description(alteration->relation);
        change_columns(alteration, action);
        is_changed |= strcmp(before, stored_description(alteration->relation)) != 0;
    }
    if (is_changed) revisit_rows(alteration->relation, InvalidAttrNumber);
}

static void add_table_constraint(const Alteration *alteration, AlterTableCmd *action) {
    Constraint *constraint = castNode(Constraint, action->def);
    if (constraint->contype == CONSTR_CHECK) {
        if (constraint->skip_validation)
            refuse("NOT VALID", "Correct the rows first, then add the constraint.");
        change_columns(alteration, action);
        revisit_rows(alteration->relation, InvalidAttrNumber);
        return;
    }
    if (constraint->contype == CONSTR_PRIMARY) require_not_null(alteration, constraint->keys);
    add_constraint(alteration->relation, constraint);
}

// The stored values stay as they are, so each has to fit the new type exactly.
static void change_type(const Alteration *alteration, AlterTableCmd *action) {
    ColumnDef *column = castNode(ColumnDef, action->def);
    Oid type = typenameTypeId(NULL, column->typeName);
    Oid old = get_atttype(alteration->relation, get_attnum(alteration->relation, action->name));
    Encoding encoding = encoding_of(getBaseType(type), InvalidOid);
    bool is_family = encoding == AS_INTEGER || encoding == AS_TEXT;
    bool is_exact = is_family || encoding == AS_DECIMAL || encoding == AS_PADDED;
    if (column->raw_default || !is_exact || getBaseType(type) != type ||
        (OidIsValid(old) && !is_family && old != type))
        refuse("this change of a column's type",
               "Only lengths, precisions and the sizes of integers can change, without USING. "
               "Otherwise add a column, fill it with UPDATE, and drop the old one.");
    drop_obstructing_keys(alteration->relation, list_make1(action));
    change_columns(alteration, action);
    copy_key_constraints(alteration->relation);
    revisit_rows(alteration->relation, InvalidAttrNumber);
}

// Django adds USING column::type to a change of the type.
static void remove_plain_cast(AlterTableCmd *action) {
    ColumnDef *column = castNode(ColumnDef, action->def);
    TypeCast *cast = (TypeCast *)column->raw_default;
    if (cast && IsA(cast, TypeCast) && equal(cast->typeName, column->typeName) &&
        IsA(cast->arg, ColumnRef) &&
        equal(((ColumnRef *)cast->arg)->fields, list_make1(makeString(action->name))))
        column->raw_default = NULL;
}

static void perform(const Alteration *alteration, AlterTableCmd *action) {
    switch (action->subtype) {
    case AT_AddColumn: add_column(alteration, action); break;
    case AT_AddConstraint: add_table_constraint(alteration, action); break;
    case AT_SetNotNull: require_not_null(alteration, list_make1(makeString(action->name))); break;
    case AT_AlterColumnType:
        remove_plain_cast(action);
        change_type(alteration, action);
        break;
    case AT_DropConstraint:
        if (!drop_constraint(alteration->relation, action->name))
            change_columns(alteration, action);
        break;
    case AT_DropColumn:
    case AT_ColumnDefault:
    case AT_DropNotNull:
    case AT_AddIdentity:
    case AT_SetIdentity:
    case AT_DropIdentity:
    case AT_DropExpression: change_columns(alteration, action); break;
    case AT_ChangeOwner:
    case AT_SetStatistics:
    case AT_SetOptions:
    case AT_ResetOptions:
    case AT_EnableTrig:
    case AT_EnableTrigAll:
    case AT_EnableTrigUser:
    case AT_DisableTrig:
    case AT_DisableTrigAll:
    case AT_DisableTrigUser: run_action(alteration, action); break;
    default:
        refuse("this form of ALTER TABLE",
               "Columns, defaults and constraints can be added and dropped. For other changes, "
               "create a new table and copy the rows with INSERT ... SELECT.");
    }
}

// A local table must not become the parent or the child of one in Martlet.
static void refuse_inheritance(AlterTableStmt *statement) {
    ListCell *cell;
    foreach (cell, statement->cmds) {
        AlterTableCmd *action = lfirst(cell);
        RangeVar *other = action->subtype == AT_AddInherit        ? (RangeVar *)action->def
                          : action->subtype == AT_AttachPartition ?
                              ((PartitionCmd *)action->def)->name
                                                                  : NULL;
        if (other && is_martlet_table(RangeVarGetRelid(other, NoLock, true)))
            refuse("inheritance and partitions", "Use a view with UNION ALL.");
    }
}

bool handle_alter_table(const Command *command, AlterTableStmt *statement) {
    Alteration alteration = {command, statement,
                             lock_martlet_table(statement->relation, AccessExclusiveLock)};
    if (!OidIsValid(alteration.relation)) {
        refuse_inheritance(statement);
        return false;
    }
    // A later action must not fail after an earlier one has committed.
    if (list_length(statement->cmds) > 1) may_commit = false;
    ListCell *cell;
    foreach (cell, statement->cmds) perform(&alteration, lfirst(cell));
    return true;
}

bool handle_rename(const Command *command, RenameStmt *statement) {
    if (statement->renameType != OBJECT_COLUMN) return false;
    Oid relation = lock_martlet_table(statement->relation, AccessExclusiveLock);
    if (!OidIsValid(relation)) return false;
    run_locally(command, statement);
    adopt_columns(relation, statement->subname, statement->newname);
    return true;
}
