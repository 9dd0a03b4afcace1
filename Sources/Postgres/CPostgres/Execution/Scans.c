// Executes and explains the scans that Planner.c has chosen, and samples rows for ANALYZE.
#include "plans.h"
#include "writes.h"

#include "access/parallel.h"
#include "access/sysattr.h"
#include "catalog/pg_trigger.h"
#include "common/pg_prng.h"
#include "optimizer/clauses.h"

// The entries that a scan reads ahead for one outer row: twice the estimate, within these limits.
#define ENTRIES_AHEAD_MIN 32
#define ENTRIES_AHEAD_MAX 256

typedef struct {
    Table *table;
    Statement *statement;
    MartletScanOptions options;
    List *tests, *values;
    // The scan applies the plan's conditions itself, so that only rows that pass get a handle.
    ExprState *conditions, *recheck;
    bool needs_handles, is_open;
    MartletRef scan;
    // The scan that gathers the selections of the coming outer rows, if its number is not 0.
    MartletRef next_leader;
    // The lookahead that reads the rows of this scan ahead for its subqueries, if any.
    Lookahead *lookahead;
    // The groups that the nodes have aggregated, their memory, and the next one.
    List *groups;
    MemoryContext group_memory;
    int next_group;
    bool aggregates_locally;
} TableScan;

static bool is_in_foreign_key(const Table *table, const char *column) {
    ListCell *cell;
    foreach (cell, foreign_keys_of(&table->description)) {
        const MartletForeignKey *key = lfirst(cell);
        for (int i = 0; i < key->columns.count; i++)
            if ((is_child(table, key) && strcmp(key->columns.texts[i], column) == 0) ||
                (is_parent(table, key) && strcmp(key->parent_columns.texts[i], column) == 0))
                return true;
    }
    return false;
}

// PostgreSQL asks for the whole old row of an UPDATE. Returns the numbers of the columns in it that
// are only overwritten. They stay unread, so an UPDATE can replace a value that does not fit.
static List *overwritten_columns(const Table *table, EState *estate, Index entry) {
    ResultRelInfo *target =
        entry > 0 && estate->es_result_relations ? estate->es_result_relations[entry - 1] : NULL;
    // Since PostgreSQL 18, RETURNING may show the old row.
    if (!target || (PG_MAJORVERSION_NUM >= 18 && estate->es_plannedstmt->hasReturning)) return NIL;
    const int offset = -FirstLowInvalidHeapAttributeNumber;
    const Bitmapset *updated = ExecGetUpdatedCols(target, estate);
    if (!updated || bms_is_member(offset, selected_columns(estate, exec_rt_fetch(entry, estate))) ||
        has_user_trigger(target->ri_RelationDesc, TRIGGER_TYPE_BEFORE, TRIGGER_TYPE_UPDATE) ||
        has_user_trigger(target->ri_RelationDesc, TRIGGER_TYPE_AFTER, TRIGGER_TYPE_UPDATE))
        return NIL;
    List *numbers = NIL;
    for (int i = 0; i < table->description.column_count; i++)
        if (bms_is_member(table->columns[i].number + offset, updated) &&
            !is_in_foreign_key(table, table->description.columns[i].name))
            numbers = lappend_int(numbers, table->columns[i].number);
    return numbers;
}

static void choose_columns(TableScan *state, List *needed, List *overwritten) {
    int *positions = palloc(sizeof(int) * state->table->description.column_count);
    for (int i = 0; i < state->table->description.column_count; i++) {
        AttrNumber number = state->table->columns[i].number;
        if (list_member_int(needed, number) ||
            (list_member_int(needed, 0) && !list_member_int(overwritten, number)))
            positions[state->options.column_count++] = i;
    }
    state->options.columns = positions;
    state->needs_handles = list_member_int(needed, SelfItemPointerAttributeNumber);
}

// Functions of users are among the plan's invalItems. A query that one of them runs shares the
// statement with the query that has called it.
static bool is_only_read(const ForeignScan *scan, const PlannedStmt *whole,
                         const Statement *statement) {
    // A copy needs a version, in case its transaction then drops the source.
    if (whole->commandType == CMD_INSERT) return false;
    const Plan *top = whole->planTree;
    while (IsA(top, Limit) || IsA(top, LockRows) || IsA(top, ModifyTable)) top = outerPlan(top);
    return top == &scan->scan.plan && whole->subplans == NIL && whole->invalItems == NIL &&
           statement->users == 1;
}

