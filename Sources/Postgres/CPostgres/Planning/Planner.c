// Chooses how a table is read: by key, by a range of keys, or through an index, in either
// direction, and for joins also once for each outer row. All conditions stay in the plan, so a path
// only has to select at least the right rows. Only aggregates rely on it being exact.
#include "plans.h"

#include "access/sysattr.h"
#include "optimizer/clauses.h"
#include "optimizer/cost.h"
#include "optimizer/optimizer.h"
#include "optimizer/pathnode.h"
#include "optimizer/paths.h"
#include "optimizer/planmain.h"
#include "optimizer/restrictinfo.h"
#include "optimizer/tlist.h"
#include "utils/selfuncs.h"
#include "utils/typcache.h"

// Costs in PostgreSQL's unit, in which handling a local row costs 0.01.
#define REQUEST_COST 25.0
#define LOOKUP_COST 5.0 // a further key in the same round trip
#define ROW_COST 0.2
// A scan in the order of a text reads its keys several times.
#define TEXT_ORDER_FACTOR 3
// A query returns only the keys of rows that are needed whole, and each then costs a lookup.
#define WHOLE_ROWS_SHARE_MAX (ROW_COST / LOOKUP_COST)

bool is_column(Node *node, RelOptInfo *rel, const Column *column) {
    while (IsA(node, RelabelType)) node = (Node *)((RelabelType *)node)->arg;
    if (column->expression) return equal(node, column->expression);
    return IsA(node, Var) && (Index)((Var *)node)->varno == rel->relid &&
           ((Var *)node)->varattno == column->number && ((Var *)node)->varlevelsup == 0;
}

// Reads `a = 1 OR a = 2` as `a IN (1, 2)`.
static bool is_choice(PlannerInfo *root, RelOptInfo *rel, List *arms, const Column *column,
                      Condition *result) {
    ArrayExpr *array = makeNode(ArrayExpr);
    ListCell *cell;
    foreach (cell, arms) {
        if (!IsA(lfirst(cell), RestrictInfo) ||
            !is_comparison(root, rel, lfirst(cell), column, result) || result->is_list ||
            result->strategy != BTEqualStrategyNumber)
            return false;
        Oid type = exprType((Node *)result->value);
        if (array->elements != NIL && type != array->element_typeid) return false;
        array->element_typeid = type;
        array->elements = lappend(array->elements, result->value);
    }
    array->array_typeid = get_array_type(array->element_typeid);
    array->array_collid = exprCollation((Node *)result->value);
    result->value = (Expr *)eval_const_expressions(root, (Node *)array);
    return result->is_list = true;
}

// Whether a clause compares a column, with the operators of its type, with a value that is fixed
// during a scan and has the same key segments.
bool is_comparison(PlannerInfo *root, RelOptInfo *rel, RestrictInfo *clause, const Column *column,
                   Condition *result) {
    if (clause->orclause)
        return is_choice(root, rel, ((BoolExpr *)clause->orclause)->args, column, result);
    List *arguments;
    Oid operator, collation;
    result->is_list = IsA(clause->clause, ScalarArrayOpExpr);
    if (result->is_list) {
        ScalarArrayOpExpr *any = (ScalarArrayOpExpr *)clause->clause;
        if (!any->useOr) return false;
        arguments = any->args, operator = any->opno, collation = any->inputcollid;
    } else if (IsA(clause->clause, OpExpr)) {
        OpExpr *comparison = (OpExpr *)clause->clause;
        arguments = comparison->args, operator = comparison->opno;
        collation = comparison->inputcollid;
    } else {
        return false;
    }
    if (clause->pseudoconstant || list_length(arguments) != 2) return false;
    bool is_left = is_column(linitial(arguments), rel, column);
    if (!is_left && (result->is_list || !is_column(lsecond(arguments), rel, column))) return false;
    Node *value = is_left ? lsecond(arguments) : linitial(arguments);
    if (bms_is_member(rel->relid, pull_varnos(root, value)) || contain_volatile_functions(value) ||
        contain_subplans(value))
        return false;
    Oid type = result->is_list ? get_base_element_type(exprType(value)) : exprType(value);
    if (!OidIsValid(type)) return false;
    type = getBaseType(type);
    if (encoding_of(type, collation) != column->encoding ||
        (type != column->type && column->encoding != AS_INTEGER && column->encoding != AS_TEXT))
        return false;
    Oid family = lookup_type_cache(column->type, TYPECACHE_BTREE_OPFAMILY)->btree_opf;
    int strategy = get_op_opfamily_strategy(operator, family);
    result->value = (Expr *)value;
    result->collation = collation;
    result->strategy = is_left ? strategy : BTMaxStrategyNumber + 1 - strategy;
    if (strategy == InvalidStrategy) {
        if (get_op_opfamily_strategy(get_negator(operator), family) != BTEqualStrategyNumber)
            return false;
        result->strategy = TEST_NOT_EQUAL;
    }
    return !result->is_list || result->strategy == BTEqualStrategyNumber;
}

