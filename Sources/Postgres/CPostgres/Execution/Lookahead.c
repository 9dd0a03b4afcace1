// Lets a nested loop or a correlated subquery read for many outer rows with one request.
//
// The outer rows are produced in growing batches. Each inner scan first reads what it will need for
// the whole batch, and then runs for each row as usual. It reads the rest on its own, so the result
// does not depend on what has been read ahead.
#include "plans.h"
#include "writes.h"

#include "lib/ilist.h"
#include "optimizer/optimizer.h"

// The first row comes alone, because most loops have one. Each further batch is this much larger.
#define GROWTH 8
// The rows and the bytes of memory at which a batch ends. More would save few round trips.
#define BATCH_ROWS 256
#define BATCH_BYTES (1 << 20)

// A scan that takes parameters from the columns of the outer row.
typedef struct {
    ForeignScanState *scan;
    List *parameters, *columns;
    bool needs_one_row;
} Inner;

struct Lookahead {
    // The node that loops, and the source of its outer rows.
    PlanState *loop, *source;
    ExecProcNodeMtd produce;
    List *inners;
    // The first `count` slots have the batch. A size of 0 means that the loop has not begun.
    List *slots;
    MemoryContext memory;
    int size, count, next;
    bool has_ended;
    // A lookahead that replaces its source's function is in `lookaheads` until `on_end` unlinks it.
    MemoryContextCallback on_end;
    dlist_node link;
};

static ExecutorStart_hook_type next_executor_start;
static dlist_head lookaheads = DLIST_STATIC_INIT(lookaheads);
// The executor that asked for a lookahead. It is only compared with the one that has just started.
static const EState *requester;

// The results of the outermost query are computed after all its loops, and may call nextval.
bool may_read_ahead(PlannerInfo *root) {
    for (; root->parent_root; root = root->parent_root)
        if (contain_volatile_functions((Node *)root->parse)) return false;
    Query rows = *root->parse;
    rows.targetList = rows.returningList = NIL, rows.onConflict = NULL;
    if (rows.hasModifyingCTE || contain_volatile_functions((Node *)&rows)) return false;
    ListCell *cell;
    foreach (cell, root->glob->subroots) {
        const PlannerInfo *subquery = lfirst(cell);
        if (subquery && contain_volatile_functions((Node *)subquery->parse)) return false;
    }
    return true;
}

// The results are computed before their rows are locked, and one may take an advisory lock.
bool may_lock_ahead(PlannerInfo *root) {
    const PlannerInfo *outermost = root;
    while (outermost->parent_root) outermost = outermost->parent_root;
    return may_read_ahead(root) && !has_dependent_call((Node *)outermost->parse, NULL);
}

void request_lookahead(EState *estate) { requester = estate; }

// PostgreSQL calls this when it restarts or ends the loop.
static void restart(Datum argument) {
    Lookahead *lookahead = (Lookahead *)DatumGetPointer(argument);
    lookahead->size = lookahead->count = lookahead->next = 0;
    lookahead->has_ended = false;
}

// The expressions of the loop were compiled for the source's kind of slot.
static void add_to_batch(Lookahead *lookahead, TupleTableSlot *row) {
    MemoryContext outer = MemoryContextSwitchTo(lookahead->loop->state->es_query_cxt);
    if (lookahead->count == list_length(lookahead->slots)) {
        lookahead->slots = lappend(lookahead->slots,
                                   ExecInitExtraTupleSlot(lookahead->loop->state,
                                                          row->tts_tupleDescriptor, row->tts_ops));
        ((TupleTableSlot *)llast(lookahead->slots))->tts_mcxt = lookahead->memory;
    }
    TupleTableSlot *copy = ExecCopySlot(list_nth(lookahead->slots, lookahead->count++), row);
    ExecMaterializeSlot(copy);
    copy->tts_tid = row->tts_tid, copy->tts_tableOid = row->tts_tableOid;
    MemoryContextSwitchTo(outer);
}

// Overwrites the loop's parameters, which is safe because the loop sets them again before each use.
static void read_for_batch(const Lookahead *lookahead, const Inner *inner) {
    ExprContext *context = inner->scan->ss.ps.ps_ExprContext;
    MemoryContext outer = MemoryContextSwitchTo(context->ecxt_per_tuple_memory);
    for (int i = 0; i < lookahead->count; i++) {
        ListCell *parameter, *column;
        forboth (parameter, inner->parameters, column, inner->columns) {
            ParamExecData *data = &context->ecxt_param_exec_vals[lfirst_int(parameter)];
            data->value =
                slot_getattr(list_nth(lookahead->slots, i), lfirst_int(column), &data->isnull);
        }
        select_ahead(inner->scan, inner->needs_one_row);
    }
    read_ahead(inner->scan);
    MemoryContextSwitchTo(outer);
    ResetExprContext(context);
}

