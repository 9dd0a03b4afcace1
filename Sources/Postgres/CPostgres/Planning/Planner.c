// Chooses how a table is read: by key, by a range of keys, or through an index, in which order,
// and for joins also once for each outer row. All conditions stay in the plan, so a path only has
// to select at least the right rows. Only aggregates rely on it being exact.
#include "plans.h"

#include "access/sysattr.h"
#include "optimizer/cost.h"
#include "optimizer/optimizer.h"
#include "optimizer/pathnode.h"
#include "optimizer/paths.h"
#include "optimizer/planmain.h"
#include "optimizer/restrictinfo.h"
#include "optimizer/tlist.h"

// Costs in PostgreSQL's unit, in which handling a local row costs 0.01.
#define REQUEST_COST 25.0
#define LOOKUP_COST 1.0 // a further key in the same request
#define RANGE_COST 2.0  // a further range in the same request
// A nested loop shares a request among many outer rows, but starts a scan for each.
#define SHARED_REQUEST_COST 3.0
#define ROW_COST 0.2
// A scan in the order of a text reads its keys several times.
#define TEXT_ORDER_FACTOR 3
// PostgreSQL's incremental sort reads at least this many rows at a time.
#define INCREMENTAL_SORT_ROWS 32
// The longest first page for a limit behind further conditions: half of a usual one.
#define LOOSE_PAGE_MAX 128
// A query returns only the keys of rows that are needed whole, and each then costs a lookup.
#define WHOLE_ROWS_SHARE_MAX (ROW_COST / LOOKUP_COST)

static double estimate_scan(PlannerInfo *root, RelOptInfo *rel, const Access *access,
                            Cost request, Cost *startup, Cost *total) {
    bool by_key = is_lookup(rel->fdw_private, access);
    double rows = clamp_row_est(by_key ? access->probes : estimate_entries(root, rel, access));
    // A lookup also wins in a tiny table, because a scan causes more conflicts.
    *startup = request * (by_key ? 1 : 2) + (access->path > 0 ? request : 0);
    *total = *startup + Max(access->probes - 1, 0) * (by_key ? LOOKUP_COST : RANGE_COST) +
             rows * (ROW_COST + rel->baserestrictcost.per_tuple + (access->path ? LOOKUP_COST : 0));
    if (access->order.count > 0 && !by_key)
        *total += (access->order.text ? TEXT_ORDER_FACTOR - 1 : 1) * rows * ROW_COST;
    return rows;
}

double estimate_access(PlannerInfo *root, RelOptInfo *rel, const Access *access, Cost *startup,
                       Cost *total) {
    return estimate_scan(root, rel, access, REQUEST_COST, startup, total);
}

static void add_paths(PlannerInfo *root, RelOptInfo *rel, Relids outer) {
    ParamPathInfo *parameters = get_baserel_parampathinfo(root, rel, outer);
    List *clauses = list_concat_copy(rel->baserestrictinfo,
                                     parameters ? parameters->ppi_clauses : NIL);
    Table *table = rel->fdw_private;
    bool is_shared = parameters && may_read_ahead(root);
    for (int number = 0; number < table->description.path_count; number++) {
        const Access *chosen = choose_access(root, rel, number, clauses);
        if (!chosen) continue;
        Cost request = is_shared && list_difference_ptr(chosen->used, rel->baserestrictinfo)
                           ? SHARED_REQUEST_COST
                           : REQUEST_COST;
        bool has_all_rows = !chosen->tests && !table->predicates[number];
        // The last path promises no order, which is cheaper for text.
        List *orders[] = {ascending_order(root, rel, chosen), root->query_pathkeys, NIL};
        for (size_t i = 0; i < lengthof(orders); i++) {
            Access *access = memcpy(palloc(sizeof(Access)), chosen, sizeof(Access));
            List *order = order_by(rel, access, orders[i]);
            if (order == NIL && (i + 1 < lengthof(orders) || (number > 0 && has_all_rows)))
                continue;
            // The next path has more of the order, and so reaches a limit sooner.
            if (i == 0 && root->limit_tuples > 0 && pathkeys_contained_in(order, orders[1]))
                continue;
            Cost startup, total;
            double rows = estimate_scan(root, rel, access, request, &startup, &total);
            // An incremental sort first reads all rows that tie, which may be far above a limit.
            int missing = list_length(root->query_pathkeys) - list_length(order);
            if (root->limit_tuples > 0 && missing > 0 && !parameters)
                startup += missing * request, total += missing * request;
            rows = Min(rows, parameters ? parameters->ppi_rows : rel->rows);
            add_path(rel, (Path *)create_foreignscan_path(root, rel, NULL, rows, startup, total,
                                                          order, outer, NULL, list_make1(access)));
        }
    }
}