// Whether a clause selects a key segment, or a range of them.
static bool match(PlannerInfo *root, RelOptInfo *rel, RestrictInfo *clause, const Column *column,
                  Condition *result) {
    return is_comparison(root, rel, clause, column, result) && result->strategy != TEST_NOT_EQUAL &&
           (result->strategy == BTEqualStrategyNumber || is_ordered(column));
}

// Adds the conditions on the next column. Returns whether a further column can follow.
static bool extend(PlannerInfo *root, RelOptInfo *rel, List *clauses, const Column *column,
                   Access *access) {
    RestrictInfo *list = NULL, *lower = NULL, *upper = NULL;
    Condition found, alternatives = {0}, from = {0}, to = {0};
    ListCell *cell;
    foreach (cell, clauses) {
        RestrictInfo *clause = lfirst(cell);
        if (!match(root, rel, clause, column, &found)) continue;
        if (found.is_list) {
            list = clause, alternatives = found;
        } else if (found.strategy > BTEqualStrategyNumber) {
            lower = clause, from = found;
        } else if (found.strategy < BTEqualStrategyNumber) {
            upper = clause, to = found;
        } else {
            access->values = lappend(access->values, found.value);
            access->clauses = lappend(access->clauses, clause);
            return true;
        }
    }
    if (list && access->list_position < 0) {
        access->list_position = list_length(access->values);
        access->values = lappend(access->values, alternatives.value);
        access->clauses = lappend(access->clauses, list);
        return true;
    }
    if (lower) access->clauses = lappend(access->clauses, lower);
    if (upper) access->clauses = lappend(access->clauses, upper);
    access->lower = from.value, access->lower_strategy = from.strategy;
    access->upper = to.value, access->upper_strategy = to.strategy;
    return false;
}

Access *partial_access(PlannerInfo *root, RelOptInfo *rel, int number, List *clauses) {
    Table *table = rel->fdw_private;
    const MartletPath *path = &table->description.paths[number];
    Access *access = palloc0(sizeof(Access));
    access->path = number;
    access->list_position = -1;
    for (int i = 0; i < path->column_count; i++)
        if (!extend(root, rel, clauses, &table->columns[path->columns[i]], access)) break;
    return access;
}

Access *choose_access(PlannerInfo *root, RelOptInfo *rel, int number, List *clauses) {
    Table *table = rel->fdw_private;
    const MartletPath *path = &table->description.paths[number];
    if (!path->is_ready || !predicate_implied_by(table->predicates[number], clauses, false))
        return NULL;
    Access *access = partial_access(root, rel, number, clauses);
    // A unique index has no entry for a row with a NULL.
    int restricted = list_length(access->values) + (access->lower || access->upper);
    for (int i = restricted; path->is_unique && i < path->column_count; i++)
        if (!table->columns[path->columns[i]].is_not_null) return NULL;
    return access;
}

bool is_exact(RelOptInfo *rel, const Access *access, List *clauses) {
    Table *table = rel->fdw_private;
    ListCell *cell;
    foreach (cell, clauses) {
        NullTest *test = (NullTest *)((RestrictInfo *)lfirst(cell))->clause;
        bool is_implied = list_member_ptr(access->clauses, lfirst(cell));
        // PostgreSQL adds this condition to find a minimum or maximum by reading one row.
        if (IsA(test, NullTest) && test->nulltesttype == IS_NOT_NULL && !test->argisrow)
            for (int i = 0; i < table->description.column_count; i++)
                is_implied |= table->columns[i].is_not_null &&
                              is_column((Node *)test->arg, rel, &table->columns[i]);
        if (!is_implied) return false;
    }
    return true;
}

bool is_lookup(const Table *table, const Access *access) {
    const MartletPath *path = &table->description.paths[access->path];
    return path->is_unique && list_length(access->values) == path->column_count;
}

double estimate_access(PlannerInfo *root, RelOptInfo *rel, const Access *access, Cost *startup,
                       Cost *total) {
    bool by_key = is_lookup(rel->fdw_private, access);
    double probes = access->list_position < 0
                        ? 1
                        : estimate_list_length(root,
                                               list_nth(access->values, access->list_position));
    Selectivity share = clauselist_selectivity(root, access->clauses, rel->relid, JOIN_INNER, NULL);
    List *predicate = ((Table *)rel->fdw_private)->predicates[access->path];
    if (!predicate_implied_by(predicate, access->clauses, false))
        share *= clauselist_selectivity(root, predicate, rel->relid, JOIN_INNER, NULL);
    double rows = clamp_row_est(by_key ? probes : rel->tuples * share);
    // A lookup also wins in a tiny table, because a scan causes more conflicts.
    *startup = REQUEST_COST * (by_key ? 1 : 2) + (access->path > 0 ? REQUEST_COST : 0);
    *total = *startup + Max(probes - 1, 0) * (by_key ? LOOKUP_COST : REQUEST_COST) +
             rows * (ROW_COST + rel->baserestrictcost.per_tuple + (access->path ? LOOKUP_COST : 0));
    if (access->sorts_text) *total += (TEXT_ORDER_FACTOR - 1) * rows * ROW_COST;
    return rows;
}

