// Shows primary keys and unique constraints in pg_constraint. The parser needs them there for
// GROUP BY with a primary key and for ON CONFLICT ON CONSTRAINT, and so do Django's migrations.
//
// These rows are only copies of the description, and have no index. PostgreSQL looks for one when
// it prints such a constraint or changes the type of its column, so both cases are handled here.
#include "references.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "catalog/dependency.h"
#include "catalog/pg_constraint.h"
#include "utils/array.h"
#include "utils/fmgroids.h"
#include "utils/syscache.h"

typedef struct {
    Oid oid, relation;
    const char *name;
    char type;
    List *columns;
} KeyConstraint;

// NULL for every other constraint.
static KeyConstraint *copy_in(HeapTuple tuple) {
    Form_pg_constraint form = (Form_pg_constraint)GETSTRUCT(tuple);
    if (OidIsValid(form->conindid) || (form->contype != 'p' && form->contype != 'u')) return NULL;
    KeyConstraint *key = palloc(sizeof(KeyConstraint));
    *key = (KeyConstraint){form->oid, form->conrelid, pstrdup(NameStr(form->conname)),
                           form->contype, NIL};
    bool is_null;
    ArrayType *numbers =
        DatumGetArrayTypeP(SysCacheGetAttr(CONSTROID, tuple, Anum_pg_constraint_conkey, &is_null));
    for (int i = 0; i < ARR_DIMS(numbers)[0]; i++)
        key->columns = lappend_int(key->columns, ((int16 *)ARR_DATA_PTR(numbers))[i]);
    return key;
}

static List *copies_of(Oid relation) {
    List *keys = NIL;
    ScanKeyData condition;
    ScanKeyInit(&condition, Anum_pg_constraint_conrelid, BTEqualStrategyNumber, F_OIDEQ,
                ObjectIdGetDatum(relation));
    Relation catalog = table_open(ConstraintRelationId, AccessShareLock);
    SysScanDesc scan =
        systable_beginscan(catalog, ConstraintRelidTypidNameIndexId, true, NULL, 1, &condition);
    for (HeapTuple tuple; HeapTupleIsValid(tuple = systable_getnext(scan));) {
        KeyConstraint *key = copy_in(tuple);
        if (key) keys = lappend(keys, key);
    }
    systable_endscan(scan);
    table_close(catalog, AccessShareLock);
    return keys;
}

// NULL if the path is no constraint, or one that does not hold yet.
static KeyConstraint *described(const Table *table, const MartletPath *path) {
    if (path->constraint == FOR_NO_CONSTRAINT || !path->is_ready || path->column_count == 0)
        return NULL;
    KeyConstraint *key = palloc0(sizeof(KeyConstraint));
    key->name = path->name;
    key->type = path->constraint == FOR_PRIMARY_KEY ? 'p' : 'u';
    for (int i = 0; i < path->column_count; i++) {
        const char *name = table->description.columns[path->columns[i]].name;
        AttrNumber number = get_attnum(table->oid, name);
        if (number <= 0 || i == INDEX_MAX_KEYS) return NULL;
        key->columns = lappend_int(key->columns, number);
    }
    return key;
}

static bool contains(List *keys, const KeyConstraint *wanted) {
    ListCell *cell;
    foreach (cell, keys) {
        const KeyConstraint *key = lfirst(cell);
        if (strcmp(key->name, wanted->name) == 0 && key->type == wanted->type &&
            equal(key->columns, wanted->columns))
            return true;
    }
    return false;
}

// Fails if a view relies on the constraint.
static void drop_copy(const KeyConstraint *key) {
    performDeletion(&(ObjectAddress){ConstraintRelationId, key->oid, 0}, DROP_RESTRICT,
                    PERFORM_DELETION_INTERNAL);
    CommandCounterIncrement();
}

static void create_copy(Oid relation, const KeyConstraint *key) {
    int16 numbers[INDEX_MAX_KEYS];
    int count = list_length(key->columns);
    for (int i = 0; i < count; i++) numbers[i] = list_nth_int(key->columns, i);
    if (ConstraintNameIsUsed(CONSTRAINT_RELATION, relation, key->name))
        ereport(ERROR, errcode(ERRCODE_DUPLICATE_OBJECT),
                errmsg("constraint \"%s\" already exists", key->name));
    create_internal_constraint(key->name, get_rel_namespace(relation), key->type, false, false,
                               true, InvalidOid, relation, numbers, count, count, InvalidOid,
                               InvalidOid, InvalidOid, NULL, NULL, NULL, NULL, 0, ' ', ' ', NULL, 0,
                               ' ');
    CommandCounterIncrement();
}

