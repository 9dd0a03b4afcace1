// Executes and explains the scans that Planner.c has chosen, and samples rows for ANALYZE.
#include "plans.h"
#include "references.h"

#include "access/parallel.h"
#include "access/sysattr.h"
#include "catalog/pg_trigger.h"
#include "common/pg_prng.h"
#include "utils/array.h"

typedef struct {
    Table *table;
    Statement *statement;
    MartletScanOptions options;
    List *values;
    // The scan applies the plan's conditions itself, so that only rows that pass get a handle.
    ExprState *conditions, *recheck;
    bool needs_handles, is_open;
    MartletRef scan;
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
    state->options = (MartletScanOptions){.path = planned(plan, PLAN_PATH),
                                          .command = estate->es_snapshot->curcid,
                                          .is_reverse = planned(plan, PLAN_IS_REVERSE),
                                          .sorts_text = planned(plan, PLAN_SORTS_TEXT),
                                          .limit = planned(plan, PLAN_LIMIT)};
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
    state->options.is_written =
        planned(plan, PLAN_IS_EXACT) && !IsolationUsesXactSnapshot() &&
        list_member_int(estate->es_plannedstmt->resultRelations, plan->scan.scanrelid);
    state->options.is_deleted = estate->es_plannedstmt->commandType == CMD_DELETE;
    // A cursor shows the state at its declaration, and not at its first FETCH.
    if (is_declaring_cursor)
        require(martlet_fix_statement(state->statement->id, state->table->description.id));
}

static void select_each(TableScan *state, Datum list, MartletCell *cells, int position, int count,
                        MartletBound lower, MartletBound upper) {
    ArrayType *array = DatumGetArrayTypeP(list);
    ArrayIterator elements = array_create_iterator(array, 0, NULL);
    Datum value;
    bool is_null;
    while (array_iterate(elements, &value, &is_null)) {
        CHECK_FOR_INTERRUPTS();
        cells[position] = condition_cell(ARR_ELEMTYPE(array), value, is_null);
        require(martlet_scan_select(state->scan, cells, count, lower, upper));
    }
}

static void open_scan(ForeignScanState *node, TableScan *state) {
    ForeignScan *plan = (ForeignScan *)node->ss.ps.plan;
    int count = planned(plan, PLAN_EQUAL_COUNT), list_position = planned(plan, PLAN_LIST_POSITION);
    MartletCell *cells = palloc0(sizeof(MartletCell) * (count + 2));
    Datum list = 0;
    ListCell *cell;
    foreach (cell, state->values) {
        if (foreach_current_index(cell) == path_value_count(plan)) break;
        ExprState *expression = lfirst(cell);
        bool is_null;
        Datum value = ExecEvalExpr(expression, node->ss.ps.ps_ExprContext, &is_null);
        if (foreach_current_index(cell) == list_position)
            list = is_null ? 0 : value;
        else
            cells[foreach_current_index(cell)] =
                condition_cell(exprType((Node *)expression->expr), value, is_null);
    }
    int from = planned(plan, PLAN_LOWER_STRATEGY), to = planned(plan, PLAN_UPPER_STRATEGY);
    MartletBound lower = {cells[count], from != 0, from == BTGreaterEqualStrategyNumber};
    MartletBound upper = {cells[count + (from != 0)], to != 0, to == BTLessEqualStrategyNumber};
    require(martlet_scan_open(state->statement->id, state->table->description.id, &state->options,
                              &state->scan));
    state->is_open = true;
    if (list_position < 0)
        require(martlet_scan_select(state->scan, cells, count, lower, upper));
    else if (list)
        select_each(state, list, cells, list_position, count, lower, upper);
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

// PostgreSQL calls this in the memory context of one row.
static TupleTableSlot *next_row(ForeignScanState *node) {
    TableScan *state = node->fdw_state;
    ScanKind kind = planned((ForeignScan *)node->ss.ps.plan, PLAN_KIND);
    if (kind == SCAN_FOR_COUNT) return count_rows(node, state);
    if (kind == SCAN_FOR_AGGREGATES) return next_group(node, state);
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

static bool recheck_row(ForeignScanState *node, TupleTableSlot *slot UNUSED) {
    return ExecQual(((TableScan *)node->fdw_state)->recheck, node->ss.ps.ps_ExprContext);
}

static void close_scan(ForeignScanState *node) {
    TableScan *state = node->fdw_state;
    if (state->is_open) martlet_close(state->scan);
    state->is_open = false;
}

static void explain_conditions(ForeignScanState *node, const MartletPath *path, ExplainState *es) {
    static const char *const operators[] = {"", "<", "<=", "=", ">=", ">"};
    ForeignScan *plan = (ForeignScan *)node->ss.ps.plan;
    const MartletColumn *columns = ((TableScan *)node->fdw_state)->table->description.columns;
    int count = planned(plan, PLAN_EQUAL_COUNT), lower = planned(plan, PLAN_LOWER_STRATEGY);
    StringInfo text = makeStringInfo();
    for (int i = 0; i < path_value_count(plan); i++) {
        int strategy = i < count             ? BTEqualStrategyNumber
                       : i == count && lower ? lower
                                             : planned(plan, PLAN_UPPER_STRATEGY);
        const char *value = value_for_explain(list_nth(plan->fdw_exprs, i));
        const char *element = path->clauses.encodings.count > 0
                                  ? path->clauses.expressions.texts[Min(i, count)]
                                  : quote_identifier(columns[path->columns[Min(i, count)]].name);
        appendStringInfo(text, i == planned(plan, PLAN_LIST_POSITION) ? "%s%s %s ANY (%s)"
                                                                      : "%s%s %s %s",
                         i ? " AND " : "", element, operators[strategy], value);
    }
    if (text->len) ExplainPropertyText("Martlet Cond", text->data, es);
}

static void explain_scan(ForeignScanState *node, ExplainState *es) {
    ForeignScan *plan = (ForeignScan *)node->ss.ps.plan;
    const MartletDescription *table = &((TableScan *)node->fdw_state)->table->description;
    int number = planned(plan, PLAN_PATH);
    const MartletPath *path = &table->paths[number];
    int width = Max(path->column_count, path->clauses.encodings.count);
    bool is_lookup = path->is_unique && planned(plan, PLAN_EQUAL_COUNT) == width;
    bool is_bounded = path_value_count(plan) > 0;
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
    explain_conditions(node, path, es);
    explain_filters(plan, ((TableScan *)node->fdw_state)->table, es);
    if (kind == SCAN_FOR_AGGREGATES) ExplainPropertyText("Martlet Fallback", "the plan below", es);
    if (planned(plan, PLAN_LIMIT))
        ExplainPropertyInteger("Martlet Limit", NULL, planned(plan, PLAN_LIMIT), es);
}

// The scan sees all writes of the transaction so far.
MartletRef scan_all_rows(const Table *table, EState *estate, const int *columns, int count) {
    MartletScanOptions options = {.command = UINT32_MAX, .columns = columns, .column_count = count};
    MartletCell none = {0};
    MartletRef scan;
    require(martlet_scan_open(statement_of(estate)->id, table->description.id, &options, &scan));
    require(martlet_scan_select(scan, &none, 0, (MartletBound){0}, (MartletBound){0}));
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