static void add_paths(PlannerInfo *root, RelOptInfo *rel, Relids outer) {
    ParamPathInfo *parameters = get_baserel_parampathinfo(root, rel, outer);
    List *clauses = list_concat_copy(rel->baserestrictinfo,
                                     parameters ? parameters->ppi_clauses : NIL);
    Table *table = rel->fdw_private;
    for (int number = 0; number < table->description.path_count; number++) {
        // The direction 0 promises no order, which is cheaper for text.
        for (int direction = 1; direction >= -1; direction--) {
            Access *access = choose_access(root, rel, number, clauses);
            if (!access) break;
            access->is_reverse = direction < 0;
            List *order = direction ? order_of(root, rel, access) : NIL;
            bool has_all_rows = !access->clauses && !table->predicates[number];
            if (order == NIL && (direction || (number > 0 && has_all_rows))) continue;
            Cost startup, total;
            double rows = estimate_access(root, rel, access, &startup, &total);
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
                Condition condition;
                if (!join_clause_is_movable_to(clause, rel) ||
                    !match(root, rel, clause, column, &condition))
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
    if (rel->tuples <= 0) rel->tuples = estimate_rows(root, rel);
    set_baserel_size_estimates(root, rel);
    for (int number = 0; number < table->description.path_count; number++) {
        Access *access = choose_access(root, rel, number, rel->baserestrictinfo);
        Cost startup, total;
        if (!access) continue;
        double rows = estimate_access(root, rel, access, &startup, &total);
        rel->rows = Min(rel->rows, rows);
    }
}

static void get_paths(PlannerInfo *root, RelOptInfo *rel, Oid oid UNUSED) {
    ListCell *cell;
    foreach (cell, outer_candidates(root, rel)) add_paths(root, rel, lfirst(cell));
    add_union_paths(root, rel);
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
    if (access->path != 0 || access->is_reverse || access->sorts_text ||
        !suits_query(root, rel, access))
        return;
    Access filtered = *access;
    Selectivity share = add_filters(root, rel, &filtered);
    if (share <= WHOLE_ROWS_SHARE_MAX || !needs_whole_rows(rel->fdw_private, attributes))
        *access = filtered;
}

static ForeignScan *get_plan(PlannerInfo *root, RelOptInfo *rel, Oid oid UNUSED, ForeignPath *path,
                             List *targets, List *clauses, Plan *outer) {
    Access access = *(Access *)linitial(path->fdw_private);
    List *conditions = access.having, *outputs = access.outputs;
    bool exact = true, is_limited = false;
    if (access.kind == SCAN_OF_ROWS) {
        conditions = extract_actual_clauses(clauses, false);
        if (access.part) conditions = lappend(conditions, access.part);
        outputs = needed_attributes(rel, conditions);
        exact = is_exact(rel, &access, clauses) && !access.part;
        if (!exact && !path->path.param_info) filter_on_nodes(root, rel, &access, outputs);
        is_limited = is_exact(rel, &access, clauses) && !access.part && root->limit_tuples > 0 &&
                     bms_membership(root->all_baserels) == BMS_SINGLETON &&
                     pathkeys_contained_in(root->query_pathkeys, path->path.pathkeys);
    }
    int members[PLAN_MEMBERS] = {
        [PLAN_RELATION] = ((Table *)rel->fdw_private)->oid,
        [PLAN_KIND] = access.kind,
        [PLAN_PATH] = access.path,
        [PLAN_EQUAL_COUNT] = list_length(access.values),
        [PLAN_LIST_POSITION] = access.list_position,
        [PLAN_LOWER_STRATEGY] = access.lower_strategy,
        [PLAN_UPPER_STRATEGY] = access.upper_strategy,
        [PLAN_IS_REVERSE] = access.is_reverse,
        [PLAN_SORTS_TEXT] = access.sorts_text,
        [PLAN_LIMIT] = is_limited ? (int)Min(root->limit_tuples, INT_MAX) : 0,
        [PLAN_IS_EXACT] = exact,
        [PLAN_IS_PART] = access.part != NULL,
    };
    List *numbers = NIL, *values = list_copy(access.values);
    for (int i = 0; i < PLAN_MEMBERS; i++) numbers = lappend_int(numbers, members[i]);
    if (access.lower) values = lappend(values, access.lower);
    if (access.upper) values = lappend(values, access.upper);
    values = list_concat(values, access.filter_values);
    bool skips_rows = access.kind == SCAN_OF_ROWS && access.path == 0 && !exact;
    List *equalities = skips_rows ? find_equalities(root, rel, clauses, &values) : NIL;
    return make_foreignscan(targets, conditions, access.kind == SCAN_OF_ROWS ? rel->relid : 0,
                            copyObject(values),
                            list_make4(numbers, access.filters, outputs, equalities),
                            add_to_flat_tlist(NIL, copyObject(access.results)), NIL, outer);
}

void add_planner_callbacks(FdwRoutine *routine) {
    routine->GetForeignRelSize = get_size;
    routine->GetForeignPaths = get_paths;
    routine->GetForeignUpperPaths = add_aggregate_path;
    routine->GetForeignPlan = get_plan;
}
