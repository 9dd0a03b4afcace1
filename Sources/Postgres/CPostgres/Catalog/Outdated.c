// Keeps an outdated local catalog from deciding a statement; see docs/dev/catalogs.md.
//
// A statement that succeeds compares its tables with the cluster's descriptions. One that
// PostgreSQL skips or refuses would send no request. So DDL first asks the cluster about the names
// on which that depends, and a write that has failed compares its tables afterwards.
#include "imports.h"

#include "access/xlog.h"
#include "commands/extension.h"
#include "parser/parse_type.h"
#include "storage/lwlock.h"

// Loads the relation or index with a name if only one of the two catalogs has that name.
static void load_name(Oid schema, const char *name) {
    if (!schema_cluster(schema) || is_restoring(schema)) return;
    Oid holder = get_relname_relid(name, schema);
    if (OidIsValid(holder) && !is_martlet_table(holder) && !is_martlet_sequence(holder)) return;
    bool is_stored = false;
    ListCell *cell;
    foreach (cell, match_objects(schema)) {
        const SharedObject *object = lfirst(cell);
        if (object->kind != SHARED_TYPE && !object->is_obsolete)
            is_stored |= takes_name(object, name);
    }
    if (is_stored != is_name_in_use(schema, name)) refresh_name(schema, name);
}

static bool is_known(RangeVar *name) {
    return OidIsValid(RangeVarGetRelid(name, NoLock, true)) || is_martlet_index(name);
}

static void load_if_unknown(RangeVar *name) {
    ListCell *cell;
    foreach (cell, schemas_for(name))
        if (!is_known(name)) load_name(lfirst_oid(cell), name->relname);
}

// The name of a new table or sequence, and whether its statement has IF NOT EXISTS.
static RangeVar *new_name_in(Node *statement, bool *may_skip) {
    if (IsA(statement, CreateStmt)) {
        *may_skip = ((CreateStmt *)statement)->if_not_exists;
        return ((CreateStmt *)statement)->relation;
    }
    if (IsA(statement, CreateSeqStmt)) {
        *may_skip = ((CreateSeqStmt *)statement)->if_not_exists;
        return ((CreateSeqStmt *)statement)->sequence;
    }
    *may_skip = ((CreateTableAsStmt *)statement)->if_not_exists;
    return ((CreateTableAsStmt *)statement)->into->rel;
}

static void load_new_relation(Node *statement) {
    bool may_skip;
    RangeVar *name = new_name_in(statement, &may_skip);
    if (!is_created_in_martlet(name)) return;
    Oid schema = RangeVarGetCreationNamespace(name);
    // Without IF NOT EXISTS, the creation itself finds a name that only the cluster has.
    if (may_skip || is_name_in_use(schema, name->relname)) load_name(schema, name->relname);
}

// Asks the cluster even about a name that this server knows. Returns the schema that has it.
static Oid load_existing(RangeVar *name) {
    Oid holder = RangeVarGetRelid(name, NoLock, true);
    if (OidIsValid(holder) && !schema_cluster(get_rel_namespace(holder))) return InvalidOid;
    ListCell *cell;
    foreach (cell, schemas_for(name)) {
        load_name(lfirst_oid(cell), name->relname);
        if (is_name_in_use(lfirst_oid(cell), name->relname)) return lfirst_oid(cell);
    }
    return InvalidOid;
}

// ALTER SEQUENCE keeps the local parameters that it does not name. The description of the owning
// table has them too, so that table is loaded with them.
static void load_sequence(RangeVar *name) {
    Oid schema = load_existing(name), sequence = RangeVarGetRelid(name, NoLock, true);
    ListCell *cell;
    foreach (cell, is_martlet_sequence(sequence) ? match_objects(schema) : NIL) {
        const SharedObject *object = lfirst(cell);
        if (!object->sequence || strcmp(object->name, name->relname) != 0 || is_current(object))
            continue;
        Oid table = table_of_sequence(sequence);
        if (is_martlet_table(table)) refresh(schema, table);
        refresh_name(schema, name->relname);
    }
}