void copy_key_constraints(Oid relation) {
    Table *table = read_table(relation);
    List *present = copies_of(relation), *wanted = NIL;
    for (int i = 0; i < table->description.path_count; i++) {
        KeyConstraint *key = described(table, &table->description.paths[i]);
        if (key) wanted = lappend(wanted, key);
    }
    ListCell *cell;
    foreach (cell, present)
        if (!contains(wanted, lfirst(cell))) drop_copy(lfirst(cell));
    foreach (cell, wanted)
        if (!contains(present, lfirst(cell))) create_copy(relation, lfirst(cell));
}

static bool is_obstacle(const KeyConstraint *key, const AlterTableCmd *action) {
    if (action->subtype == AT_AlterColumnType)
        return list_member_int(key->columns, get_attnum(key->relation, action->name));
    // Another server has replaced the key by a check of the same name.
    const char *name =
        action->subtype == AT_AddConstraint ? ((Constraint *)action->def)->conname : NULL;
    return name && strcmp(name, key->name) == 0;
}

void drop_obstructing_keys(Oid relation, List *actions) {
    ListCell *action, *cell;
    foreach (action, actions) drop_obstructing_foreign_keys(relation, lfirst(action));
    foreach (action, actions)
        foreach (cell, copies_of(relation))
            if (is_obstacle(lfirst(cell), lfirst(action))) drop_copy(lfirst(cell));
}

PG_FUNCTION_INFO_V1(martlet_constraint_definition);
Datum martlet_constraint_definition(PG_FUNCTION_ARGS) {
    HeapTuple tuple = SearchSysCache1(CONSTROID, PG_GETARG_DATUM(0));
    KeyConstraint *key = NULL;
    if (HeapTupleIsValid(tuple)) {
        key = copy_in(tuple);
        ReleaseSysCache(tuple);
    }
    if (!key)
        return PG_NARGS() == 1 ? pg_get_constraintdef(fcinfo) : pg_get_constraintdef_ext(fcinfo);
    StringInfo text = makeStringInfo();
    const MartletPath *path =
        is_martlet_table(key->relation) ? path_named(read_table(key->relation), key->name) : NULL;
    bool has_clause = key->type == 'u' && path && path->clauses.has_equal_nulls;
    appendStringInfo(text, "%s%s (", key->type == 'p' ? "PRIMARY KEY" : "UNIQUE",
                     has_clause ? " NULLS NOT DISTINCT" : "");
    ListCell *cell;
    foreach (cell, key->columns)
        appendStringInfo(text, "%s%s", foreach_current_index(cell) ? ", " : "",
                         quote_identifier(get_attname(key->relation, lfirst_int(cell), false)));
    appendStringInfoChar(text, ')');
    PG_RETURN_TEXT_P(cstring_to_text(text->data));
}

// The views of information_schema call the remaining functions, mostly for what PostgreSQL would
// find in an index. They have no lock, so the table may have been dropped.
static bool is_present(Oid relation) {
    return SearchSysCacheExists1(FOREIGNTABLEREL, ObjectIdGetDatum(relation)) &&
           is_martlet_table(relation);
}

static Table *table_if_present(Oid relation) {
    return is_present(relation) ? read_table(relation) : NULL;
}

PG_FUNCTION_INFO_V1(martlet_is_table);
Datum martlet_is_table(PG_FUNCTION_ARGS) { PG_RETURN_BOOL(is_present(PG_GETARG_OID(0))); }

PG_FUNCTION_INFO_V1(martlet_has_equal_nulls);
Datum martlet_has_equal_nulls(PG_FUNCTION_ARGS) {
    Table *table = table_if_present(PG_GETARG_OID(0));
    const MartletPath *path = table ? path_named(table, NameStr(*PG_GETARG_NAME(1))) : NULL;
    PG_RETURN_BOOL(path && path->clauses.has_equal_nulls);
}

PG_FUNCTION_INFO_V1(martlet_referenced_key);
Datum martlet_referenced_key(PG_FUNCTION_ARGS) {
    Table *child = table_if_present(PG_GETARG_OID(0));
    MartletForeignKey *key = child ? foreign_key_named(child, NameStr(*PG_GETARG_NAME(1))) : NULL;
    if (!key) PG_RETURN_NULL();
    return DirectFunctionCall1(namein, CStringGetDatum(key->parent_key));
}

PG_FUNCTION_INFO_V1(martlet_key_position);
Datum martlet_key_position(PG_FUNCTION_ARGS) {
    Table *table = table_if_present(PG_GETARG_OID(0));
    const MartletPath *path = table ? path_named(table, NameStr(*PG_GETARG_NAME(1))) : NULL;
    for (int i = 0; path && i < path->column_count; i++) {
        const char *column = table->description.columns[path->columns[i]].name;
        if (get_attnum(table->oid, column) == PG_GETARG_INT16(2)) PG_RETURN_INT32(i + 1);
    }
    PG_RETURN_NULL();
}