static void begin_scan(ForeignScanState *node, int flags) {
    ForeignScan *plan = (ForeignScan *)node->ss.ps.plan;
    EState *estate = node->ss.ps.state;
    // A worker has neither the version nor the writes of its transaction.
    if (IsParallelWorker())
        refuse("reading a table in a parallel worker", "Mark the function PARALLEL RESTRICTED.");
    TableScan *state = node->fdw_state = palloc0(sizeof(TableScan));
    Relation relation = table_open(planned(plan, PLAN_RELATION), NoLock);
    state->table = open_table(relation);
    table_close(relation, NoLock);
    if (flags & EXEC_FLAG_EXPLAIN_ONLY) return;
    state->statement = statement_of(estate);
    state->options = (MartletScanOptions){
        .path = planned(plan, PLAN_PATH),
        .command = estate->es_snapshot->curcid,
        .is_reverse = planned(plan, PLAN_IS_REVERSE),
        .order = {planned(plan, PLAN_ORDER_COUNT), planned(plan, PLAN_DESCENDING),
                  planned(plan, PLAN_NULLS_FIRST), planned(plan, PLAN_TEXT)},
        .limit = planned(plan, PLAN_LIMIT)};
    if (planned(plan, PLAN_READS_AHEAD)) request_lookahead(estate);
    state->tests = key_tests_of(plan);
    state->values = ExecInitExprList(plan->fdw_exprs, &node->ss.ps);
    bool has_rows = planned(plan, PLAN_KIND) == SCAN_OF_ROWS;
    choose_columns(state, has_rows ? planned_outputs(plan) : NIL,
                   overwritten_columns(state->table, estate, plan->scan.scanrelid));
    if (has_rows) {
        state->conditions = node->ss.ps.qual;
        node->ss.ps.qual = NULL;
    } else {
        state->group_memory =
            AllocSetContextCreate(estate->es_query_cxt, "Martlet groups", ALLOCSET_DEFAULT_SIZES);
    }
    // A changed row is offered only to the first scan of a union, which judges it for all.
    state->recheck = state->conditions;
    if (planned(plan, PLAN_IS_PART) && estate->es_epq_active)
        state->recheck =
            ExecInitQual(list_delete_last(list_copy(plan->scan.plan.qual)), &node->ss.ps);
    state->options.is_only_read = is_only_read(plan, estate->es_plannedstmt, state->statement);
    if (has_rows && planned(plan, PLAN_IS_EXACT) && !IsolationUsesXactSnapshot())
        state->options.lock = lock_of_rows(estate, plan->scan.scanrelid);
    // A cursor shows the state at its declaration, and not at its first FETCH.
    if (is_declaring_cursor)
        require(martlet_fix_statement(state->statement->id, state->table->description.id));
}

static void select_rows(ForeignScanState *node, MartletRef scan) {
    TableScan *state = node->fdw_state;
    MartletSelection selection =
        evaluate_selection(state->tests, planned((ForeignScan *)node->ss.ps.plan, PLAN_UNORDERED),
                           state->values, node->ss.ps.ps_ExprContext);
    require(martlet_scan_select(scan, &selection));
}

bool is_martlet_scan(const PlanState *node) {
    return IsA(node, ForeignScanState) &&
           ((ForeignScanState *)node)->fdwroutine->BeginForeignScan == begin_scan;
}

void select_ahead(ForeignScanState *node, bool needs_one_row) {
    TableScan *state = node->fdw_state;
    if (!state->next_leader.number) {
        MartletScanOptions options = state->options;
        double expected = needs_one_row ? 0 : 2 * node->ss.ps.plan->plan_rows;
        options.limit = Min(options.limit ? options.limit : Max(expected, ENTRIES_AHEAD_MIN),
                            ENTRIES_AHEAD_MAX);
        options.leader = 0;
        require(martlet_scan_open(state->statement->id, state->table->description.id, &options,
                                  &state->next_leader));
    }
    select_rows(node, state->next_leader);
}

void read_ahead(ForeignScanState *node) {
    TableScan *state = node->fdw_state;
    if (state->options.leader)
        martlet_close((MartletRef){state->statement->id, state->options.leader});
    require(martlet_scan_read_ahead(state->next_leader));
    state->options.leader = state->next_leader.number;
    state->next_leader.number = 0;
}

