// Reads a table with several scans, one after the other, such as one for each arm of an OR. Every
// scan has all conditions, and one more that excludes the rows of the other scans.
#include "plans.h"

#include "optimizer/clauses.h"
#include "optimizer/optimizer.h"
#include "optimizer/pathnode.h"
#include "optimizer/restrictinfo.h"

// The size of the plan grows with the square of this number.
#define ARMS_MAX 100

static Path *path_for(PlannerInfo *root, RelOptInfo *rel, Access *access, Expr *part) {
    Cost startup, total;
    double rows = estimate_access(root, rel, access, &startup, &total);
    access->part = part;
    return (Path *)create_foreignscan_path(root, rel, NULL, rows, startup, total, NIL, NULL, NULL,
                                           list_make1(access));
}

static Path *cheapest_path(PlannerInfo *root, RelOptInfo *rel, List *clauses, Expr *part) {
    Path *best = NULL;
    for (int number = 0; number < ((Table *)rel->fdw_private)->description.path_count; number++) {
        Access *access = choose_access(root, rel, number, clauses);
        Path *path = access ? path_for(root, rel, access, part) : NULL;
        if (!best || (path && path->total_cost < best->total_cost)) best = path;
    }
    return best;
}

static bool can_split(RelOptInfo *rel) {
    Node *conditions = (Node *)extract_actual_clauses(rel->baserestrictinfo, false);
    return rel->reloptkind == RELOPT_BASEREL && !rel->lateral_relids &&
           !contain_volatile_functions(conditions) && !contain_subplans(conditions) &&
           !contain_subplans((Node *)rel->reltarget->exprs);
}

static void add_union(RelOptInfo *rel, List *paths, List *order) {
    double entries = 0;
    ListCell *cell;
    foreach (cell, paths) entries += ((Path *)lfirst(cell))->rows;
    rel->rows = Min(rel->rows, entries);
    add_path(rel, (Path *)create_append_path(NULL, rel, paths, NIL, order, NULL, 0, false,
                                             rel->rows));
}

// A unique index in the first format has no entries for NULL. These rows sort last, so a scan for
// them can follow the index, and a LIMIT seldom reaches it.
static void add_index_with_nulls(PlannerInfo *root, RelOptInfo *rel, int number) {
    Table *table = rel->fdw_private;
    const MartletPath *path = &table->description.paths[number];
    if (root->limit_tuples <= 0 || !path->is_ready || path->column_count != 1 || !can_split(rel) ||
        path->clauses.predicate || path->clauses.encodings.count > 0 ||
        path->clauses.has_equal_nulls || choose_access(root, rel, number, rel->baserestrictinfo))
        return;
    Access *access = partial_access(root, rel, number, NIL);
    List *order = order_by(rel, access, ascending_order(root, rel, access));
    if (order == NIL) return;
    NullTest *test = makeNode(NullTest);
    test->arg = (Expr *)variable_of(rel, &table->columns[path->columns[0]]);
    test->nulltesttype = IS_NULL;
    Path *values = path_for(root, rel, access, NULL);
    Path *nulls = cheapest_path(root, rel, rel->baserestrictinfo, (Expr *)test);
    if (!nulls) return;
    values->pathkeys = nulls->pathkeys = order;
    add_union(rel, list_make2(values, nulls), order);
}

// The rows of an arm, of which only the conditions beside the OR and the tests are guessed.
static double rows_of_arm(PlannerInfo *root, const Path *path, RestrictInfo *choice) {
    const Access *access = linitial(((ForeignPath *)path)->fdw_private);
    List *others = list_difference_ptr(access->offered, lappend(list_copy(access->used), choice));
    return path->rows * clauselist_selectivity(root, others, 0, JOIN_INNER, NULL);
}

void add_union_paths(PlannerInfo *root, RelOptInfo *rel) {
    for (int number = 1; number < ((Table *)rel->fdw_private)->description.path_count; number++)
        add_index_with_nulls(root, rel, number);
    ListCell *cell, *arm;
    foreach (cell, rel->baserestrictinfo) {
        BoolExpr *choice = (BoolExpr *)lfirst_node(RestrictInfo, cell)->orclause;
        if (!choice || list_length(choice->args) > ARMS_MAX || !can_split(rel)) continue;
        List *paths = NIL, *earlier = NIL;
        foreach (arm, choice->args) {
            List *clauses = is_andclause(lfirst(arm)) ? ((BoolExpr *)lfirst(arm))->args
                                                      : list_make1(lfirst(arm));
            Expr *own = make_ands_explicit(get_actual_clauses(clauses));
            Expr *part = make_ands_explicit(lcons(own, list_copy(earlier)));
            clauses = list_concat_copy(rel->baserestrictinfo, clauses);
            paths = lappend(paths, cheapest_path(root, rel, clauses, part));
            BooleanTest *missed = makeNode(BooleanTest);
            *missed = (BooleanTest){{T_BooleanTest}, own, IS_NOT_TRUE, -1};
            earlier = lappend(earlier, missed);
        }
        if (list_member_ptr(paths, NULL)) continue;
        // Without statistics, a measured arm may have far more rows than the OR was given.
        foreach (arm, rel->pages == 0 ? paths : NIL)
            rel->rows = Max(rel->rows, clamp_row_est(rows_of_arm(root, lfirst(arm), lfirst(cell))));
        add_union(rel, paths, NIL);
    }
}
