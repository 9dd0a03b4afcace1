// The references that a statement has written, and that its trigger is going to check one by one.
//
// The trigger locks and finds their parents in batches, so that most checks need no request. The
// checks themselves keep their moments and their order, and rely on nothing in this list.
#include "references.h"

typedef struct {
    Reference reference;
    int64 row;
} ExpectedCheck;

struct ExpectedChecks {
    const Table *table;
    MemoryContext memory;
    // The keys of the table, once there is a second row.
    List *keys;
    List *checks;
    // The first check whose parent has not been requested.
    int next;
    int64 written_rows, checked_rows;
};

ExpectedChecks *expect_checks(ResultRelInfo *target, const Table *table, int events) {
    const Trigger *trigger = child_trigger(target->ri_TrigDesc);
    // A user's trigger runs between two checks, and must not wait with the parents of later rows.
    if (!trigger || has_user_trigger(target->ri_RelationDesc, TRIGGER_TYPE_AFTER, events))
        return NULL;
    MemoryContext memory = GetMemoryChunkContext(target->ri_TrigFunctions);
    ExpectedChecks *expected = MemoryContextAlloc(memory, sizeof(ExpectedChecks));
    *expected = (ExpectedChecks){.table = table, .memory = memory};
    // PostgreSQL calls the trigger with this record, and fills it only if it is still empty.
    FmgrInfo *function = &target->ri_TrigFunctions[trigger - target->ri_TrigDesc->triggers];
    fmgr_info_cxt(trigger->tgfoid, function, memory);
    function->fn_extra = expected;
    return expected;
}

void expect_row(ExpectedChecks *expected, TupleTableSlot *old, TupleTableSlot *new) {
    // The first row is left out, so that a statement with one row has no further work.
    if (!expected || ++expected->written_rows == 1) return;
    MemoryContext outer = MemoryContextSwitchTo(expected->memory);
    if (!expected->keys) expected->keys = foreign_keys_of(&expected->table->description);
    MemoryContextSwitchTo(outer);
    ListCell *cell;
    foreach (cell, expected->keys) {
        const MartletForeignKey *key = lfirst(cell);
        if (is_deferred(key)) continue;
        const MartletCell *values = new_reference(expected->table, key, old, new);
        if (!values) continue;
        MemoryContextSwitchTo(expected->memory);
        ExpectedCheck *check = palloc(sizeof(ExpectedCheck));
        check->reference =
            (Reference){expected->table->oid, key->id, copy_cells(values, key->columns.count)};
        check->row = expected->written_rows;
        expected->checks = lappend(expected->checks, check);
        MemoryContextSwitchTo(outer);
    }
}

void prepare_next_row(ExpectedChecks *expected) {
    if (!expected) return;
    expected->checked_rows++;
    List *batch = NIL;
    int64 row = expected->checked_rows;
    ListCell *cell;
    for_each_from(cell, expected->checks, expected->next) {
        ExpectedCheck *check = lfirst(cell);
        bool is_full = list_length(batch) + list_length(expected->keys) > CHECKS_AT_ONCE;
        // A batch begins when its first row is due, and takes whole rows.
        if (check->row > row && (!batch || is_full)) break;
        row = check->row;
        batch = lappend(batch, &check->reference);
    }
    expected->next += list_length(batch);
    hold_parents(batch, false);
}