static void open_scan(ForeignScanState *node, TableScan *state) {
    ForeignScan *plan = (ForeignScan *)node->ss.ps.plan;
    require(martlet_scan_open(state->statement->id, state->table->description.id, &state->options,
                              &state->scan));
    state->is_open = true;
    select_rows(node, state->scan);
    send_equalities(node, state->scan, state->values);
    if (planned_filters(plan) == NIL) return;
    send_filters(node, state->scan, state->values,
                 planned(plan, PLAN_KIND) == SCAN_OF_ROWS &&
                     needs_whole_rows(state->table, planned_outputs(plan)));
}

static TupleTableSlot *count_rows(ForeignScanState *node, TableScan *state) {
    TupleTableSlot *slot = ExecClearTuple(node->ss.ss_ScanTupleSlot);
    if (state->is_open) return slot;
    open_scan(node, state);
    int64_t count;
    require(martlet_scan_count(state->scan, &count));
    for (int i = 0; i < slot->tts_tupleDescriptor->natts; i++) {
        slot->tts_values[i] = Int64GetDatum(count);
        slot->tts_isnull[i] = false;
    }
    return ExecStoreVirtualTuple(slot);
}

static TupleTableSlot *next_group(ForeignScanState *node, TableScan *state) {
    TupleTableSlot *slot = ExecClearTuple(node->ss.ss_ScanTupleSlot);
    if (!state->is_open) {
        MemoryContextReset(state->group_memory);
        state->groups = NIL;
        state->next_group = 0;
        open_scan(node, state);
        state->aggregates_locally =
            !fetch_groups(node, state->table, state->scan, state->group_memory, &state->groups);
    }
    if (state->next_group < list_length(state->groups))
        return ExecStoreHeapTuple(list_nth(state->groups, state->next_group++), slot, false);
    if (!state->aggregates_locally) return slot;
    MemoryContext row_context = MemoryContextSwitchTo(node->ss.ps.state->es_query_cxt);
    TupleTableSlot *group = ExecProcNode(outerPlanState(node));
    MemoryContextSwitchTo(row_context);
    return TupIsNull(group) ? slot : ExecCopySlot(slot, group);
}

static TupleTableSlot *next_match(PlanState *scan) {
    ForeignScanState *node = (ForeignScanState *)scan;
    TableScan *state = node->fdw_state;
    TupleTableSlot *slot = node->ss.ss_ScanTupleSlot;
    ExprContext *context = node->ss.ps.ps_ExprContext;
    if (!state->is_open) open_scan(node, state);
    for (MartletRow row;; ResetExprContext(context)) {
        CHECK_FOR_INTERRUPTS();
        require(martlet_scan_next(state->scan, &row));
        if (!row.cells) return ExecClearTuple(slot);
        fill_slot(state->table, &row, slot);
        context->ecxt_scantuple = slot;
        if (ExecQual(state->conditions, context)) break;
        InstrCountFiltered1(node, 1);
    }
    if (state->needs_handles) {
        int64_t handle;
        require(martlet_scan_keep(state->scan, &handle));
        set_handle(slot, handle);
    }
    return slot;
}

// PostgreSQL calls this in the memory context of one row.
static TupleTableSlot *next_row(ForeignScanState *node) {
    TableScan *state = node->fdw_state;
    ScanKind kind = planned((ForeignScan *)node->ss.ps.plan, PLAN_KIND);
    if (kind == SCAN_FOR_COUNT) return count_rows(node, state);
    if (kind == SCAN_FOR_AGGREGATES) return next_group(node, state);
    return state->lookahead ? next_ahead(state->lookahead) : next_match(&node->ss.ps);
}

// The conditions from the first subquery on have to wait for the lookahead. So PostgreSQL checks
// all conditions after it, and the scan itself applies only the earlier ones.
ExecProcNodeMtd divert_rows(ForeignScanState *node, Lookahead *lookahead) {
    TableScan *state = node->fdw_state;
    List *early = NIL;
    ListCell *cell;
    foreach (cell, node->ss.ps.plan->qual) {
        if (contain_subplans(lfirst(cell))) break;
        early = lappend(early, lfirst(cell));
    }
    node->ss.ps.qual = state->conditions;
    state->conditions = ExecInitQual(early, &node->ss.ps);
    state->lookahead = lookahead;
    return next_match;
}

static bool recheck_row(ForeignScanState *node, TupleTableSlot *slot UNUSED) {
    return ExecQual(((TableScan *)node->fdw_state)->recheck, node->ss.ps.ps_ExprContext);
}