static bool is_member_column(PlannerInfo *root UNUSED, RelOptInfo *rel,
                             EquivalenceClass *class UNUSED, EquivalenceMember *member,
                             void *column) {
    return is_column((Node *)member->em_expr, rel, column);
}

static List *add_distinct(List *sets, Relids set) {
    ListCell *cell;
    foreach (cell, sets)
        if (bms_equal(lfirst(cell), set)) return sets;
    return lappend(sets, set);
}

// The sets of other tables whose rows can supply values for the columns of a path.
static List *outer_candidates(PlannerInfo *root, RelOptInfo *rel) {
    Table *table = rel->fdw_private;
    List *sets = list_make1(rel->lateral_relids);
    for (int number = 0; number < table->description.path_count; number++) {
        const MartletPath *path = &table->description.paths[number];
        Relids all = rel->lateral_relids;
        for (int i = 0; path->is_ready && i < path->column_count; i++) {
            Column *column = &table->columns[path->columns[i]];
            List *clauses = list_concat_copy(
                rel->joininfo, !rel->has_eclass_joins ? NIL
                                                      : generate_implied_equalities_for_column(
                                                            root, rel, is_member_column, column,
                                                            rel->lateral_referencers));
            ListCell *cell;
            foreach (cell, clauses) {
                RestrictInfo *clause = lfirst(cell);
                if (!join_clause_is_movable_to(clause, rel) || !narrows(root, rel, clause, column))
                    continue;
                Relids others = bms_difference(clause->clause_relids, rel->relids);
                sets = add_distinct(sets, bms_union(others, rel->lateral_relids));
                all = bms_union(all, others);
            }
            sets = add_distinct(sets, all);
        }
    }
    return sets;
}

// PostgreSQL asks for the old row of an UPDATE as a `record`. A scan returns its whole row only
// once, so a join that also uses the row with the table's type would fail.
static void name_row_type(List *expressions, RelOptInfo *rel, Oid table) {
    ListCell *cell;
    foreach (cell, expressions) {
        Var *var = lfirst(cell);
        if (IsA(var, Var) && (Index)var->varno == rel->relid && var->varattno == 0)
            var->vartype = get_rel_type_id(table);
    }
}

static void get_size(PlannerInfo *root, RelOptInfo *rel, Oid oid) {
    Table *table = rel->fdw_private;
    name_row_type(rel->reltarget->exprs, rel, oid);
    name_row_type(get_tlist_exprs(root->processed_tlist, true), rel, oid);
    estimate_size(root, rel);
    set_baserel_size_estimates(root, rel);
    // The paths give bounds for the estimate of the rows: a measurement may lower it or raise it.
    // The path that leaves the least to a guess gives the lower one.
    double most = rel->tuples, least = rel->tuples;
    Selectivity surest = 0;
    for (int number = 0; number < table->description.path_count; number++) {
        Access *access = choose_access(root, rel, number, rel->baserestrictinfo);
        Cost startup, total;
        if (!access || (number > 0 && !access->tests && !table->predicates[number])) continue;
        double entries = estimate_access(root, rel, access, &startup, &total);
        List *others = list_difference_ptr(rel->baserestrictinfo, access->used);
        most = Min(most, entries);
        Selectivity share = clauselist_selectivity(root, others, 0, JOIN_INNER, NULL);
        if (!access->tests || share < surest) continue;
        least = share > surest ? entries * share : Min(least, entries * share), surest = share;
    }
    if (rel->pages == 0 && least < rel->tuples) rel->rows = Max(rel->rows, least);
    rel->rows = clamp_row_est(Min(rel->rows, most));
}

static void get_paths(PlannerInfo *root, RelOptInfo *rel, Oid oid UNUSED) {
    ListCell *cell;
    // A union may change the estimate of the rows.
    add_union_paths(root, rel);
    foreach (cell, outer_candidates(root, rel)) add_paths(root, rel, lfirst(cell));
}

static List *needed_attributes(RelOptInfo *rel, List *conditions) {
    Bitmapset *used = NULL;
    List *numbers = NIL;
    pull_varattnos((Node *)rel->reltarget->exprs, rel->relid, &used);
    pull_varattnos((Node *)conditions, rel->relid, &used);
    for (int member = -1; (member = bms_next_member(used, member)) >= 0;)
        numbers = lappend_int(numbers, member + FirstLowInvalidHeapAttributeNumber);
    return numbers;
}

