// CREATE, DROP and TRUNCATE TABLE. PostgreSQL first runs the statement on a foreign table, without
// the constraints that it refuses there. The description then takes its columns from the catalog.
#include "imports.h"

#include "executor/spi.h"
#include "utils/snapmgr.h"

static const char *send_change(const Table *table, MartletChange change) {
    const char *text;
    if (change.kind != CHANGE_TYPES) refuse_after_local_write();
    require(martlet_change_table(table->description.id, &change, GetCurrentCommandId(true), &text));
    CommandCounterIncrement();
    return text;
}

// Readers outside SQL would otherwise miss rows or values without a warning.
static void report_layout(Oid relation) {
    if (read_table(relation)->description.is_plain) return;
    ereport(NOTICE,
            errmsg("the stored rows of table \"%s\" now differ from its definition",
                   get_rel_name(relation)),
            errdetail("SQL is not affected. The view martlet.layouts lists the differences."),
            errhint("Run VACUUM FULL for the table if clients use its keys without SQL."));
}

void accept_description(const Table *old, const char *text) {
    if (strcmp(text, old->text) == 0) return;
    store_description(old->oid, text);
    if (old->description.is_plain) report_layout(old->oid);
}

void change_description(const Table *table, MartletChange change) {
    accept_description(table, send_change(table, change));
}

void change_table(Oid relation, MartletChange change) {
    Table *table = read_table(relation);
    change_description(table, change);
    share_foreign_keys(table);
}

const char *query_catalog(const char *query, Oid object) {
    MemoryContext outer = CurrentMemoryContext;
    Oid type = OIDOID;
    Datum argument = ObjectIdGetDatum(object);
    // A snapshot of REPEATABLE READ may be older than the catalog that the table was locked in.
    SPI_connect();
    SPIPlanPtr plan = SPI_prepare(query, 1, &type);
    if (!plan || SPI_execute_snapshot(plan, &argument, NULL, GetLatestSnapshot(), InvalidSnapshot,
                                      true, false, 1) != SPI_OK_SELECT)
        elog(ERROR, "cannot describe object %u", object);
    const char *text =
        MemoryContextStrdup(outer, SPI_getvalue(SPI_tuptable->vals[0], SPI_tuptable->tupdesc, 1));
    SPI_finish();
    return text;
}

void adopt_columns(Oid relation, const char *old_name, const char *new_name) {
    change_table(relation, (MartletChange){.kind = CHANGE_COLUMNS,
                                           .catalog = catalog_of(relation),
                                           .name = old_name,
                                           .new_name = new_name});
    use_types_in(get_rel_type_id(relation));
}

void refuse_newer_clauses(const Constraint *constraint UNUSED) {
#if PG_MAJORVERSION_NUM >= 18
    ConstrType type = constraint->contype;
    if (type == CONSTR_ATTR_NOT_ENFORCED ||
        ((type == CONSTR_CHECK || type == CONSTR_FOREIGN) && !constraint->is_enforced))
        refuse("NOT ENFORCED", "Omit the clause or the constraint.");
    if (constraint->without_overlaps || constraint->fk_with_period || constraint->pk_with_period)
        refuse("WITHOUT OVERLAPS and PERIOD", "Check the condition in a SERIALIZABLE transaction.");
    if (type == CONSTR_GENERATED && constraint->generated_kind != ATTRIBUTE_GENERATED_STORED)
        refuse("virtual generated columns", "Add STORED.");
#endif
}

static bool is_kept_by_martlet(const Constraint *constraint) {
    return constraint->contype == CONSTR_PRIMARY || constraint->contype == CONSTR_UNIQUE ||
           constraint->contype == CONSTR_FOREIGN || constraint->contype == CONSTR_EXCLUSION;
}

static void make_not_null(ColumnDef *column) {
    Constraint *constraint = makeNode(Constraint);
    constraint->contype = CONSTR_NOTNULL;
    constraint->location = -1;
    constraint->initially_valid = true;
    column->constraints = lappend(column->constraints, constraint);
}