static void close_scan(ForeignScanState *node) {
    TableScan *state = node->fdw_state;
    if (state->is_open) martlet_close(state->scan);
    state->is_open = false;
}

static void explain_scan(ForeignScanState *node, ExplainState *es) {
    ForeignScan *plan = (ForeignScan *)node->ss.ps.plan;
    const MartletDescription *table = &((TableScan *)node->fdw_state)->table->description;
    int number = planned(plan, PLAN_PATH);
    const MartletPath *path = &table->paths[number];
    int width = Max(path->column_count, path->clauses.encodings.count);
    bool is_lookup =
        planned(plan, PLAN_EQUAL_COUNT) == width && has_unique_values(path, key_tests_of(plan));
    bool is_bounded = planned_key_tests(plan) != NIL;
    const char *extent = is_lookup ? "lookup" : is_bounded ? "range" : "scan";
    const char *method = number > 0   ? psprintf("index %s using %s", extent, path->name)
                         : is_bounded ? psprintf("key %s", extent)
                                      : "full scan";
    ScanKind kind = planned(plan, PLAN_KIND);
    if (kind != SCAN_OF_ROWS)
        method = psprintf("%s of %s by %s", kind == SCAN_FOR_COUNT ? "count" : "aggregates",
                          table->name, method);
    ExplainPropertyText("Martlet",
                        planned(plan, PLAN_IS_REVERSE) ? psprintf("%s, backward", method) : method,
                        es);
    explain_selection(plan, ((TableScan *)node->fdw_state)->table, es);
    explain_filters(plan, ((TableScan *)node->fdw_state)->table, es);
    if (kind == SCAN_FOR_AGGREGATES) ExplainPropertyText("Martlet Fallback", "the plan below", es);
    if (planned(plan, PLAN_LIMIT))
        ExplainPropertyInteger("Martlet Limit", NULL, planned(plan, PLAN_LIMIT), es);
}

// The scan sees all writes of the transaction so far.
MartletRef scan_all_rows(const Table *table, EState *estate, const int *columns, int count) {
    MartletScanOptions options = {.command = UINT32_MAX, .columns = columns, .column_count = count};
    MartletRef scan;
    require(martlet_scan_open(statement_of(estate)->id, table->description.id, &options, &scan));
    require(martlet_scan_select(scan, &(MartletSelection){0}));
    return scan;
}

// Reservoir sampling (Vitter's algorithm R) over all rows.
static int sample_rows(Relation relation, int level UNUSED, HeapTuple *sample, int capacity,
                       double *total, double *dead) {
    Table *table = open_table(relation);
    EState *estate = CreateExecutorState();
    TupleTableSlot *slot = MakeSingleTupleTableSlot(RelationGetDescr(relation), &TTSOpsVirtual);
    MartletRef scan =
        scan_all_rows(table, estate, all_columns(table), table->description.column_count);
    uint64 seen = 0;
    for (MartletRow row;; seen++) {
        CHECK_FOR_INTERRUPTS();
        ResetPerTupleExprContext(estate);
        MemoryContext outer = MemoryContextSwitchTo(GetPerTupleMemoryContext(estate));
        require(martlet_scan_next(scan, &row));
        bool is_full = seen >= (uint64)capacity;
        uint64 place = is_full ? pg_prng_uint64_range(&pg_global_prng_state, 0, seen) : seen;
        if (row.cells && place < (uint64)capacity) fill_slot(table, &row, slot);
        MemoryContextSwitchTo(outer);
        if (!row.cells) break;
        if (place >= (uint64)capacity) continue;
        if (is_full) heap_freetuple(sample[place]);
        sample[place] = ExecCopySlotHeapTuple(slot);
    }
    ExecDropSingleTupleTableSlot(slot);
    FreeExecutorState(estate);
    *total = seen;
    *dead = 0;
    return Min(seen, (uint64)capacity);
}

static bool analyze_table(Relation relation UNUSED, AcquireSampleRowsFunc *sampler,
                          BlockNumber *pages) {
    *sampler = sample_rows;
    *pages = 1;
    return true;
}

void add_scan_callbacks(FdwRoutine *routine) {
    routine->BeginForeignScan = begin_scan;
    routine->IterateForeignScan = next_row;
    routine->RecheckForeignScan = recheck_row;
    routine->ReScanForeignScan = close_scan;
    routine->EndForeignScan = close_scan;
    routine->ExplainForeignScan = explain_scan;
    routine->AnalyzeForeignTable = analyze_table;
}
