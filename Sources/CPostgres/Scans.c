// Executes and explains the scans that Planner.c has chosen, and samples rows for ANALYZE.
#include "extension.h"

#include "access/parallel.h"
#include "access/stratnum.h"
#include "access/sysattr.h"
#include "commands/explain.h"
#include "common/pg_prng.h"
#include "utils/array.h"
#include "utils/ruleutils.h"

typedef struct {
    Table *table;
    Statement *statement;
    MartletScanOptions options;
    List *values;
    // The scan applies the plan's conditions itself, so that only rows that pass get a handle.
    ExprState *conditions;
    bool needs_handles, locks_early, is_open;
    MartletRef scan;
} TableScan;

static int planned(ForeignScanState *node, int member) {
    return list_nth_int(((ForeignScan *)node->ss.ps.plan)->fdw_private, member);
}

static bool is_count(ForeignScanState *node) { return !node->ss.ss_currentRelation; }

static void choose_columns(TableScan *state, List *private) {
    List *needed = list_copy_tail(private, PLAN_FIRST_COLUMN);
    int *positions = palloc(sizeof(int) * state->table->description.column_count);
    for (int i = 0; i < state->table->description.column_count; i++)
        if (list_member_int(needed, 0) || list_member_int(needed, state->table->columns[i].number))
            positions[state->options.column_count++] = i;
    state->options.columns = positions;
    state->needs_handles = list_member_int(needed, SelfItemPointerAttributeNumber);
}

static void begin_scan(ForeignScanState *node, int flags) {
    ForeignScan *plan = (ForeignScan *)node->ss.ps.plan;
    EState *estate = node->ss.ps.state;
    // A worker has neither the version nor the writes of its transaction.
    if (IsParallelWorker())
        refuse("reading a table in a parallel worker", "Mark the function PARALLEL RESTRICTED.");
    TableScan *state = node->fdw_state = palloc0(sizeof(TableScan));
    Relation relation = table_open(planned(node, PLAN_RELATION), NoLock);
    state->table = open_table(relation);
    table_close(relation, NoLock);
    if (flags & EXEC_FLAG_EXPLAIN_ONLY) return;
    state->statement = statement_of(estate);
    state->options = (MartletScanOptions){.path = planned(node, PLAN_PATH),
                                          .command = estate->es_snapshot->curcid,
                                          .is_reverse = planned(node, PLAN_IS_REVERSE),
                                          .limit = planned(node, PLAN_LIMIT)};
    choose_columns(state, plan->fdw_private);
    state->values = ExecInitExprList(plan->fdw_exprs, &node->ss.ps);
    state->conditions = node->ss.ps.qual;
    node->ss.ps.qual = NULL;
    state->locks_early = planned(node, PLAN_IS_EXACT) && !IsolationUsesXactSnapshot() &&
                         list_member_int(estate->es_plannedstmt->resultRelations,
                                         plan->scan.scanrelid);
    // A cursor shows the state at its declaration, and not at its first FETCH.
    if (is_declaring_cursor)
        require(martlet_fix_statement(state->statement->id, state->table->description.id));
}

