// Indexes, and the constraints that only a description knows: primary and unique keys.
#include "references.h"

#include "access/stratnum.h"
#include "catalog/pg_am.h"
#include "catalog/pg_constraint.h"
#include "commands/defrem.h"
#include "funcapi.h"
#include "parser/parse_target.h"

typedef struct {
    Oid relation;
    const MartletPath *path;
} NamedIndex;

const MartletPath *path_named(const Table *table, const char *name) {
    for (int i = 0; i < table->description.path_count; i++)
        if (strcmp(table->description.paths[i].name, name) == 0)
            return &table->description.paths[i];
    return NULL;
}

static NamedIndex index_in_schema(Oid schema, const char *name) {
    ListCell *cell;
    foreach (cell, tables_in_schema(schema)) {
        const MartletPath *path = path_named(read_table(lfirst_oid(cell)), name);
        if (path) return (NamedIndex){lfirst_oid(cell), path};
    }
    return (NamedIndex){0};
}

List *schemas_for(RangeVar *name) {
    if (!name->schemaname) return fetch_search_path(true);
    return list_make1_oid(LookupExplicitNamespace(name->schemaname, true));
}

// A statement that runs alone takes the exclusive lock later, with lock_when_idle.
static Oid lock_table(RangeVar *name) {
    return lock_martlet_table(name, may_commit ? ShareUpdateExclusiveLock : AccessExclusiveLock);
}

// Finds an index like a relation.
static Oid table_of_index(RangeVar *name) {
    ListCell *cell;
    foreach (cell, schemas_for(name)) {
        if (OidIsValid(get_relname_relid(name->relname, lfirst_oid(cell)))) break;
        Oid relation = index_in_schema(lfirst_oid(cell), name->relname).relation;
        if (OidIsValid(relation)) return relation;
    }
    return InvalidOid;
}

bool is_martlet_index(RangeVar *name) { return OidIsValid(table_of_index(name)); }

static NamedIndex lock_index(RangeVar *name) {
    Oid relation = table_of_index(name);
    if (!OidIsValid(relation)) return (NamedIndex){0};
    char *schema = get_namespace_name(get_rel_namespace(relation));
    lock_table(makeRangeVar(schema, get_rel_name(relation), -1));
    // The index may have been dropped during the wait.
    return (NamedIndex){relation, path_named(read_table(relation), name->relname)};
}

bool is_name_in_use(Oid schema, const char *name) {
    return OidIsValid(get_relname_relid(name, schema)) || index_in_schema(schema, name).path;
}

static bool is_taken(Oid relation, const char *name) {
    return is_name_in_use(get_rel_namespace(relation), name) ||
           has_unenforced_key(read_table(relation), name) ||
           ConstraintNameIsUsed(CONSTRAINT_RELATION, relation, name);
}

// The name that PostgreSQL would choose, such as users_email_key.
static char *choose_name(Oid relation, List *columns, const char *label) {
    StringInfo joined = makeStringInfo();
    ListCell *cell;
    foreach (cell, columns)
        appendStringInfo(joined, "%s%s", joined->len ? "_" : "", strVal(lfirst(cell)));
    for (int number = 0;; number++) {
        CHECK_FOR_INTERRUPTS();
        char *name = makeObjectName(get_rel_name(relation), columns ? joined->data : NULL,
                                    number ? psprintf("%s%d", label, number) : label);
        if (!is_taken(relation, name)) return name;
    }
}

void require_new_name(Oid relation, const char *name) {
    if (is_taken(relation, name))
        ereport(ERROR, errcode(ERRCODE_DUPLICATE_TABLE),
                errmsg("relation \"%s\" already exists", name), errhint("Choose another name."));
}

