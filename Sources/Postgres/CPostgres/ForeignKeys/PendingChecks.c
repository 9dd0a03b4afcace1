// Deferred checks of foreign keys, and SET CONSTRAINTS. PostgreSQL cannot defer the trigger of a
// foreign table, because it keeps the rows only until the end of their statement.
#include "references.h"

#include "catalog/pg_constraint.h"

typedef struct {
    Oid relation;
    char *key;
    MartletCell *values;
    MartletReferenceCheck kind;
    // A rollback of the first removes the check. One of the second makes it pending again.
    SubTransactionId created, done;
} PendingCheck;

// A SET CONSTRAINTS for the key with an id, or without one for all keys.
typedef struct {
    const char *key;
    bool is_deferred;
    SubTransactionId subtransaction;
} Timing;

// The lists are in TopTransactionContext, and their newest element is the last.
static List *checks, *timings;

bool is_deferred(const MartletForeignKey *key) {
    if (!key->is_deferrable) return false;
    for (int i = list_length(timings) - 1; i >= 0; i--) {
        const Timing *timing = list_nth(timings, i);
        if (!timing->key || strcmp(timing->key, key->id) == 0) return timing->is_deferred;
    }
    return key->is_deferred;
}

void postpone_check(Oid relation, const MartletForeignKey *key, const MartletCell *values,
                    MartletReferenceCheck kind) {
    MemoryContext outer = MemoryContextSwitchTo(TopTransactionContext);
    PendingCheck *check = palloc(sizeof(PendingCheck));
    *check = (PendingCheck){relation, pstrdup(key->id), copy_cells(values, key->columns.count),
                            kind, .created = GetCurrentSubTransactionId()};
    checks = lappend(checks, check);
    MemoryContextSwitchTo(outer);
}

int count_pending_checks(void) { return list_length(checks); }

static void remove_last_check(void) {
    PendingCheck *check = llast(checks);
    pfree(check->key);
    pfree(check->values);
    pfree(check);
    checks = list_delete_last(checks);
}

static void run_check(PendingCheck *check, bool commits) {
    Table *table = is_martlet_table(check->relation) ? open_table_by_oid(check->relation) : NULL;
    // A detached table still has its rows in the transaction.
    if (!table)
        ereport(ERROR, errcode(ERRCODE_OBJECT_IN_USE),
                errmsg("a table with pending checks of foreign keys was removed from this server"),
                errhint("Commit before you detach or refresh its schema."));
    // A key is dropped together with its other table.
    const MartletForeignKey *key = foreign_key_with_id(table, check->key);
    if (key && !commits && is_deferred(key)) return;
    if (key) check_reference(open_link(table, key), check->values, check->kind);
    check->done = GetCurrentSubTransactionId();
}

static List *next_references(int first) {
    List *references = NIL;
    for (int i = first; i < Min(first + CHECKS_AT_ONCE, list_length(checks)); i++) {
        const PendingCheck *check = list_nth(checks, i);
        if (check->kind != CHECK_PARENT || check->done != InvalidSubTransactionId) continue;
        Reference *reference = palloc(sizeof(Reference));
        *reference = (Reference){check->relation, check->key, check->values};
        references = lappend(references, reference);
    }
    return references;
}

void run_pending_checks(int first, bool commits) {
    if (first >= list_length(checks)) return;
    MemoryContext memory =
        AllocSetContextCreate(CurrentMemoryContext, "Martlet checks", ALLOCSET_DEFAULT_SIZES);
    MemoryContext outer = MemoryContextSwitchTo(memory);
    for (int i = first; i < list_length(checks); i++) {
        CHECK_FOR_INTERRUPTS();
        if ((i - first) % CHECKS_AT_ONCE == 0) hold_parents(next_references(i), commits);
        PendingCheck *check = list_nth(checks, i);
        if (check->done == InvalidSubTransactionId) run_check(check, commits);
        MemoryContextReset(memory);
    }
    MemoryContextSwitchTo(outer);
    MemoryContextDelete(memory);
    while (commits && list_length(checks) > first) remove_last_check();
}

void require_no_pending_checks(Oid relation, const char *statement) {
    ListCell *cell;
    foreach (cell, checks) {
        const PendingCheck *check = lfirst(cell);
        if (check->relation == relation && check->done == InvalidSubTransactionId)
            ereport(ERROR, errcode(ERRCODE_OBJECT_IN_USE),
                    errmsg("cannot %s \"%s\" because it has pending trigger events", statement,
                           get_rel_name(relation)),
                    errhint("Run SET CONSTRAINTS ALL IMMEDIATE first."));
    }
}

void roll_back_pending_checks(SubTransactionId subtransaction) {
    while (checks && ((PendingCheck *)llast(checks))->created >= subtransaction)
        remove_last_check();
    while (timings && ((Timing *)llast(timings))->subtransaction >= subtransaction)
        timings = list_delete_last(timings);
    ListCell *cell;
    foreach (cell, checks) {
        PendingCheck *check = lfirst(cell);
        if (check->done >= subtransaction) check->done = InvalidSubTransactionId;
    }
}

void forget_pending_checks(void) { checks = timings = NIL; }

static void set_timing(const char *key, bool defers) {
    MemoryContext outer = MemoryContextSwitchTo(TopTransactionContext);
    Timing *timing = palloc(sizeof(Timing));
    *timing = (Timing){key ? pstrdup(key) : NULL, defers, GetCurrentSubTransactionId()};
    timings = lappend(timings, timing);
    MemoryContextSwitchTo(outer);
}

// A name means all such constraints in the first schema that has any. Returns false if these are
// only unenforced keys, which PostgreSQL does not know.
static bool set_named(RangeVar *name, bool defers) {
    ListCell *schema, *cell;
    foreach (schema, schemas_for(name)) {
        bool is_unenforced = false;
        foreach (cell, tables_in_schema(lfirst_oid(schema))) {
            Table *table = read_table(lfirst_oid(cell));
            const MartletForeignKey *key = foreign_key_named(table, name->relname);
            if (key) set_timing(key->id, defers);
            is_unenforced |= has_unenforced_key(table, name->relname);
        }
        if (ConstraintNameExists(name->relname, lfirst_oid(schema))) break;
        if (is_unenforced) return false;
    }
    return true;
}

// PostgreSQL reports a constraint that is missing or not deferrable.
bool handle_set_constraints(const Command *command, ConstraintsSetStmt *statement) {
    bool means_all = statement->constraints == NIL;
    if (means_all) set_timing(NULL, statement->deferred);
    ListCell *cell;
    foreach (cell, statement->constraints)
        if (!set_named(lfirst(cell), statement->deferred))
            statement->constraints = foreach_delete_current(statement->constraints, cell);
    if (means_all || statement->constraints != NIL) run_locally(command, statement);
    if (!statement->deferred) run_pending_checks(0, false);
    return true;
}
