// INSERT, UPDATE, DELETE, COPY FROM and row locks.
//
// A row is locked and then read again, so transactions wait for each other as with a local table.
// If it has changed, PostgreSQL's own recheck (EvalPlanQual) evaluates the statement on the new
// row. The ctid of a row is its handle in the statement.
#include "imports.h"
#include "writes.h"

#include "access/htup_details.h"
#include "access/sysattr.h"
#include "access/transam.h"
#include "optimizer/appendinfo.h"
#include "tcop/pquery.h"

static const MartletRowLock clause_locks[] = {[LCS_NONE] = TAKE_NO_LOCK,
                                              [LCS_FORKEYSHARE] = TAKE_FOR_KEY_SHARE,
                                              [LCS_FORSHARE] = TAKE_FOR_SHARE,
                                              [LCS_FORNOKEYUPDATE] = TAKE_FOR_NO_KEY_UPDATE,
                                              [LCS_FORUPDATE] = TAKE_FOR_UPDATE};

// The offset of a ctid must not be 0, so it has room for 15 bits.
void set_handle(TupleTableSlot *slot, int64 handle) {
    ItemPointerSet(&slot->tts_tid, handle >> 15, (handle & 0x7FFF) + 1);
}

int64 handle_of(Datum ctid) {
    ItemPointer pointer = (ItemPointer)DatumGetPointer(ctid);
    return ((int64)ItemPointerGetBlockNumberNoCheck(pointer) << 15) + pointer->ip_posid - 1;
}

static Writer *open_writer(Relation relation, EState *estate, CommandId command) {
    MemoryContext outer = MemoryContextSwitchTo(estate->es_query_cxt);
    Writer *writer = palloc0(sizeof(Writer));
    writer->table = open_table(relation);
    require(martlet_writer_open(statement_of(estate)->id, writer->table->description.id, command,
                                &writer->ref));
    MemoryContextSwitchTo(outer);
    return writer;
}

void read_row(Writer *writer, int64 handle, TupleTableSlot *slot) {
    MartletRow row;
    require(martlet_row_read(writer->ref, handle, &row));
    fill_slot(writer->table, &row, slot);
    ExecMaterializeSlot(slot);
    set_handle(slot, handle);
}

MartletRowLock lock_of_clause(const ExecRowMark *mark) { return clause_locks[mark->strength]; }

MartletRowLock lock_of_rows(const EState *estate, Index entry) {
    const PlannedStmt *whole = estate->es_plannedstmt;
    if (list_member_int(whole->resultRelations, entry))
        return whole->commandType == CMD_DELETE ? TAKE_FOR_REMOVAL : TAKE_FOR_WRITE;
    const ExecRowMark *mark = estate->es_rowmarks ? estate->es_rowmarks[entry - 1] : NULL;
    return mark ? lock_of_clause(mark) : TAKE_NO_LOCK;
}

MartletFreshness lock_row(Writer *writer, int64_t *handle, MartletRowLock lock,
                          LockWaitPolicy policy) {
    MartletFreshness freshness;
    require(martlet_row_refresh(writer->ref, handle, lock, policy == LockWaitBlock, &freshness));
    if (freshness == ROW_BUSY && policy == LockWaitError)
        ereport(ERROR, errcode(ERRCODE_LOCK_NOT_AVAILABLE),
                errmsg("could not obtain lock on row in relation \"%s\"",
                       writer->table->description.name));
    return freshness == ROW_BUSY ? ROW_DELETED : freshness;
}

// Returns false if the statement skips the row.
static bool is_writable(MartletFreshness freshness) {
    if (freshness == ROW_CHANGED_BY_LATER_COMMAND)
        ereport(ERROR, errcode(ERRCODE_TRIGGERED_DATA_CHANGE_VIOLATION),
                errmsg("the row was already modified by an operation triggered by this command"),
                errhint("Use an AFTER trigger to propagate changes to other rows."));
    return freshness == ROW_UNCHANGED || freshness == ROW_CHANGED;
}

bool is_still_writable(Writer *writer, int64_t handle) {
    MartletFreshness freshness;
    require(martlet_row_refresh(writer->ref, &handle, TAKE_NO_LOCK, false, &freshness));
    return is_writable(freshness);
}

void write_row(Writer *writer, TupleTableSlot *slot, int64 handle) {
    const MartletCell *cells = slot ? cells_of(writer->table, slot) : NULL;
    require(martlet_writer_prepare(writer->ref, cells, handle));
    require(martlet_writer_apply(writer->ref));
}

