// Locks the rows of a FOR clause together, as far as the statement is certain to ask for them.
//
// PostgreSQL locks a row only when its plan needs that row. So a batch never exceeds what a LIMIT
// or a FETCH still lacks. Each row of a batch gives at most one result, and so none is left over.
#include "plans.h"
#include "writes.h"

#include "lib/ilist.h"

// How many rows of a node are read once its first one is.
typedef enum {
    READS_SOME,
    READS_ALL,
    // All, unless the client fetches only a part of the results.
    READS_ALL_FOR_CLIENT,
    // As many as the client fetches.
    READS_FETCHED,
} Demand;

typedef struct {
    LockRowsState *node;
    // The LIMIT directly above the node, if any. The demand then concerns the rows of that LIMIT.
    const LimitState *limit;
    Demand demand;
    // The rows that the client is fetching, or 0 for all.
    uint64 fetch_size;
    Candidates *candidates;
    MemoryContextCallback on_end;
    dlist_node link;
} Clause;

static dlist_head clauses = DLIST_STATIC_INIT(clauses);

void note_fetch(const EState *estate, uint64 count) {
    dlist_iter position;
    dlist_foreach(position, &clauses) {
        Clause *clause = dlist_container(Clause, link, position.cur);
        if (clause->node->ps.state == estate) clause->fetch_size = count;
    }
}

// The least number of rows that the node still has to return, if its source has so many.
static int wanted_rows(const Clause *clause) {
    double wanted = INT_MAX;
    if (clause->fetch_size > 0 && clause->demand == READS_ALL_FOR_CLIENT) wanted = 1;
    if (clause->fetch_size > 0 && clause->demand == READS_FETCHED)
        wanted = clause->fetch_size - clause->node->ps.state->es_processed;
    const LimitState *limit = clause->limit;
    if (limit) wanted += Max(limit->offset - limit->position, 0);
    if (limit && !limit->noCount)
        wanted = Min(wanted, (double)limit->offset + limit->count - limit->position);
    return Max(Min(wanted, INT_MAX), 1);
}

static TupleTableSlot *next_selected_row(PlanState *source) {
    dlist_iter position;
    dlist_foreach(position, &clauses) {
        Clause *clause = dlist_container(Clause, link, position.cur);
        if (outerPlanState(clause->node) == source)
            return next_candidate(clause->candidates, wanted_rows(clause));
    }
    elog(ERROR, "a FOR clause has lost its rows");
}

static int lock_selected_rows(void *argument, TupleTableSlot **slots, int count) {
    LockRowsState *node = argument;
    int table_count = list_length(node->lr_arowMarks), covered;
    MartletSelectedRows *tables = palloc(sizeof(MartletSelectedRows) * table_count);
    int64_t *handles = palloc(sizeof(int64_t) * table_count * count);
    ListCell *cell;
    foreach (cell, node->lr_arowMarks) {
        const ExecAuxRowMark *mark = lfirst(cell);
        int64_t *own = handles + foreach_current_index(cell) * count;
        for (int i = 0; i < count; i++) own[i] = handle_in(slots[i], mark->ctidAttNo);
        tables[foreach_current_index(cell)] = (MartletSelectedRows){
            writer_of_mark(node->ps.state, mark->rowmark)->ref, own,
            lock_of_clause(mark->rowmark), mark->rowmark->waitPolicy == LockWaitSkip};
    }
    require(martlet_rows_lock_selected(tables, table_count, count, &covered));
    pfree(handles);
    pfree(tables);
    return covered;
}

// `use` is a subquery of the parent. Only a scan reads the plan of a WITH query.
static Demand demand_of_subquery(const SubPlan *use) {
    return use->subLinkType == ARRAY_SUBLINK || use->useHashTable ? READS_ALL : READS_SOME;
}