// `change` has the name, if any, and the kind of the index.
static void add_index(Oid relation, List *columns, MartletChange change) {
    const char *name = change.name;
    MartletConstraint constraint = change.constraint;
    if (name) require_new_name(relation, name);
    if (list_length(columns) > INDEX_MAX_KEYS)
        ereport(ERROR, errcode(ERRCODE_TOO_MANY_COLUMNS),
                errmsg("cannot use more than %d columns in an index", INDEX_MAX_KEYS));
    if (!name && constraint == FOR_PRIMARY_KEY) name = choose_name(relation, NIL, "pkey");
    if (!name && constraint == FOR_UNIQUE) name = choose_name(relation, columns, "key");
    const char **names = palloc(sizeof(char *) * list_length(columns));
    ListCell *cell;
    foreach (cell, columns) names[change.column_count++] = strVal(lfirst(cell));
    change.kind = CHANGE_ADD_INDEX, change.name = name, change.columns = names;
    change.allows_steps = may_commit;
    lock_when_idle(relation);
    change_table(relation, change);
    if (change.clauses.method)
        ereport(WARNING, errmsg("index \"%s\" is only declared, and speeds up no query", name),
                errhint("Martlet stores only B-tree and hash indexes on columns of simple types, "
                        "and unique ones on expressions."));
    else if (!path_named(read_table(relation), name)->is_ready)
        build_in_steps(relation, name, true);
}

static void ignore_storage(List *included, List *options, const char *tablespace) {
    if (included) ignore_clause("INCLUDE");
    if (options || tablespace) ignore_clause("the storage parameters and tablespace of an index");
}

List *columns_of_adopted_index(Oid relation, const char *name) {
    Table *table = read_table(relation);
    const MartletPath *path = path_named(table, name);
    if (!path)
        ereport(ERROR, errcode(ERRCODE_UNDEFINED_OBJECT),
                errmsg("table \"%s\" has no index \"%s\"", get_rel_name(relation), name),
                errhint("Create it with CREATE UNIQUE INDEX."));
    if (path->constraint != FOR_NO_CONSTRAINT)
        ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
                errmsg("index \"%s\" is already associated with a constraint", name),
                errhint("Create another index."));
    if (!path->is_unique || path->clauses.predicate || path->clauses.encodings.count > 0)
        ereport(ERROR, errcode(ERRCODE_WRONG_OBJECT_TYPE),
                errmsg("index \"%s\" cannot become a constraint", name),
                errhint("Use a unique index without expressions and without WHERE."));
    if (!path->is_ready)
        ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
                errmsg("index \"%s\" is not valid", name), errhint("Run REINDEX INDEX."));
    List *columns = NIL;
    for (int i = 0; i < path->column_count; i++) {
        const char *column = table->description.columns[path->columns[i]].name;
        columns = lappend(columns, makeString(pstrdup(column)));
    }
    return columns;
}

// The entries stay where they are, and so do the rows.
static void adopt_index(Oid relation, const Constraint *constraint, MartletConstraint kind) {
    const char *name = constraint->conname ? constraint->conname : constraint->indexname;
    columns_of_adopted_index(relation, constraint->indexname);
    if (strcmp(name, constraint->indexname) != 0) {
        ereport(NOTICE, errmsg("ALTER TABLE / ADD CONSTRAINT USING INDEX will rename index \"%s\" "
                               "to \"%s\"", constraint->indexname, name));
        rename_key(relation, constraint->indexname, name);
    }
    change_table(relation,
                 (MartletChange){.kind = CHANGE_ADOPT_INDEX, .name = name, .constraint = kind});
}

void add_constraint(Oid relation, Constraint *constraint) {
    if (constraint->contype == CONSTR_FOREIGN) {
        add_foreign_key(relation, constraint);
        return;
    }
    if (constraint->contype == CONSTR_EXCLUSION)
        refuse("exclusion constraints", "Check the condition in a SERIALIZABLE transaction.");
    if (constraint->deferrable) refuse("deferrable unique constraints", "Omit DEFERRABLE.");
    ignore_storage(constraint->including, constraint->options, constraint->indexspace);
    MartletConstraint kind = constraint->contype == CONSTR_PRIMARY ? FOR_PRIMARY_KEY : FOR_UNIQUE;
    if (constraint->indexname) {
        adopt_index(relation, constraint, kind);
        return;
    }
    add_index(relation, constraint->keys,
              (MartletChange){.name = constraint->conname,
                              .is_unique = true,
                              .constraint = kind,
                              .clauses.has_equal_nulls = constraint->nulls_not_distinct});
}

bool drop_constraint(Oid relation, const char *name, DropBehavior behavior) {
    Table *table = read_table(relation);
    const MartletForeignKey *key = foreign_key_named(table, name);
    if (key) {
        Oid parent = other_table(table, key);
        require_no_pending_checks(parent, "ALTER TABLE");
        drop_foreign_key(relation, key);
        return true;
    }
    const MartletPath *path = path_named(table, name);
    bool is_index = path && path->constraint != FOR_NO_CONSTRAINT;
    if (!is_index && !has_unenforced_key(table, name)) return false;
    if (is_index) drop_dependent_keys(relation, path, behavior);
    change_table(relation, (MartletChange){
                               .kind = is_index ? CHANGE_DROP_INDEX : CHANGE_DROP_UNENFORCED,
                               .name = name});
    return true;
}

