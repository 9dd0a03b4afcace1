// The rows that an UPDATE or DELETE is about to change.
//
// Where no statement can tell, the plan runs ahead of the changes, so that one request locks many
// rows. Writes.c still locks each row, and then usually has that lock already.
#include "extension.h"

#include "optimizer/optimizer.h"

// Rows that are locked at once. More would save little, and delay other requests of the node.
#define ROWS_AHEAD 500
// Bytes of memory at which such a batch ends.
#define BYTES_AHEAD (1 << 20)

struct Candidates {
    PlanState *source;
    ExecProcNodeMtd produce;
    AttrNumber handle_column;
    MartletRef writer;
    bool deletes, runs_ahead, has_begun, has_ended;
    // The slots of the batch, their memory, and the next one.
    List *batch;
    MemoryContext memory;
    int next;
};

// Such a function may read the rows that were changed so far, or take a lock between two rows.
bool has_volatile_function(PlannerInfo *root) {
    ListCell *cell;
    foreach (cell, lcons(root, list_copy(root->glob->subroots)))
        if (contain_volatile_functions((Node *)lfirst_node(PlannerInfo, cell)->parse)) return true;
    return false;
}

static bool may_lock_between_rows(const ModifyTableState *node) {
    const PlannedStmt *whole = node->ps.state->es_plannedstmt;
    ListCell *cell;
    foreach (cell, whole->rowMarks)
        if (lfirst_node(PlanRowMark, cell)->strength != LCS_NONE) return true;
    const TriggerDesc *triggers = node->resultRelInfo->ri_TrigDesc;
    return whole->hasModifyingCTE ||
           (triggers && (node->operation == CMD_UPDATE ? triggers->trig_update_before_row
                                                       : triggers->trig_delete_before_row));
}

Candidates *open_candidates(ModifyTableState *node, MartletRef writer, bool is_volatile) {
    PlanState *source = outerPlanState(node);
    Candidates *rows = palloc(sizeof(Candidates));
    *rows = (Candidates){
        .source = source,
        .produce = source->ExecProcNodeReal,
        .handle_column = ExecFindJunkAttributeInTlist(source->plan->targetlist, "ctid"),
        .writer = writer,
        .deletes = node->operation == CMD_DELETE,
        .runs_ahead = !is_volatile && !may_lock_between_rows(node)};
    return rows;
}

int64 candidate_handle(const Candidates *rows, TupleTableSlot *slot) {
    bool is_null;
    Datum ctid = ExecGetJunkAttribute(slot, rows->handle_column, &is_null);
    if (is_null) elog(ERROR, "the row has no handle");
    return handle_of(ctid);
}

// The expressions above the plan were compiled for its kind of slot.
static void add_to_batch(Candidates *rows, TupleTableSlot *slot) {
    if (!rows->memory)
        rows->memory = AllocSetContextCreate(rows->source->state->es_query_cxt,
                                             "Martlet candidates", ALLOCSET_DEFAULT_SIZES);
    MemoryContext outer = MemoryContextSwitchTo(rows->memory);
    TupleTableSlot *copy = MakeSingleTupleTableSlot(slot->tts_tupleDescriptor, slot->tts_ops);
    rows->batch = lappend(rows->batch, ExecCopySlot(copy, slot));
    MemoryContextSwitchTo(outer);
}

static void read_batch(Candidates *rows) {
    ListCell *cell;
    foreach (cell, rows->batch) ExecDropSingleTupleTableSlot(lfirst(cell));
    if (rows->memory) MemoryContextReset(rows->memory);
    rows->batch = NIL;
    rows->next = 0;
    int64_t handles[ROWS_AHEAD];
    int count = 0;
    while (!rows->has_ended && count < ROWS_AHEAD) {
        TupleTableSlot *slot = rows->produce(rows->source);
        if ((rows->has_ended = TupIsNull(slot))) break;
        handles[count++] = candidate_handle(rows, slot);
        add_to_batch(rows, slot);
        if (MemoryContextMemAllocated(rows->memory, false) >= BYTES_AHEAD) break;
    }
    if (count > 1) require(martlet_rows_lock_ahead(rows->writer, handles, count, rows->deletes));
}

TupleTableSlot *next_candidate(Candidates *rows) {
    // Most statements have one row, which is not worth a copy.
    if (!rows->runs_ahead || !rows->has_begun) {
        rows->has_begun = true;
        return rows->produce(rows->source);
    }
    if (rows->next == list_length(rows->batch)) read_batch(rows);
    return rows->batch ? list_nth(rows->batch, rows->next++) : NULL;
}