static void filter_on_nodes(PlannerInfo *root, RelOptInfo *rel, Access *access, List *attributes) {
    if (access->path != 0 || access->is_reverse || access->order.count > 0 ||
        !suits_query(root, rel, access))
        return;
    Access filtered = *access;
    Selectivity share = add_filters(root, rel, &filtered);
    if (share <= WHOLE_ROWS_SHARE_MAX || !needs_whole_rows(rel->fdw_private, attributes))
        *access = filtered;
}

// Whether few of the rows that the scan returns will fail these conditions.
static bool is_tight(RelOptInfo *rel, const Access *access, List *clauses) {
    return !access->part && is_exact(rel, access, list_difference_ptr(clauses, access->used));
}

// How many rows a query probably needs from a scan with this order, or 0.
static int rows_for_limit(PlannerInfo *root, List *order) {
    if (root->limit_tuples <= 0 || bms_membership(root->all_baserels) != BMS_SINGLETON) return 0;
    int common;
    bool is_sorted = pathkeys_count_contained_in(root->query_pathkeys, order, &common);
    if (!is_sorted && common == 0) return 0;
    return Min(root->limit_tuples + (is_sorted ? 0 : INCREMENTAL_SORT_ROWS), INT_MAX);
}

// The entries that have this many rows if other conditions discard some. It only shortens a page.
static int entries_for_rows(PlannerInfo *root, RelOptInfo *rel, const Access *access, int limit) {
    if (limit == 0 || limit > LOOSE_PAGE_MAX || access->part || access->filters) return 0;
    Cost startup, total;
    double entries = limit * estimate_access(root, rel, access, &startup, &total) / rel->rows;
    return Min(Max(entries, limit), LOOSE_PAGE_MAX);
}

static ForeignScan *get_plan(PlannerInfo *root, RelOptInfo *rel, Oid oid UNUSED, ForeignPath *path,
                             List *targets, List *clauses, Plan *outer) {
    Access access = *(Access *)linitial(path->fdw_private);
    List *conditions = access.having, *outputs = access.outputs;
    bool exact = true;
    int limit = 0;
    if (access.kind == SCAN_OF_ROWS) {
        conditions = extract_actual_clauses(clauses, false);
        if (access.part) conditions = lappend(conditions, access.part);
        outputs = needed_attributes(rel, conditions);
        exact = is_exact(rel, &access, clauses) && !access.part;
        if (!is_tight(rel, &access, clauses) && !path->path.param_info)
            filter_on_nodes(root, rel, &access, outputs);
        limit = rows_for_limit(root, path->path.pathkeys);
        if (!is_tight(rel, &access, clauses)) limit = entries_for_rows(root, rel, &access, limit);
    }
    List *numbers = NIL, *values = NIL, *tests = flatten_key_tests(access.tests, &values);
    bool is_repeated = values && (path->path.param_info || root->parent_root);
    int members[PLAN_MEMBERS] = {
        [PLAN_RELATION] = ((Table *)rel->fdw_private)->oid,
        [PLAN_KIND] = access.kind,
        [PLAN_PATH] = access.path,
        [PLAN_EQUAL_COUNT] = access.equal_count,
        [PLAN_UNORDERED] = unordered_elements(rel->fdw_private, access.path),
        [PLAN_IS_REVERSE] = access.is_reverse,
        [PLAN_ORDER_COUNT] = access.order.count,
        [PLAN_DESCENDING] = access.order.descending,
        [PLAN_NULLS_FIRST] = access.order.nulls_first,
        [PLAN_TEXT] = access.order.text,
        [PLAN_LIMIT] = limit,
        [PLAN_IS_EXACT] = exact,
        [PLAN_IS_PART] = access.part != NULL,
        [PLAN_READS_AHEAD] =
            is_repeated && access.kind != SCAN_FOR_AGGREGATES && may_read_ahead(root),
        [PLAN_LOCKS_AHEAD] = root->parse->rowMarks && may_lock_ahead(root),
    };
    for (int i = 0; i < PLAN_MEMBERS; i++) numbers = lappend_int(numbers, members[i]);
    values = list_concat(values, access.filter_values);
    bool skips_rows = access.kind == SCAN_OF_ROWS && access.path == 0 && !exact;
    List *equalities = skips_rows ? find_equalities(root, rel, clauses, &values) : NIL;
    return make_foreignscan(targets, conditions, access.kind == SCAN_OF_ROWS ? rel->relid : 0,
                            copyObject(values),
                            list_make5(numbers, access.filters, outputs, equalities, tests),
                            add_to_flat_tlist(NIL, copyObject(access.results)), NIL, outer);
}

void add_planner_callbacks(FdwRoutine *routine) {
    routine->GetForeignRelSize = get_size;
    routine->GetForeignPaths = get_paths;
    routine->GetForeignUpperPaths = add_aggregate_path;
    routine->GetForeignPlan = get_plan;
}