// The demand for the rows of a node's main source, given that for its own.
static Demand demand_of_source(const PlanState *node, Demand own) {
    switch (nodeTag(node)) {
    case T_SortState:
    case T_HashState: return READS_ALL;
    case T_AggState: {
        AggStrategy strategy = ((Agg *)node->plan)->aggstrategy;
        if (strategy == AGG_PLAIN || strategy == AGG_HASHED) return READS_ALL;
        break;
    }
    case T_LimitState: return IsA(outerPlanState(node), LockRowsState) ? own : READS_SOME;
    case T_AppendState:
    case T_CteScanState:
    case T_GroupState:
    case T_IncrementalSortState:
    case T_MaterialState:
    case T_ModifyTableState:
    case T_NestLoopState:
    case T_ProjectSetState:
    case T_ResultState:
    case T_SubqueryScanState:
    case T_UniqueState: break;
    default: return READS_SOME;
    }
    return own == READS_FETCHED ? READS_ALL_FOR_CLIENT : own;
}

static const SubPlan *use_of(const PlanState *node, List *subqueries) {
    ListCell *cell;
    foreach (cell, subqueries) {
        const SubPlanState *subquery = lfirst(cell);
        if (subquery->planstate == node) return subquery->subplan;
    }
    return NULL;
}

typedef struct {
    // The parent of the next node, and the demand for that parent's rows.
    const PlanState *parent;
    Demand demand;
    Clause found;
    bool may_lock_ahead;
} Search;

// Returns true at a second clause, whose locks would alternate with those of the first. A WITH
// query with two scans counts twice.
static bool find_clause(PlanState *node, Search *search) {
    const PlanState *parent = search->parent;
    Demand above = search->demand, demand = above;
    if (parent) {
        const SubPlan *use = use_of(node, parent->initPlan);
        if (!use) use = use_of(node, parent->subPlan);
        bool is_scanned =
            IsA(parent, CteScanState) && ((CteScanState *)parent)->cteplanstate == node;
        if (use && use->subLinkType == CTE_SUBLINK && !is_scanned) return false;
        demand = use && !is_scanned               ? demand_of_subquery(use)
                 : node == innerPlanState(parent) ? READS_SOME
                                                  : demand_of_source(parent, above);
    }
    if (is_martlet_scan(node))
        search->may_lock_ahead |= planned((ForeignScan *)node->plan, PLAN_LOCKS_AHEAD);
    if (IsA(node, LockRowsState)) {
        if (search->found.node) return true;
        bool is_limited = parent && IsA(parent, LimitState) && outerPlanState(parent) == node;
        search->found = (Clause){(LockRowsState *)node, is_limited ? (LimitState *)parent : NULL,
                                 .demand = demand};
    }
    search->parent = node, search->demand = demand;
    // A scan that has its WITH query among its own subqueries meets it in the walk.
    PlanState *scanned = IsA(node, CteScanState) ? ((CteScanState *)node)->cteplanstate : NULL;
    bool has_two = (scanned && !use_of(scanned, node->initPlan) && find_clause(scanned, search)) ||
                   planstate_tree_walker(node, find_clause, search);
    search->parent = parent, search->demand = above;
    return has_two;
}

// The lock of a local row may have to wait between two rows.
static bool locks_only_martlet_rows(const LockRowsState *node) {
    ListCell *cell;
    foreach (cell, node->lr_arowMarks)
        if (!is_martlet_table(((ExecAuxRowMark *)lfirst(cell))->rowmark->relid)) return false;
    return node->lr_arowMarks != NIL;
}

static void unlink_clause(void *clause) { dlist_delete(&((Clause *)clause)->link); }

void prepare_locking_clause(QueryDesc *query) {
    Search search = {.demand = READS_FETCHED};
    if (!has_locking_clause(query->plannedstmt) || find_clause(query->planstate, &search) ||
        !search.may_lock_ahead || search.found.demand == READS_SOME ||
        !locks_only_martlet_rows(search.found.node))
        return;
    MemoryContext outer = MemoryContextSwitchTo(query->estate->es_query_cxt);
    Clause *clause = memcpy(palloc(sizeof(Clause)), &search.found, sizeof(Clause));
    PlanState *source = outerPlanState(clause->node);
    clause->candidates = open_selected_candidates(source, lock_selected_rows, clause->node);
    clause->on_end = (MemoryContextCallback){.func = unlink_clause, .arg = clause};
    MemoryContextRegisterResetCallback(CurrentMemoryContext, &clause->on_end);
    dlist_push_head(&clauses, &clause->link);
    ExecSetExecProcNode(source, next_selected_row);
    MemoryContextSwitchTo(outer);
}