bool rename_key(Oid relation, const char *name, const char *new_name) {
    Table *table = read_table(relation);
    if (!path_named(table, name) && !has_unenforced_key(table, name)) return false;
    require_new_name(relation, new_name);
    lock_when_idle(relation);
    // A view may rely on the copy in pg_constraint.
    const MartletPath *path = path_named(table, name);
    if (path && path->constraint != FOR_NO_CONSTRAINT && path->is_ready)
        RenameConstraintById(get_relation_constraint_oid(relation, name, false), new_name);
    change_table(relation,
                 (MartletChange){.kind = CHANGE_RENAME_KEY, .name = name, .new_name = new_name});
    return true;
}

bool rename_index(RangeVar *name, const char *new_name) {
    NamedIndex index = lock_index(name);
    return index.path && rename_key(index.relation, index.path->name, new_name);
}

static Oid equality_in(List *class_name, Oid type) {
    Oid class = ResolveOpClass(class_name, type, "btree", BTREE_AM_OID);
    Oid input = get_opclass_input_type(class);
    return get_opfamily_member(get_opclass_family(class), input, input, BTEqualStrategyNumber);
}

void require_usual_equality(const IndexElem *element, Oid type) {
    if ((element->opclass && equality_in(element->opclass, type) != equality_in(NIL, type)) ||
        (element->collation &&
         !get_collation_isdeterministic(get_collation_oid(element->collation, false))))
        refuse("a unique index whose collation or operator class changes what is equal",
               "Index an expression such as lower(column) instead.");
}

// Operator classes and collations only affect speed, so they are ignored.
static List *columns_of(IndexStmt *statement, bool is_declared) {
    List *columns = NIL;
    ListCell *cell;
    foreach (cell, statement->indexParams) {
        IndexElem *element = lfirst(cell);
        if (element->name) columns = lappend(columns, makeString(element->name));
        if (is_declared) continue;
        if (element->collation || element->opclass)
            ignore_clause("the collation and operator class of an index column");
    }
    return columns;
}

// A column in parentheses is no expression.
static void unwrap_columns(List *elements) {
    ListCell *cell;
    foreach (cell, elements) {
        IndexElem *element = lfirst(cell);
        ColumnRef *column = (ColumnRef *)element->expr;
        if (column && IsA(column, ColumnRef) && list_length(column->fields) == 1)
            element->name = strVal(linitial(column->fields));
    }
}

static const char *name_of(Oid relation, IndexStmt *statement) {
    List *labels = NIL;
    ListCell *cell;
    foreach (cell, statement->indexParams) {
        IndexElem *element = lfirst(cell);
        char *label = element->name ? element->name : FigureIndexColname(element->expr);
        labels = lappend(labels, makeString(label ? label : "expr"));
    }
    return statement->idxname ? statement->idxname : choose_name(relation, labels, "idx");
}

bool handle_create_index(const Command *command, IndexStmt *statement) {
    Oid relation = lock_table(statement->relation);
    if (!OidIsValid(relation)) return false;
    require_no_pending_checks(relation, "CREATE INDEX");
    if (statement->concurrent && !may_commit)
        ereport(WARNING, errmsg("CONCURRENTLY has no effect inside a transaction block"),
                errhint("Run the statement alone, so that other sessions can write the table."));
    ignore_storage(statement->indexIncludingParams, statement->options, statement->tableSpace);
    if (!may_commit) lock_on_all_servers(relation);
    if (statement->if_not_exists && is_taken(relation, statement->idxname)) {
        ereport(NOTICE, errcode(ERRCODE_DUPLICATE_TABLE),
                errmsg("relation \"%s\" already exists, skipping", statement->idxname));
        return true;
    }
    unwrap_columns(statement->indexParams);
    MartletChange change = {.name = name_of(relation, statement),
                            .is_unique = statement->unique,
                            .is_concurrent = statement->concurrent && may_commit};
    change.clauses = clauses_of(relation, statement, command->text);
    add_index(relation, columns_of(statement, change.clauses.method), change);
    return true;
}

