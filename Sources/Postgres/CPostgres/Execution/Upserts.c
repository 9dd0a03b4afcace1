// INSERT ... ON CONFLICT. PostgreSQL takes each row of a foreign table for an inserted one, so this
// file does what ExecOnConflictUpdate does for a local table, and runs the triggers of the update.
#include "writes.h"

#include "commands/trigger.h"
#include "executor/nodeModifyTable.h"

// How often ON CONFLICT starts again because other transactions have changed the conflicting row.
#define UPSERT_ATTEMPTS 1000

static void compute_generated(const Writer *writer, TupleTableSlot *slot) {
    ResultRelInfo *target = writer->node->resultRelInfo;
    TupleConstr *constraints = RelationGetDescr(target->ri_RelationDesc)->constr;
    slot->tts_tableOid = writer->table->oid;
    if (constraints && constraints->has_generated_stored)
        ExecComputeStoredGenerated(target, writer->node->ps.state, slot, CMD_INSERT);
}

// Returns false if a trigger skips the row.
static bool run_before_triggers(Writer *writer, HeapTuple old, TupleTableSlot *new) {
    EState *estate = writer->node->ps.state;
    // A trigger keeps its state in the memory in which it is first called.
    MemoryContext outer = MemoryContextSwitchTo(estate->es_query_cxt);
    bool proceeds = run_before_update_triggers(estate, &writer->node->mt_epqstate,
                                               writer->node->resultRelInfo, NULL, old, new);
    MemoryContextSwitchTo(outer);
    return proceeds;
}

static TupleTableSlot *update_conflict(Writer *writer, TupleTableSlot *excluded, int64 handle) {
    EState *estate = writer->node->ps.state;
    ResultRelInfo *target = writer->node->resultRelInfo;
    OnConflictSetState *action = target->ri_onConflict;
    ExprContext *context = writer->node->ps.ps_ExprContext;
    read_row(writer, handle, action->oc_Existing);
    action->oc_Existing->tts_tableOid = writer->table->oid;
    context->ecxt_scantuple = action->oc_Existing;
    context->ecxt_innertuple = excluded;
    context->ecxt_outertuple = NULL;
    if (!ExecQual(action->oc_WhereClause, context)) {
        require(martlet_row_hold(writer->ref, handle, TAKE_FOR_WRITE));
        return NULL;
    }
    TupleTableSlot *slot = ExecProject(action->oc_ProjInfo);
    ExecMaterializeSlot(slot);
    TriggerDesc *triggers = target->ri_TrigDesc;
    HeapTuple old = triggers ? ExecCopySlotHeapTuple(action->oc_Existing) : NULL;
    if (triggers && triggers->trig_update_before_row) {
        if (!is_still_writable(writer, handle)) return NULL;
        if (!run_before_triggers(writer, old, slot)) {
            require(martlet_row_hold(writer->ref, handle, TAKE_FOR_WRITE));
            return NULL;
        }
    }
    compute_generated(writer, slot);
    check_row(target, slot, estate);
    if (!is_still_writable(writer, handle)) return NULL;
    write_row(writer, slot, handle);
    expect_row(writer->expected, action->oc_Existing, slot);
    if (triggers) {
        ExecARUpdateTriggers(estate, target, NULL, NULL, NULL, old, slot, NIL, NULL, false);
        triggers->trig_insert_after_row = false;
    }
    return slot;
}