// A value of a condition has the encoding of its column, but may have another type.
static MartletCell condition_cell(Oid type, Datum value, bool is_null) {
    Column column = {.type = getBaseType(type), .modifier = -1};
    column.encoding = encoding_of(column.type, InvalidOid);
    return cell_of(&column, value, is_null);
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
    int count = planned(node, PLAN_EQUAL_COUNT), list_position = planned(node, PLAN_LIST_POSITION);
    MartletCell *cells = palloc0(sizeof(MartletCell) * (count + 2));
    Datum list = 0;
    ListCell *cell;
    foreach (cell, state->values) {
        ExprState *expression = lfirst(cell);
        bool is_null;
        Datum value = ExecEvalExpr(expression, node->ss.ps.ps_ExprContext, &is_null);
        if (foreach_current_index(cell) == list_position)
            list = is_null ? 0 : value;
        else
            cells[foreach_current_index(cell)] =
                condition_cell(exprType((Node *)expression->expr), value, is_null);
    }
    int from = planned(node, PLAN_LOWER_STRATEGY), to = planned(node, PLAN_UPPER_STRATEGY);
    MartletBound lower = {cells[count], from != 0, from == BTGreaterEqualStrategyNumber};
    MartletBound upper = {cells[count + (from != 0)], to != 0, to == BTLessEqualStrategyNumber};
    require(martlet_scan_open(state->statement->id, state->table->description.id, &state->options,
                              &state->scan));
    state->is_open = true;
    if (list_position < 0)
        require(martlet_scan_select(state->scan, cells, count, lower, upper));
    else if (list)
        select_each(state, list, cells, list_position, count, lower, upper);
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

// PostgreSQL calls this in the memory context of one row.
static TupleTableSlot *next_row(ForeignScanState *node) {
    TableScan *state = node->fdw_state;
    if (is_count(node)) return count_rows(node, state);
    TupleTableSlot *slot = node->ss.ss_ScanTupleSlot;
    ExprContext *context = node->ss.ps.ps_ExprContext;
    uint64 early_lock = 0;
    if (!state->is_open) {
        open_scan(node, state);
        // A row that is locked before the statement's first read need not be read again.
        if (state->locks_early) early_lock = lock_key_early(martlet_scan_first_lookup(state->scan));
    }
    for (MartletRow row;; ResetExprContext(context)) {
        CHECK_FOR_INTERRUPTS();
        require(martlet_scan_next(state->scan, &row));
        if (early_lock && !row.cells) unlock_last_key(early_lock);
        if (early_lock && row.cells) state->statement->early_lock = early_lock;
        early_lock = 0;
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
    return ExecQual(((TableScan *)node->fdw_state)->conditions, node->ss.ps.ps_ExprContext);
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
    int count = planned(node, PLAN_EQUAL_COUNT), lower = planned(node, PLAN_LOWER_STRATEGY);
    StringInfo text = makeStringInfo();
    ListCell *cell;
    foreach (cell, plan->fdw_exprs) {
        int i = foreach_current_index(cell);
        int strategy = i < count             ? BTEqualStrategyNumber
                       : i == count && lower ? lower
                                             : planned(node, PLAN_UPPER_STRATEGY);
        // A parameter can only be named with the plan's ancestors, which this callback lacks.
        const char *value =
            IsA(lfirst(cell), Const) ? deparse_expression(lfirst(cell), NIL, false, false) : "?";
        appendStringInfo(text, i == planned(node, PLAN_LIST_POSITION) ? "%s%s %s ANY (%s)"
                                                                      : "%s%s %s %s",
                         i ? " AND " : "",
                         quote_identifier(columns[path->columns[Min(i, count)]].name),
                         operators[strategy], value);
    }
    if (text->len) ExplainPropertyText("Martlet Cond", text->data, es);
}

static void explain_scan(ForeignScanState *node, ExplainState *es) {
    ForeignScan *plan = (ForeignScan *)node->ss.ps.plan;
    const MartletDescription *table = &((TableScan *)node->fdw_state)->table->description;
    int number = planned(node, PLAN_PATH);
    const MartletPath *path = &table->paths[number];
    bool is_lookup = path->is_unique && planned(node, PLAN_EQUAL_COUNT) == path->column_count;
    const char *extent = is_lookup ? "lookup" : plan->fdw_exprs ? "range" : "scan";
    const char *method = number > 0        ? psprintf("index %s using %s", extent, path->name)
                         : plan->fdw_exprs ? psprintf("key %s", extent)
                                           : "full scan";
    if (is_count(node)) method = psprintf("count of %s by %s", table->name, method);
    ExplainPropertyText("Martlet",
                        planned(node, PLAN_IS_REVERSE) ? psprintf("%s, backward", method) : method,
                        es);
    explain_conditions(node, path, es);
    if (planned(node, PLAN_LIMIT))
        ExplainPropertyInteger("Martlet Limit", NULL, planned(node, PLAN_LIMIT), es);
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