bool handle_drop_index(const Command *command, DropStmt *statement) {
    if (statement->removeType != OBJECT_INDEX) return false;
    int count = list_length(statement->objects);
    ListCell *cell;
    foreach (cell, statement->objects) {
        NamedIndex index = lock_index(makeRangeVarFromNameList(lfirst(cell)));
        if (!index.path) continue;
        if (index.path->constraint != FOR_NO_CONSTRAINT)
            ereport(ERROR, errcode(ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST),
                    errmsg("cannot drop index %s because a constraint requires it",
                        index.path->name),
                    errhint("Use ALTER TABLE ... DROP CONSTRAINT."));
        lock_when_idle(index.relation);
        drop_dependent_keys(index.relation, index.path, statement->behavior);
        change_table(index.relation,
                     (MartletChange){.kind = CHANGE_DROP_INDEX, .name = index.path->name});
        statement->objects = foreach_delete_current(statement->objects, cell);
    }
    if (list_length(statement->objects) == count) return false;
    if (statement->objects != NIL) run_locally(command, statement);
    return true;
}

// PostgreSQL's name for the copy of an index. That of an interrupted REINDEX is used again.
static const char *name_of_copy(Oid relation, const char *index) {
    for (int number = 0;; number++) {
        CHECK_FOR_INTERRUPTS();
        char *name = makeObjectName(index, NULL, number ? psprintf("ccnew%d", number) : "ccnew");
        const MartletPath *left = path_named(read_table(relation), name);
        if (left ? !left->is_ready && !left->clauses.method : !is_taken(relation, name))
            return name;
    }
}

static void reindex_in_steps(Oid relation, const char *name) {
    // The conversion of an earlier index may have used this one up.
    const MartletPath *path = path_named(read_table(relation), name);
    if (path && path->is_outdated)
        convert_in_steps(relation, name, name_of_copy(relation, name));
    else if (path)
        build_in_steps(relation, name, false);
}

bool handle_reindex(ReindexStmt *statement) {
    NamedIndex index = {0};
    if (statement->kind == REINDEX_OBJECT_SCHEMA && is_martlet_server(statement->name))
        refuse("REINDEX SCHEMA", "Run REINDEX TABLE for each table.");
    if (statement->kind == REINDEX_OBJECT_TABLE)
        index.relation = lock_table(statement->relation);
    if (statement->kind == REINDEX_OBJECT_INDEX) {
        index = lock_index(statement->relation);
        if (!index.path) return false;
    }
    if (!OidIsValid(index.relation)) return false;
    const char *name = index.path ? index.path->name : NULL;
    if (!may_commit) {
        change_table(index.relation, (MartletChange){.kind = CHANGE_REINDEX, .name = name});
        return true;
    }
    const MartletDescription *table = &read_table(index.relation)->description;
    for (int i = 1; i < table->path_count; i++)
        if ((!name || strcmp(name, table->paths[i].name) == 0) && !table->paths[i].clauses.method)
            reindex_in_steps(index.relation, table->paths[i].name);
    return true;
}

PG_FUNCTION_INFO_V1(martlet_check);
Datum martlet_check(PG_FUNCTION_ARGS) {
    Oid relation = PG_GETARG_OID(0);
    table_close(table_open(relation, AccessShareLock), NoLock);
    if (!is_martlet_table(relation))
        ereport(ERROR, errcode(ERRCODE_WRONG_OBJECT_TYPE),
                errmsg("\"%s\" is not a table in Martlet", get_rel_name(relation)),
                errhint("Name a table of an attached schema."));
    if (pg_class_aclcheck(relation, GetUserId(), ACL_SELECT) != ACLCHECK_OK)
        aclcheck_error(ACLCHECK_NO_PRIV, OBJECT_TABLE, get_rel_name(relation));
    MartletTexts differences;
    require(martlet_check_table(read_table(relation)->description.id, &differences));
    InitMaterializedSRF(fcinfo, 0);
    ReturnSetInfo *result = (ReturnSetInfo *)fcinfo->resultinfo;
    for (int i = 0; i + 1 < differences.count; i += 2) {
        Datum values[] = {CStringGetTextDatum(differences.texts[i]),
                          CStringGetTextDatum(differences.texts[i + 1])};
        tuplestore_putvalues(result->setResult, result->setDesc, values, (bool[]){false, false});
    }
    return (Datum)0;
}
