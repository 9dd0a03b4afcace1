// The rows that an UPDATE, a DELETE or an upsert is about to write, or a FOR clause to lock.
//
// If the statement cannot observe it, the plan runs ahead of the writes, so that one request locks
// many rows. The writer still locks each row, and then usually has that lock already.
#include "writes.h"

#include "optimizer/optimizer.h"

// Rows that are locked at once. More would save little, and delay other requests of the node.
#define ROWS_AHEAD 500
// Bytes of memory at which such a batch ends.
#define BYTES_AHEAD (1 << 20)

struct Candidates {
    LockAhead *lock_ahead;
    void *owner;
    // The statement that writes the rows, if any.
    const ModifyTableState *node;
    PlanState *source;
    ExecProcNodeMtd produce;
    bool runs_ahead, has_begun, has_ended;
    // The slots of the batch, and their memory.
    TupleTableSlot **batch;
    MemoryContext memory;
    // The size of the batch, its next slot, and the first one that has not been locked ahead.
    int count, next, unlocked;
    // How many rows the next request tries to lock.
    int window;
};

// A volatile function may read the rows that were written so far, or take a lock between two rows.
// The new keys of an insertion may be drawn early, unless its other clauses draw numbers too.
bool may_run_ahead(PlannerInfo *root) {
    const Query *query = root->parse;
    bool inserts = query->commandType == CMD_INSERT;
    if (contain_volatile_functions((Node *)query->onConflict) ||
        contain_volatile_functions((Node *)query->returningList))
        return false;
    ListCell *cell;
    foreach (cell, lcons(root, list_copy(root->glob->subroots))) {
        Node *part = (Node *)lfirst_node(PlannerInfo, cell)->parse;
        bool is_own = inserts && part == (Node *)query;
        if (is_own ? has_dependent_call(part, NULL) : contain_volatile_functions(part))
            return false;
    }
    return true;
}

bool has_locking_clause(const PlannedStmt *whole) {
    ListCell *cell;
    foreach (cell, whole->rowMarks)
        if (lfirst_node(PlanRowMark, cell)->strength != LCS_NONE) return true;
    return false;
}

Candidates *open_selected_candidates(PlanState *source, LockAhead *lock_ahead, void *owner) {
    Candidates *rows = palloc(sizeof(Candidates));
    *rows = (Candidates){.lock_ahead = lock_ahead,
                         .owner = owner,
                         .source = source,
                         .produce = source->ExecProcNodeReal,
                         .runs_ahead = true,
                         .window = ROWS_AHEAD};
    return rows;
}

// Another part of the statement may lock a row between two of these.
Candidates *open_candidates(Writer *writer, LockAhead *lock_ahead, bool runs_ahead) {
    const PlannedStmt *whole = writer->node->ps.state->es_plannedstmt;
    Candidates *rows = open_selected_candidates(outerPlanState(writer->node), lock_ahead, writer);
    rows->node = writer->node;
    rows->runs_ahead = runs_ahead && !has_locking_clause(whole) && !whole->hasModifyingCTE;
    return rows;
}

// The expressions above the plan were compiled for its kind of slot. The copy ends with its memory,
// so it must pin neither the page of a local row nor the descriptor, which the plan keeps anyway.
static TupleTableSlot *copy_of(TupleTableSlot *slot) {
    TupleTableSlot *copy = MakeSingleTupleTableSlot(slot->tts_tupleDescriptor, slot->tts_ops);
    ReleaseTupleDesc(slot->tts_tupleDescriptor);
    ExecMaterializeSlot(ExecCopySlot(copy, slot));
    return copy;
}

static void read_batch(Candidates *rows, int size) {
    if (rows->memory) MemoryContextReset(rows->memory);
    rows->count = rows->next = 0;
    while (rows->runs_ahead && !rows->has_ended && rows->count < size) {
        TupleTableSlot *slot = rows->produce(rows->source);
        if ((rows->has_ended = TupIsNull(slot))) break;
        if (!rows->memory) {
            rows->memory = AllocSetContextCreate(rows->source->state->es_query_cxt,
                                                 "Martlet candidates", ALLOCSET_DEFAULT_SIZES);
            rows->runs_ahead = !rows->node || has_only_plain_triggers(rows->node);
        }
        MemoryContext outer = MemoryContextSwitchTo(rows->memory);
        if (rows->count == 0) rows->batch = palloc(sizeof(TupleTableSlot *) * size);
        rows->batch[rows->count++] = copy_of(slot);
        MemoryContextSwitchTo(outer);
        if (MemoryContextMemAllocated(rows->memory, false) >= BYTES_AHEAD) break;
    }
}

// The first row that could not be locked ahead is left to the writer. The next request then asks
// for fewer rows, so that many busy rows cost no more than a few requests each.
static void lock_next_rows(Candidates *rows) {
    int count = Min(rows->window, rows->count - rows->next);
    int locked = rows->lock_ahead(rows->owner, count ? rows->batch + rows->next : NULL, count);
    rows->unlocked = rows->next + Min(locked + 1, count);
    rows->window = Min(2 * (locked < count ? locked + 1 : rows->window), ROWS_AHEAD);
}

TupleTableSlot *next_candidate(Candidates *rows, int wanted) {
    // Most statements have one row, which is worth neither a copy nor a look at the triggers.
    if (!rows->runs_ahead || !rows->has_begun) {
        rows->has_begun = true;
        return rows->produce(rows->source);
    }
    if (rows->next == rows->unlocked) {
        if (rows->next == rows->count) read_batch(rows, Min(wanted, ROWS_AHEAD));
        if (rows->runs_ahead) lock_next_rows(rows);
    }
    if (rows->next < rows->count) return rows->batch[rows->next++];
    // A subquery starts again for its next outer row.
    rows->has_begun = rows->has_ended = false;
    return NULL;
}