// Applies a clause such as DEFERRABLE to the key before it. `seen` has a bit for each earlier one.
static void set_attribute(Constraint *key, ConstrType type, int *seen) {
#if PG_MAJORVERSION_NUM >= 18
    if (type == CONSTR_ATTR_ENFORCED) return;
#endif
    bool is_timing = type == CONSTR_ATTR_DEFERRED || type == CONSTR_ATTR_IMMEDIATE;
    int pair = is_timing ? 1 << CONSTR_ATTR_DEFERRED | 1 << CONSTR_ATTR_IMMEDIATE
                         : 1 << CONSTR_ATTR_DEFERRABLE | 1 << CONSTR_ATTR_NOT_DEFERRABLE;
    if (*seen & pair)
        ereport(ERROR, errcode(ERRCODE_SYNTAX_ERROR),
                errmsg("multiple %s clauses not allowed",
                       is_timing ? "INITIALLY IMMEDIATE/DEFERRED" : "DEFERRABLE/NOT DEFERRABLE"),
                errhint("Omit one of them."));
    *seen |= 1 << type;
    key->initdeferred |= type == CONSTR_ATTR_DEFERRED;
    key->deferrable |= type == CONSTR_ATTR_DEFERRABLE || key->initdeferred;
    if (key->initdeferred && *seen & 1 << CONSTR_ATTR_NOT_DEFERRABLE)
        ereport(ERROR, errcode(ERRCODE_SYNTAX_ERROR),
                errmsg("constraint declared INITIALLY DEFERRED must be DEFERRABLE"),
                errhint("Omit NOT DEFERRABLE."));
}

// Removes the keys from a column, and returns them in the form of table constraints.
List *take_column_constraints(ColumnDef *column) {
    List *all = column->constraints, *taken = NIL;
    Constraint *previous = NULL;
    int attributes = 0;
    ListCell *cell;
    if (column->compression) ignore_clause("COMPRESSION");
#if PG_MAJORVERSION_NUM >= 17
    if (column->storage_name) ignore_clause("STORAGE");
#endif
    column->constraints = NIL;
    foreach (cell, all) {
        Constraint *constraint = lfirst(cell);
        ConstrType type = constraint->contype;
        refuse_newer_clauses(constraint);
        if (previous && type >= CONSTR_ATTR_DEFERRABLE) {
            set_attribute(previous, type, &attributes);
        } else if (is_kept_by_martlet(constraint)) {
            constraint->keys = constraint->fk_attrs = list_make1(makeString(column->colname));
            taken = lappend(taken, previous = constraint);
            attributes = 0;
            if (type == CONSTR_PRIMARY) make_not_null(column);
        } else {
            column->constraints = lappend(column->constraints, constraint);
            previous = NULL;
        }
    }
    return taken;
}

// Returns the primary key first, so that it finds the table without indexes. Foreign keys are
// last, because they may refer to the other keys.
static List *take_constraints(CreateStmt *statement) {
    List *taken = NIL, *sorted = NIL, *foreign = NIL;
    ListCell *cell, *other;
    foreach (cell, statement->tableElts) {
        Node *element = lfirst(cell);
        if (IsA(element, ColumnDef))
            taken = list_concat(taken, take_column_constraints((ColumnDef *)element));
        if (!IsA(element, Constraint)) continue;
        Constraint *constraint = (Constraint *)element;
        refuse_newer_clauses(constraint);
        // A new table has no rows, so NOT VALID has no effect.
        constraint->initially_valid = constraint->skip_validation = true;
        if (is_kept_by_martlet(constraint)) {
            taken = lappend(taken, element);
            statement->tableElts = foreach_delete_current(statement->tableElts, cell);
        }
    }
    foreach (cell, taken) {
        Constraint *constraint = lfirst(cell);
        if (constraint->contype == CONSTR_FOREIGN) {
            constraint->initially_valid = constraint->skip_validation = true;
            foreign = lappend(foreign, constraint);
            continue;
        }
        bool is_primary = constraint->contype == CONSTR_PRIMARY;
        sorted = is_primary ? lcons(constraint, sorted) : lappend(sorted, constraint);
        foreach (other, statement->tableElts) {
            ColumnDef *column = lfirst(other);
            if (is_primary && IsA(column, ColumnDef) &&
                list_member(constraint->keys, makeString(column->colname)))
                make_not_null(column);
        }
    }
    return list_concat(sorted, foreign);
}

// A local table also gets the keys and indexes of a table in Martlet after which it is modelled.
static bool create_local_table(const Command *command, CreateStmt *statement) {
    List *likes = expand_likes(statement, false);
    if (!likes) return false;
    const char *name = statement->relation->relname;
    Oid schema = RangeVarGetCreationNamespace(statement->relation);
    if (OidIsValid(get_relname_relid(name, schema))) return false;
    run_locally(command, statement);
    complete_likes(command, likes, get_relname_relid(name, schema));
    return true;
}