static void read_batch(Lookahead *lookahead) {
    ListCell *cell;
    foreach (cell, lookahead->slots) ExecClearTuple(lfirst(cell));
    MemoryContextReset(lookahead->memory);
    lookahead->size = Min(lookahead->size * GROWTH, BATCH_ROWS);
    lookahead->count = lookahead->next = 0;
    while (lookahead->count < lookahead->size &&
           MemoryContextMemAllocated(lookahead->memory, false) < BATCH_BYTES) {
        CHECK_FOR_INTERRUPTS();
        TupleTableSlot *row = lookahead->produce(lookahead->source);
        if ((lookahead->has_ended = TupIsNull(row))) break;
        add_to_batch(lookahead, row);
    }
    foreach (cell, lookahead->count > 1 ? lookahead->inners : NIL)
        read_for_batch(lookahead, lfirst(cell));
}

TupleTableSlot *next_ahead(Lookahead *lookahead) {
    if (lookahead->size == 0) {
        lookahead->size = 1;
        RegisterExprContextCallback(lookahead->loop->ps_ExprContext, restart,
                                    PointerGetDatum(lookahead));
        TupleTableSlot *row = lookahead->produce(lookahead->source);
        lookahead->has_ended = TupIsNull(row);
        return row;
    }
    if (lookahead->next == lookahead->count && !lookahead->has_ended) read_batch(lookahead);
    return lookahead->next < lookahead->count ? list_nth(lookahead->slots, lookahead->next++)
                                              : NULL;
}

static TupleTableSlot *next_outer_row(PlanState *source) {
    dlist_iter position;
    dlist_foreach(position, &lookaheads) {
        Lookahead *lookahead = dlist_container(Lookahead, link, position.cur);
        if (lookahead->source == source) return next_ahead(lookahead);
    }
    elog(ERROR, "a loop has lost its outer rows");
}

static void unlink_lookahead(void *lookahead) { dlist_delete(&((Lookahead *)lookahead)->link); }

// The inner side of a loop, and the parameters whose values are known ahead.
typedef struct {
    Inner inner;
    Bitmapset *known;
    // A subquery may not run for each row, so its values must not be able to fail.
    bool is_conditional, uses_outer_row;
} Search;

static bool has_unknown_value(Node *node, Search *search) {
    if (!node) return false;
    if (IsA(node, Param) && ((Param *)node)->paramkind == PARAM_EXEC) {
        bool is_outer = list_member_int(search->inner.parameters, ((Param *)node)->paramid);
        search->uses_outer_row |= is_outer;
        return !is_outer && !bms_is_member(((Param *)node)->paramid, search->known);
    }
    if (search->is_conditional && !IsA(node, Param) && !IsA(node, Const) && !IsA(node, RelabelType))
        return true;
    return expression_tree_walker(node, has_unknown_value, search);
}

static void find_scans(PlanState *node, Search search, List **found) {
    if (!node) return;
    ListCell *cell;
    if (is_martlet_scan(node)) {
        ForeignScan *plan = (ForeignScan *)node->plan;
        for (int i = 0; i < path_value_count(plan); i++)
            if (has_unknown_value(list_nth(plan->fdw_exprs, i), &search)) return;
        if (!search.uses_outer_row || !planned(plan, PLAN_READS_AHEAD)) return;
        search.inner.scan = (ForeignScanState *)node;
        *found = lappend(*found, memcpy(palloc(sizeof(Inner)), &search.inner, sizeof(Inner)));
        return;
    }
    search.is_conditional |= !IsA(node, MemoizeState);
    // PostgreSQL computes min() and max() with an init plan.
    foreach (cell, node->initPlan)
        find_scans(((SubPlanState *)lfirst(cell))->planstate, search, found);
    if (IsA(node, SubqueryScanState))
        find_scans(((SubqueryScanState *)node)->subplan, search, found);
    for (int i = 0; IsA(node, AppendState) && i < ((AppendState *)node)->as_nplans; i++)
        find_scans(((AppendState *)node)->appendplans[i], search, found);
    find_scans(outerPlanState(node), search, found);
}