// PostgreSQL leaves the constraints of a foreign table to its server.
void check_row(ResultRelInfo *target, TupleTableSlot *slot, EState *estate) {
    slot->tts_tableOid = RelationGetRelid(target->ri_RelationDesc);
    if (RelationGetDescr(target->ri_RelationDesc)->constr) ExecConstraints(target, slot, estate);
}

static void commit_part(Writer *writer) {
    refuse_after_local_write();
    require(martlet_writer_finish(writer->ref, false));
    run_pending_checks(writer->first_check, true);
    require(martlet_writer_finish(writer->ref, true));
}

// As in a local table, xmax is 0 in an inserted row, and an id in one that an upsert has updated.
static TupleTableSlot *with_xmax(Writer *writer, TupleTableSlot *slot, bool is_update) {
    EState *estate = writer->node->ps.state;
    MemoryContext outer = MemoryContextSwitchTo(estate->es_query_cxt);
    if (!writer->returned)
        writer->returned =
            ExecInitExtraTupleSlot(estate, slot->tts_tupleDescriptor, &TTSOpsHeapTuple);
    HeapTuple row = ExecCopySlotHeapTuple(slot);
    MemoryContextSwitchTo(outer);
    // As in postgres_fdw, xmin, cmin and xmax are all set, because they overlay a datum's header.
    HeapTupleHeaderSetXmin(row->t_data, InvalidTransactionId);
    HeapTupleHeaderSetCmin(row->t_data, FirstCommandId);
    HeapTupleHeaderSetXmax(row->t_data, is_update ? ReadNextTransactionId() : InvalidTransactionId);
    return ExecStoreHeapTuple(row, writer->returned, true);
}

static TupleTableSlot *insert_row(EState *estate, ResultRelInfo *target, TupleTableSlot *slot,
                                  TupleTableSlot *plan_slot UNUSED) {
    Writer *writer = target->ri_FdwState;
    MemoryContext outer = MemoryContextSwitchTo(GetPerTupleMemoryContext(estate));
    const TupleTableSlot *proposed = slot;
    check_row(target, slot, estate);
    if (writer->is_upsert) {
        slot = upsert(writer, slot);
        // The next row must not conflict with a row that turns out to be a duplicate.
        require(martlet_writer_finish(writer->ref, false));
    } else {
        write_row(writer, slot, NO_HANDLE);
        expect_row(writer->expected, NULL, slot);
    }
    if (writer->checks_references) postpone_references(writer->table, slot);
    if (writer->batch_size > 0 && ++writer->copied % writer->batch_size == 0) commit_part(writer);
    MemoryContextSwitchTo(outer);
    return slot && target->ri_projectReturning ? with_xmax(writer, slot, slot != proposed) : slot;
}

static TupleTableSlot *change_row(EState *estate, ResultRelInfo *target, TupleTableSlot *slot,
                                  TupleTableSlot *plan_slot UNUSED) {
    Writer *writer = target->ri_FdwState;
    bool is_update = writer->node->operation == CMD_UPDATE;
    MemoryContext outer = MemoryContextSwitchTo(GetPerTupleMemoryContext(estate));
    if (is_update) check_row(target, slot, estate);
    bool is_written = is_still_writable(writer, writer->claimed);
    if (is_written) {
        if (!is_update && target->ri_projectReturning) read_row(writer, writer->claimed, slot);
        write_row(writer, is_update ? slot : NULL, writer->claimed);
        expect_row(writer->expected, target->ri_oldTupleSlot, slot);
    }
    MemoryContextSwitchTo(outer);
    return is_written ? slot : NULL;
}

int events_of(const ModifyTableState *node) {
    if (node->operation == CMD_UPDATE) return TRIGGER_TYPE_UPDATE;
    if (node->operation == CMD_DELETE) return TRIGGER_TYPE_DELETE;
    bool updates = ((ModifyTable *)node->ps.plan)->onConflictAction == ONCONFLICT_UPDATE;
    return TRIGGER_TYPE_INSERT | (updates ? TRIGGER_TYPE_UPDATE : 0);
}

Writer *writer_above(PlanState *source) {
    ListCell *cell;
    foreach (cell, source->state->es_opened_result_relations) {
        ResultRelInfo *target = lfirst(cell);
        Writer *writer = target->ri_FdwState;
        if (writer && target->ri_FdwRoutine->ExecForeignUpdate == change_row &&
            outerPlanState(writer->node) == source)
            return writer;
    }
    elog(ERROR, "the plan has no writer");
}