// Loads a table whose column exists only in the local catalog.
static void load_column(Oid table, const char *name) {
    if (!is_martlet_table(table) || get_attnum(table, name) <= 0) return;
    ListCell *cell;
    foreach (cell, match_objects(get_rel_namespace(table))) {
        const SharedObject *object = lfirst(cell);
        if (object->local != table || object->is_obsolete || !object->table) continue;
        for (int i = 0; i < object->table->column_count; i++)
            if (strcmp(object->table->columns[i].name, name) == 0) return;
    }
    refresh(get_rel_namespace(table), table);
}

// A server that does not share all types may be running a script that creates its own.
static void load_type_if_unknown(TypeName *type) {
    if (OidIsValid(LookupTypeNameOid(NULL, type, true))) return;
    RangeVar *name = makeRangeVarFromNameList(type->names);
    ListCell *cell;
    foreach (cell, schemas_for(name))
        if (schema_cluster(lfirst_oid(cell)) && label_of(SCHEMA_SHARES_TYPES, lfirst_oid(cell)))
            refresh_name(lfirst_oid(cell), name->relname);
}

static bool is_shared_kind(ObjectType kind) {
    return kind == OBJECT_TABLE || kind == OBJECT_FOREIGN_TABLE || kind == OBJECT_INDEX ||
           kind == OBJECT_SEQUENCE;
}

static void load_for_drop(const DropStmt *drop) {
    ListCell *cell;
    foreach (cell, drop->objects)
        if (drop->removeType == OBJECT_SEQUENCE)
            load_existing(makeRangeVarFromNameList(lfirst(cell)));
        else if (is_shared_kind(drop->removeType))
            load_if_unknown(makeRangeVarFromNameList(lfirst(cell)));
        else if (drop->removeType == OBJECT_TYPE || drop->removeType == OBJECT_DOMAIN)
            load_type_if_unknown(lfirst(cell));
}

static void load_for_alteration(const AlterTableStmt *alter) {
    if (!is_shared_kind(alter->objtype)) return;
    load_if_unknown(alter->relation);
    ListCell *cell;
    foreach (cell, alter->cmds) {
        const AlterTableCmd *action = lfirst(cell);
        if (action->subtype == AT_AddColumn && action->missing_ok)
            load_column(RangeVarGetRelid(alter->relation, NoLock, true),
                        castNode(ColumnDef, action->def)->colname);
    }
}

static void load_for_rename(const RenameStmt *rename) {
    ObjectType kind = rename->renameType;
    if (is_shared_kind(kind))
        load_name(load_existing(rename->relation), rename->newname);
    else if (kind == OBJECT_TABCONSTRAINT ||
             (kind == OBJECT_COLUMN && is_shared_kind(rename->relationType)))
        load_if_unknown(rename->relation);
}

void load_named_objects(Node *statement) {
    // PostgreSQL refuses DDL in a transaction that only reads.
    if (XactReadOnly || RecoveryInProgress() || creating_extension) return;
    switch (nodeTag(statement)) {
    case T_CreateStmt:
    case T_CreateTableAsStmt:
    case T_CreateSeqStmt: load_new_relation(statement); break;
    case T_IndexStmt: {
        const IndexStmt *index = (IndexStmt *)statement;
        load_if_unknown(index->relation);
        Oid schema = get_rel_namespace(RangeVarGetRelid(index->relation, NoLock, true));
        // An index has no key of its own, so only the other descriptions show its name.
        if (index->idxname) load_name(schema, index->idxname);
        break;
    }
    case T_AlterSeqStmt: load_sequence(((AlterSeqStmt *)statement)->sequence); break;
    case T_AlterTableStmt: load_for_alteration((AlterTableStmt *)statement); break;
    case T_RenameStmt: load_for_rename((RenameStmt *)statement); break;
    case T_DropStmt: load_for_drop((DropStmt *)statement); break;
    default: break;
    }
}

typedef struct {
    const Command *command;
    Node *statement;
    bool is_handled;
} Creation;

static void create_relation(void *argument) {
    Creation *creation = argument;
    void *copy = copyObject(creation->statement);
    const Command *command = creation->command;
    creation->is_handled = IsA(copy, CreateStmt)      ? handle_create_table(command, copy)
                           : IsA(copy, CreateSeqStmt) ? handle_create_sequence(command, copy)
                                                      : handle_create_table_as(command, copy);
}