static void bind_parameter(Search *search, int parameter, Node *value, int outer_relation) {
    while (IsA(value, RelabelType)) value = (Node *)((RelabelType *)value)->arg;
    search->known = bms_del_member(search->known, parameter);
    if (!IsA(value, Var) || ((Var *)value)->varno != outer_relation ||
        ((Var *)value)->varattno <= 0)
        return;
    search->inner.parameters = lappend_int(search->inner.parameters, parameter);
    search->inner.columns = lappend_int(search->inner.columns, ((Var *)value)->varattno);
}

static List *inner_scans(PlanState *loop, int outer_relation) {
    List *found = NIL;
    ListCell *cell, *parameter, *value;
    if (IsA(loop, NestLoopState)) {
        NestLoop *plan = (NestLoop *)loop->plan;
        Search search = {.known = bms_copy(innerPlan(plan)->extParam)};
        search.inner.needs_one_row =
            plan->join.jointype == JOIN_SEMI || plan->join.jointype == JOIN_ANTI;
        foreach (cell, plan->nestParams) {
            NestLoopParam *given = lfirst(cell);
            bind_parameter(&search, given->paramno, (Node *)given->paramval, outer_relation);
        }
        find_scans(innerPlanState(loop), search, &found);
    }
    foreach (cell, loop->subPlan) {
        SubPlanState *subquery = lfirst(cell);
        Search search = {.known = bms_copy(subquery->planstate->plan->extParam),
                         .is_conditional = true};
        search.inner.needs_one_row = subquery->subplan->subLinkType == EXISTS_SUBLINK;
        forboth (parameter, subquery->subplan->parParam, value, subquery->subplan->args)
            bind_parameter(&search, lfirst_int(parameter), lfirst(value), outer_relation);
        find_scans(subquery->planstate, search, &found);
    }
    return found;
}

static bool locks_rows(PlanState *node, void *context) {
    if (IsA(node, CteScanState) && locks_rows(((CteScanState *)node)->cteplanstate, context))
        return true;
    return IsA(node, LockRowsState) || planstate_tree_walker(node, locks_rows, context);
}

typedef struct {
    PlanState *parent;
    List *loops;
} Walk;

// A loop has to read its source only forward, and from the beginning after a restart.
static bool add_lookaheads(PlanState *node, Walk *walk) {
    PlanState *parent = walk->parent;
    bool is_scan = is_martlet_scan(node) && ((Scan *)node->plan)->scanrelid > 0;
    bool is_late_projection = IsA(node, ResultState) && parent && IsA(parent, LimitState) &&
                              outerPlanState(node) && IsA(outerPlanState(node), SortState);
    List *inners = is_scan ? inner_scans(node, ((Scan *)node->plan)->scanrelid)
                   : IsA(node, NestLoopState) || IsA(node, HashJoinState) || is_late_projection
                       ? inner_scans(node, OUTER_VAR)
                       : NIL;
    PlanState *source = is_scan ? node : outerPlanState(node);
    // Several expressions may share a subquery, and the walk then meets its nodes again.
    if (inners && !list_member_ptr(walk->loops, node) && !locks_rows(source, NULL)) {
        walk->loops = lappend(walk->loops, node);
        Lookahead *lookahead = palloc(sizeof(Lookahead));
        *lookahead = (Lookahead){node, source, source->ExecProcNodeReal, .inners = inners,
                                 .on_end = {.func = unlink_lookahead, .arg = lookahead}};
        lookahead->memory = AllocSetContextCreate(CurrentMemoryContext, "Martlet outer rows",
                                                  ALLOCSET_DEFAULT_SIZES);
        if (is_scan) {
            lookahead->produce = divert_rows((ForeignScanState *)node, lookahead);
        } else {
            MemoryContextRegisterResetCallback(CurrentMemoryContext, &lookahead->on_end);
            dlist_push_head(&lookaheads, &lookahead->link);
            ExecSetExecProcNode(source, next_outer_row);
        }
    }
    walk->parent = node;
    planstate_tree_walker(node, add_lookaheads, walk);
    walk->parent = parent;
    return false;
}

static void start_executor(QueryDesc *query, int flags) {
    requester = NULL;
    (next_executor_start ? next_executor_start : standard_ExecutorStart)(query, flags);
    if (requester != query->estate || (flags & EXEC_FLAG_BACKWARD)) return;
    MemoryContext outer = MemoryContextSwitchTo(query->estate->es_query_cxt);
    add_lookaheads(query->planstate, &(Walk){0});
    MemoryContextSwitchTo(outer);
}

void install_lookahead_hook(void) {
    next_executor_start = ExecutorStart_hook;
    ExecutorStart_hook = start_executor;
}