bool handle_create_table(const Command *command, CreateStmt *statement) {
    ListCell *cell;
    RangeVar *name = statement->relation;
    Oid schema = name->relpersistence == RELPERSISTENCE_TEMP ? InvalidOid
                                                             : RangeVarGetCreationNamespace(name);
    const MartletCluster *cluster = schema_cluster(schema);
    foreach (cell, statement->inhRelations)
        if (cluster || is_martlet_table(RangeVarGetRelid(lfirst(cell), NoLock, true)))
            refuse("inheritance and partitions", "Use one table. Martlet splits it into regions.");
    if (!cluster) return create_local_table(command, statement);
    // PostgreSQL reports an existing table, or skips it.
    if (OidIsValid(get_relname_relid(name->relname, schema))) return false;
    if (statement->partspec)
        refuse("inheritance and partitions", "Use one table. Martlet splits it into regions.");
    if (statement->ofTypename) refuse("typed tables", "List the columns.");
    refuse_after_local_write();
    List *likes = expand_likes(statement, true);
    List *constraints = take_constraints(statement);
    CreateForeignTableStmt *foreign = makeNode(CreateForeignTableStmt);
    name->schemaname = foreign->servername = get_namespace_name(schema);
    if (name->relpersistence == RELPERSISTENCE_UNLOGGED) ignore_clause("UNLOGGED");
    if (statement->options || statement->tablespacename || statement->accessMethod)
        ignore_clause("the storage parameters, tablespace and access method of a table");
    name->relpersistence = RELPERSISTENCE_PERMANENT;
    foreign->base.relation = name;
    foreign->base.tableElts = statement->tableElts;
    foreign->base.oncommit = statement->oncommit;
    run_locally(command, foreign);

    Oid relation = get_relname_relid(name->relname, schema);
    const char *text;
    require(martlet_create_table(cluster, name->schemaname, name->relname, catalog_of(relation),
                                 GetCurrentCommandId(true), &text));
    store_description(relation, text);
    use_types_in(get_rel_type_id(relation));
    report_layout(relation);
    foreach (cell, constraints) add_constraint(relation, lfirst(cell));
    complete_likes(command, likes, relation);
    return true;
}

bool handle_drop_table(const Command *command, DropStmt *statement) {
    if (statement->removeType != OBJECT_TABLE && statement->removeType != OBJECT_FOREIGN_TABLE)
        return false;
    DropStmt *foreign = copyObject(statement);
    List *tables = NIL, *seen = NIL;
    ListCell *cell;
    foreign->removeType = OBJECT_FOREIGN_TABLE;
    foreign->objects = NIL;
    foreach (cell, statement->objects) {
        Oid relation =
            lock_martlet_table(makeRangeVarFromNameList(lfirst(cell)), AccessExclusiveLock);
        if (!OidIsValid(relation)) continue;
        require_no_pending_checks(relation, "DROP TABLE");
        // After the local drop, an outdated table could not be found for its reload.
        require(martlet_require_current(read_table(relation)->description.id));
        if (!list_member_oid(seen, relation)) tables = lappend(tables, read_table(relation));
        seen = lappend_oid(seen, relation);
        foreign->objects = lappend(foreign->objects, lfirst(cell));
        statement->objects = foreach_delete_current(statement->objects, cell);
    }
    if (tables == NIL) return false;
    if (statement->objects != NIL) run_locally(command, statement);
    run_locally(command, foreign);
    foreach (cell, tables) send_change(lfirst(cell), (MartletChange){.kind = CHANGE_DROP});
    return true;
}

void truncate_tables(List *relations, DropBehavior behavior UNUSED, bool restarts_sequences) {
    MartletChange change = {
        .kind = restarts_sequences ? CHANGE_TRUNCATE_AND_RESTART : CHANGE_TRUNCATE};
    ListCell *cell;
    foreach (cell, relations) {
        Oid relation = RelationGetRelid((Relation)lfirst(cell));
        require_no_pending_checks(relation, "TRUNCATE");
        require_triggers(lfirst(cell), read_table(relation));
        change_table(relation, change);
        // CASCADE adds tables that the statement does not name.
        if (effects && restarts_sequences)
            effects->restarted = lappend_oid(effects->restarted, relation);
    }
}
