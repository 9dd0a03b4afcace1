// Checks that are NOT VALID. Every server enforces them for the rows that it writes, but neither
// its planner nor a migration may assume them for the stored rows.
#include "imports.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "catalog/indexing.h"
#include "catalog/pg_constraint.h"
#include "utils/fmgroids.h"
#include "utils/inval.h"
#include "utils/json.h"
#include "utils/syscache.h"

// The names of a table's NOT VALID checks, sorted. The caller needs no lock on the table.
static List *unvalidated_checks(Oid relation) {
    List *names = NIL;
    ScanKeyData key;
    ScanKeyInit(&key, Anum_pg_constraint_conrelid, BTEqualStrategyNumber, F_OIDEQ, relation);
    Relation catalog = table_open(ConstraintRelationId, AccessShareLock);
    SysScanDesc scan =
        systable_beginscan(catalog, ConstraintRelidTypidNameIndexId, true, NULL, 1, &key);
    for (HeapTuple tuple; HeapTupleIsValid(tuple = systable_getnext(scan));) {
        Form_pg_constraint constraint = (Form_pg_constraint)GETSTRUCT(tuple);
        if (constraint->contype == CONSTRAINT_CHECK && !constraint->convalidated)
            names = lappend(names, pstrdup(NameStr(constraint->conname)));
    }
    systable_endscan(scan);
    table_close(catalog, AccessShareLock);
    return names;
}

const char *catalog_of(Oid relation) {
    const char *catalog = query_catalog("SELECT martlet.catalog($1)", relation);
    List *names = unvalidated_checks(relation);
    if (!names) return catalog;
    StringInfo text = makeStringInfo();
    appendBinaryStringInfo(text, catalog, strlen(catalog) - 1);
    ListCell *cell;
    foreach (cell, names) {
        appendStringInfoString(text, foreach_current_index(cell) ? "," : ",\"unvalidated\":[");
        escape_json(text, lfirst(cell));
    }
    appendStringInfoString(text, "]}");
    return text->data;
}

void mark_unvalidated(Oid relation, MartletTexts checks) {
    Relation catalog = table_open(ConstraintRelationId, RowExclusiveLock);
    for (int i = 0; i < checks.count; i++) {
        Oid check = get_relation_constraint_oid(relation, checks.texts[i], false);
        HeapTuple tuple = SearchSysCacheCopy1(CONSTROID, check);
        ((Form_pg_constraint)GETSTRUCT(tuple))->convalidated = false;
        CatalogTupleUpdate(catalog, &tuple->t_self, tuple);
        CacheInvalidateRelcacheByRelid(relation);
        CommandCounterIncrement();
    }
    table_close(catalog, RowExclusiveLock);
}

bool is_unvalidated_check(Oid relation, const char *name) {
    ListCell *cell;
    foreach (cell, unvalidated_checks(relation))
        if (strcmp(lfirst(cell), name) == 0) return true;
    return false;
}

// PostgreSQL compiles a table's checks only if `target` has none, and treats a NULL entry as true.
void skip_unvalidated_checks(ResultRelInfo *target, EState *estate, const char *except) {
    const TupleConstr *constraints = RelationGetDescr(target->ri_RelationDesc)->constr;
    if (!constraints) return;
    compiled_checks(target) = palloc0(sizeof(ExprState *) * constraints->num_check);
    for (int i = 0; i < constraints->num_check; i++) {
        const ConstrCheck *check = &constraints->check[i];
        if (check->ccvalid || (except && strcmp(check->ccname, except) == 0))
            compiled_checks(target)[i] = ExecPrepareExpr(stringToNode(check->ccbin), estate);
    }
}