TupleTableSlot *upsert(Writer *writer, TupleTableSlot *slot) {
    ResultRelInfo *target = writer->node->resultRelInfo;
#if PG_MAJORVERSION_NUM >= 18
    // The old values of an inserted row are NULL.
    if (target->ri_onConflict && target->ri_projectReturning &&
        target->ri_projectReturning->pi_state.flags & EEO_FLAG_HAS_OLD)
        refuse("RETURNING OLD with ON CONFLICT DO UPDATE", "Select the row FOR UPDATE first.");
#endif
    if (writer->has_insert_trigger) target->ri_TrigDesc->trig_insert_after_row = true;
    for (int attempt = 0; attempt < UPSERT_ATTEMPTS; attempt++) {
        int64_t handle;
        require(martlet_writer_prepare(writer->ref, cells_of(writer->table, slot), NO_HANDLE));
        require(martlet_writer_find_conflict(writer->ref, &handle));
        if (handle == NO_HANDLE) {
            require(martlet_writer_apply(writer->ref));
            expect_row(writer->expected, NULL, slot);
            return slot;
        }
        if (!target->ri_onConflict) return NULL;
        MartletFreshness freshness = lock_row(writer, &handle, TAKE_FOR_WRITE, LockWaitBlock);
        if (freshness == ROW_UNCHANGED) return update_conflict(writer, slot, handle);
        if (freshness != ROW_CHANGED && freshness != ROW_DELETED)
            ereport(ERROR, errcode(ERRCODE_CARDINALITY_VIOLATION),
                    errmsg("ON CONFLICT DO UPDATE command cannot affect row a second time"),
                    errhint("Ensure that no rows proposed for insertion within the same command "
                            "have duplicate constrained values."));
    }
    ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
            errmsg("could not serialize access due to concurrent update"),
            errhint("Repeat the transaction."));
}

// The rows of the plan have the columns of the table, but lack the generated values.
static MartletCell *proposed_cells(const Writer *writer, TupleTableSlot *planned) {
    TupleDesc columns = RelationGetDescr(writer->node->resultRelInfo->ri_RelationDesc);
    TupleTableSlot *row = MakeSingleTupleTableSlot(CreateTupleDescCopy(columns), &TTSOpsVirtual);
    slot_getallattrs(planned);
    memcpy(row->tts_values, planned->tts_values, sizeof(Datum) * columns->natts);
    memcpy(row->tts_isnull, planned->tts_isnull, sizeof(bool) * columns->natts);
    compute_generated(writer, ExecStoreVirtualTuple(row));
    return cells_of(writer->table, row);
}

// The cells of the first rows whose keys can be computed.
typedef struct {
    Writer *writer;
    TupleTableSlot **slots;
    const MartletCell **rows;
    int slot_count, count;
} Forecast;

static void compute_keys(void *argument) {
    Forecast *forecast = argument;
    Writer *writer = forecast->writer;
    MemoryContextSwitchTo(GetPerTupleMemoryContext(writer->node->ps.state));
    for (int i = 0; i < forecast->slot_count; forecast->count = ++i) {
        forecast->rows[i] = proposed_cells(writer, forecast->slots[i]);
        require(martlet_writer_prepare(writer->ref, forecast->rows[i], NO_HANDLE));
    }
}

// A generated column or an index may fail for a row that a trigger will correct or a check reject.
// So an error only ends the forecast, and the row raises it again in its turn if it still applies.
static int foresee_conflicts(void *owner, TupleTableSlot **slots, int count) {
    Writer *writer = owner;
    MemoryContext outer = MemoryContextSwitchTo(GetPerTupleMemoryContext(writer->node->ps.state));
    Forecast forecast = {writer, slots, palloc(sizeof(MartletCell *) * count), count, 0};
    ErrorData *error = count > 0 ? try_step(compute_keys, &forecast) : NULL;
    if (error && error->sqlerrcode == ERRCODE_QUERY_CANCELED) ReThrowError(error);
    int covered;
    require(martlet_writer_foresee_conflicts(writer->ref, forecast.rows, forecast.count, &covered));
    MemoryContextSwitchTo(outer);
    return covered;
}

static TupleTableSlot *next_proposed_row(PlanState *source) {
    return next_candidate(writer_above(source)->candidates, INT_MAX);
}

void begin_upsert(Writer *writer, List *arbiters, bool runs_ahead) {
    ResultRelInfo *target = writer->node->resultRelInfo;
    int *paths = palloc(sizeof(int) * list_length(arbiters));
    ListCell *cell;
    foreach (cell, arbiters) paths[foreach_current_index(cell)] = lfirst_int(cell);
    require(martlet_writer_expect_conflicts(writer->ref, paths, list_length(arbiters),
                                            TRIGGER_FOR_UPDATE(events_of(writer->node))));
    writer->is_upsert = true;
    writer->has_insert_trigger = target->ri_TrigDesc && target->ri_TrigDesc->trig_insert_after_row;
    writer->candidates = open_candidates(writer, foresee_conflicts, runs_ahead);
    ExecSetExecProcNode(outerPlanState(writer->node), next_proposed_row);
}