// History: (1) B finds a name free; (2) A commits a table with it; (3) B's IF NOT EXISTS meets that
// table, its sequence or its rows. So B undoes its attempt, and loads the table.
bool handle_creation(const Command *command, Node *statement) {
    bool may_skip;
    RangeVar *name = new_name_in(statement, &may_skip);
    Creation creation = {command, statement, false};
    if (may_skip && is_created_in_martlet(name)) {
        ErrorData *error = try_step(create_relation, &creation);
        if (!error) return creation.is_handled;
        effects = NULL;
        if (error->sqlerrcode != ERRCODE_DUPLICATE_TABLE) ReThrowError(error);
        Oid schema = RangeVarGetCreationNamespace(name);
        load_name(schema, name->relname);
        if (!is_name_in_use(schema, name->relname)) ReThrowError(error);
    }
    create_relation(&creation);
    return creation.is_handled;
}

// The name of the type that a statement with IF EXISTS or IF NOT EXISTS changes, or NIL.
static List *conditionally_changed_type(Node *statement) {
    if (IsA(statement, AlterEnumStmt) && ((AlterEnumStmt *)statement)->skipIfNewValExists)
        return ((AlterEnumStmt *)statement)->typeName;
    if (IsA(statement, AlterDomainStmt) && ((AlterDomainStmt *)statement)->missing_ok)
        return ((AlterDomainStmt *)statement)->typeName;
    const AlterTableStmt *alter = (AlterTableStmt *)statement;
    if (!IsA(statement, AlterTableStmt) || alter->objtype != OBJECT_TYPE) return NIL;
    ListCell *cell;
    foreach (cell, alter->cmds)
        if (!lfirst_node(AlterTableCmd, cell)->missing_ok) return NIL;
    List *name = list_make1(makeString(alter->relation->relname));
    char *schema = alter->relation->schemaname;
    return schema ? lcons(makeString(schema), name) : name;
}

static bool has_record(Oid type, const char *record) {
    const char *now = label_of(TYPE_RECORD, type);
    return now && strcmp(now, record) == 0;
}

// A change of a shared type compares its record. A skipped statement runs again on a newer one.
bool handle_conditional_type_change(const Command *command, Node *statement) {
    List *name = conditionally_changed_type(statement);
    Oid type = name ? LookupTypeNameOid(NULL, makeTypeNameFromNameList(name), true) : InvalidOid;
    const char *record = OidIsValid(type) ? label_of(TYPE_RECORD, type) : NULL;
    if (!record || !schema_cluster(schema_of_type(type))) return false;
    run_locally(command, statement);
    if (!has_record(type, record)) return true;
    MartletTypeName stored;
    Oid schema = schema_of_type(type);
    require(martlet_find_type(schema_cluster(schema), get_namespace_name(schema),
                              name_of_type(type), &stored));
    if (stored.is_local || (stored.record && strcmp(stored.record, record) == 0)) return true;
    refresh_name(schema, name_of_type(type));
    run_locally(command, statement);
    return true;
}

// These are the errors of values, constraints, names, sizes and the functions in checks. A foreign
// key makes TRUNCATE an unsupported feature.
static bool may_stem_from_definition(int code) {
    int category = ERRCODE_TO_CATEGORY(code);
    return category == ERRCODE_DATA_EXCEPTION || category == ERRCODE_FEATURE_NOT_SUPPORTED ||
           category == ERRCODE_INTEGRITY_CONSTRAINT_VIOLATION ||
           category == ERRCODE_PROGRAM_LIMIT_EXCEEDED || category == ERRCODE_PLPGSQL_ERROR ||
           (category == ERRCODE_SYNTAX_ERROR_OR_ACCESS_RULE_VIOLATION &&
            code != ERRCODE_INSUFFICIENT_PRIVILEGE);
}

void rethrow_unless_outdated(List *relations, MemoryContext context) {
    if (relations == NIL || !may_stem_from_definition(geterrcode())) PG_RE_THROW();
    MemoryContextSwitchTo(context);
    ErrorData *error = CopyErrorData();
    FlushErrorState();
    // Either way an error follows, and its rollback would begin with this step.
    LWLockReleaseAll();
    ListCell *cell;
    foreach (cell, relations)
        if (is_martlet_table(lfirst_oid(cell)))
            require(martlet_require_current(read_table(lfirst_oid(cell))->description.id));
    ReThrowError(error);
}