// Evaluates the statement again on the newest version of the claimed row.
static TupleTableSlot *recheck_claimed(Writer *writer, TupleTableSlot *candidate) {
    EPQState *recheck = &writer->node->mt_epqstate;
    Relation relation = writer->node->resultRelInfo->ri_RelationDesc;
    Index index = writer->node->resultRelInfo->ri_RangeTableIndex;
    TupleTableSlot *newest = EvalPlanQualSlot(recheck, relation, index);
    MemoryContext outer = MemoryContextSwitchTo(GetPerTupleMemoryContext(writer->node->ps.state));
    read_row(writer, writer->claimed, newest);
    MemoryContextSwitchTo(outer);
    EvalPlanQualSetSlot(recheck, candidate);
    return EvalPlanQual(recheck, relation, index, newest);
}

int64 handle_in(TupleTableSlot *slot, AttrNumber column) {
    bool is_null;
    Datum ctid = ExecGetJunkAttribute(slot, column, &is_null);
    if (is_null) elog(ERROR, "the row has no handle");
    return handle_of(ctid);
}

static int lock_candidates(void *owner, TupleTableSlot **slots, int count) {
    const Writer *writer = owner;
    if (count < 2) return count;
    int64_t *handles = palloc(sizeof(int64_t) * count);
    for (int i = 0; i < count; i++) handles[i] = handle_in(slots[i], writer->handle_column);
    require(martlet_rows_lock_ahead(writer->ref, handles, count,
                                    writer->node->operation == CMD_DELETE));
    pfree(handles);
    return count;
}

// Replaces the plan below an UPDATE or DELETE, and returns only rows that are locked and current.
// PostgreSQL has no callback between that plan and the BEFORE triggers.
static TupleTableSlot *claim_next_row(PlanState *source) {
    Writer *writer = writer_above(source);
    MartletRowLock lock = writer->node->operation == CMD_DELETE ? TAKE_FOR_REMOVAL : TAKE_FOR_WRITE;
    for (;;) {
        TupleTableSlot *slot = next_candidate(writer->candidates, INT_MAX);
        if (TupIsNull(slot)) return slot;
        writer->claimed = handle_in(slot, writer->handle_column);
        MartletFreshness freshness = lock_row(writer, &writer->claimed, lock, LockWaitBlock);
        if (freshness == ROW_CHANGED) slot = recheck_claimed(writer, slot);
        if (is_writable(freshness) && !TupIsNull(slot)) return slot;
    }
}

static void add_handle_column(PlannerInfo *root, Index index, RangeTblEntry *entry UNUSED,
                              Relation relation UNUSED) {
    Var *ctid = makeVar(index, SelfItemPointerAttributeNumber, TIDOID, -1, InvalidOid, 0);
    add_row_identity_var(root, ctid, index, "ctid");
}

// The first number says whether the statement waits for table locks before it runs, and the second
// whether its plan may run ahead. The arbiters of ON CONFLICT follow, which Queries.c has left in
// the query.
static List *plan_modify(PlannerInfo *root, ModifyTable *plan UNUSED, Index index UNUSED,
                         int subplan UNUSED) {
    List *numbers = list_make2_int(may_notice_late_wait(root), may_run_ahead(root));
    const OnConflictExpr *clause = root->parse->onConflict;
    ListCell *cell;
    foreach (cell, clause ? (List *)clause->arbiterWhere : NIL)
        numbers = lappend_int(numbers, DatumGetInt32(lfirst_node(Const, cell)->constvalue));
    return numbers;
}

static void begin_modify(ModifyTableState *node, ResultRelInfo *target, List *numbers,
                         int subplan UNUSED, int flags) {
    if (flags & EXEC_FLAG_EXPLAIN_ONLY) return;
    refuse_after_local_write();
    EState *estate = node->ps.state;
    Writer *writer = open_writer(target->ri_RelationDesc, estate, estate->es_output_cid);
    target->ri_FdwState = writer;
    require_triggers(target->ri_RelationDesc, writer->table);
    begin_writing(writer->table, linitial_int(numbers) || has_early_trigger(node));
    writer->node = node;
    if (node->operation != CMD_DELETE) {
        martlet_note_storing_statement();
        writer->expected = expect_checks(target, writer->table, events_of(node));
    }
    if (node->operation != CMD_INSERT) {
        PlanState *source = outerPlanState(node);
        writer->handle_column = ExecFindJunkAttributeInTlist(source->plan->targetlist, "ctid");
        writer->candidates = open_candidates(writer, lock_candidates, lsecond_int(numbers));
        ExecSetExecProcNode(source, claim_next_row);
    } else if (list_length(numbers) > 2) {
        begin_upsert(writer, list_copy_tail(numbers, 2), lsecond_int(numbers));
    }
}

// Whether the commit follows at once, so that nothing can tell which of both finds a duplicate.
static bool is_lone_copy(const TriggerDesc *triggers) {
    if (triggers && (triggers->trig_insert_before_row || triggers->trig_insert_after_row ||
                     triggers->trig_insert_after_statement))
        return false;
    return ActivePortal && ActivePortal->commandTag == CMDTAG_COPY && batch_rows == 0 &&
           !IsTransactionBlock() && !IsSubTransaction() && !IsolationUsesXactSnapshot();
}

static void begin_copy(ModifyTableState *node, ResultRelInfo *target) {
    refuse_after_local_write();
    if (batch_rows > 0 && IsolationUsesXactSnapshot())
        refuse("martlet.batch_rows above READ COMMITTED", "Use READ COMMITTED for the COPY.");
    Writer *writer = open_writer(target->ri_RelationDesc, node->ps.state,
        GetCurrentCommandId(true));
    target->ri_FdwState = writer;
    require_triggers(target->ri_RelationDesc, writer->table);
    begin_writing(writer->table, true);
    martlet_note_storing_statement();
    writer->batch_size = batch_rows;
    if (batch_rows > 0) require(martlet_writer_expect_parts(writer->ref, true));
    if (is_lone_copy(target->ri_TrigDesc)) require(martlet_writer_postpone_checks(writer->ref));
    // Only an AFTER trigger could notice that the checks of all rows run together.
    bool is_observed =
        has_user_trigger(target->ri_RelationDesc, TRIGGER_TYPE_AFTER, TRIGGER_TYPE_INSERT) ||
        (target->ri_TrigDesc && target->ri_TrigDesc->trig_insert_after_statement);
    if (batch_rows > 0 || !is_observed)
        writer->checks_references = replace_child_trigger(target->ri_TrigDesc);
    else
        writer->expected = expect_checks(target, writer->table, TRIGGER_TYPE_INSERT);
    writer->first_check = count_pending_checks();
}

static void end_modify(EState *estate, ResultRelInfo *target) {
    Writer *writer = target->ri_FdwState;
    if (!writer) return;
    // The last part is committed too, so that a further COPY does not depend on it.
    if (writer->copied > writer->batch_size) commit_part(writer);
    if (writer->copied < writer->batch_size)
        require(martlet_writer_expect_parts(writer->ref, false));
    require(martlet_writer_finish(writer->ref, false));
    if (writer->checks_references) run_pending_checks(writer->first_check, false);
    end_writing(estate);
    martlet_close(writer->ref);
}

static RowMarkType row_mark_type(RangeTblEntry *entry UNUSED, LockClauseStrength strength) {
    return strength == LCS_NONE      ? ROW_MARK_COPY
           : strength <= LCS_FORSHARE ? ROW_MARK_SHARE
                                      : ROW_MARK_EXCLUSIVE;
}

Writer *writer_of_mark(EState *estate, ExecRowMark *mark) {
    if (!mark->ermExtra)
        mark->ermExtra = open_writer(mark->relation, estate, estate->es_output_cid);
    return mark->ermExtra;
}

static void lock_selected_row(EState *estate, ExecRowMark *mark, Datum ctid, TupleTableSlot *slot,
                              bool *is_changed) {
    Writer *writer = writer_of_mark(estate, mark);
    MartletRowLock lock = lock_of_clause(mark);
    int64_t handle = handle_of(ctid);
    MartletFreshness freshness = lock_row(writer, &handle, lock, mark->waitPolicy);
    ExecClearTuple(slot);
    *is_changed = freshness == ROW_CHANGED;
    if (freshness != ROW_UNCHANGED && freshness != ROW_CHANGED) return;
    require(martlet_row_hold(writer->ref, handle, lock));
    MemoryContext outer = MemoryContextSwitchTo(GetPerTupleMemoryContext(estate));
    read_row(writer, handle, slot);
    MemoryContextSwitchTo(outer);
}

void add_write_callbacks(FdwRoutine *routine) {
    routine->AddForeignUpdateTargets = add_handle_column;
    routine->PlanForeignModify = plan_modify;
    routine->BeginForeignModify = begin_modify;
    routine->ExecForeignInsert = insert_row;
    routine->ExecForeignUpdate = change_row;
    routine->ExecForeignDelete = change_row;
    routine->EndForeignModify = end_modify;
    routine->BeginForeignInsert = begin_copy;
    routine->EndForeignInsert = end_modify;
    routine->GetForeignRowMarkType = row_mark_type;
    routine->RefetchForeignRow = lock_selected_row;
}
