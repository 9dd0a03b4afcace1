// Finds the conditions that narrow a path: those that PostgreSQL gives to a B-tree, in
// match_clause_to_indexcol. A KeyTest may select more rows than its condition, but never fewer.
#include "plans.h"

#include "catalog/pg_collation.h"
#include "catalog/pg_opfamily.h"
#include "nodes/supportnodes.h"
#include "optimizer/clauses.h"
#include "optimizer/optimizer.h"
#include "optimizer/restrictinfo.h"
#include "utils/fmgroids.h"
#include "utils/selfuncs.h"
#include "utils/typcache.h"

// The most combinations for which a further list narrows a path. Each is a key in memory.
#define COMBINATIONS_MAX 10000

bool is_column(Node *node, RelOptInfo *rel, const Column *column) {
    while (IsA(node, RelabelType)) node = (Node *)((RelabelType *)node)->arg;
    if (column->expression) return equal(node, column->expression);
    return IsA(node, Var) && (Index)((Var *)node)->varno == rel->relid &&
           ((Var *)node)->varattno == column->number && ((Var *)node)->varlevelsup == 0;
}

// The condition of an arm of an OR that gives a column one value.
static RestrictInfo *equality_in(PlannerInfo *root, RelOptInfo *rel, Node *arm,
                                 const Column *column, Condition *result) {
    ListCell *cell;
    foreach (cell, is_andclause(arm) ? ((BoolExpr *)arm)->args : list_make1(arm))
        if (IsA(lfirst(cell), RestrictInfo) &&
            is_comparison(root, rel, lfirst(cell), column, result) && !result->is_list &&
            result->strategy == TEST_EQUAL)
            return lfirst(cell);
    return NULL;
}

// Finds `a IN (1, 2)` in `a = 1 OR a = 2 AND b = 3`, and returns these equalities.
static List *choices_of(PlannerInfo *root, RelOptInfo *rel, RestrictInfo *clause,
                        const Column *column, Condition *result) {
    ArrayExpr *array = makeNode(ArrayExpr);
    List *equalities = NIL;
    ListCell *cell;
    foreach (cell, ((BoolExpr *)clause->orclause)->args) {
        RestrictInfo *equality = equality_in(root, rel, lfirst(cell), column, result);
        if (!equality) return NIL;
        Oid type = exprType((Node *)result->value);
        if (array->elements != NIL && type != array->element_typeid) return NIL;
        array->element_typeid = type;
        array->elements = lappend(array->elements, result->value);
        equalities = lappend(equalities, equality);
    }
    array->array_typeid = get_array_type(array->element_typeid);
    array->array_collid = exprCollation((Node *)result->value);
    result->value = (Expr *)eval_const_expressions(root, (Node *)array);
    result->is_list = true;
    return equalities;
}

static bool has_conjunction(const RestrictInfo *clause) {
    ListCell *cell;
    foreach (cell, clause->orclause ? ((BoolExpr *)clause->orclause)->args : NIL)
        if (is_andclause(lfirst(cell))) return true;
    return false;
}

static bool is_time(Encoding encoding) { return encoding == AS_DATE || encoding == AS_TIMESTAMP; }

static bool is_float(Encoding encoding) { return encoding == AS_FLOAT32 || encoding == AS_FLOAT64; }

// The operator family that compares the column's bytes in every collation, or InvalidOid.
static Oid bytewise_family(const Column *column) {
    return column->encoding == AS_TEXT     ? TEXT_PATTERN_BTREE_FAM_OID
           : column->encoding == AS_PADDED ? BPCHAR_PATTERN_BTREE_FAM_OID
           : column->encoding == AS_BYTES  ? BYTEA_BTREE_FAM_OID
                                           : InvalidOid;
}

// `result` has the collation of the operator, and says whether the right side is a list.
static bool compares(PlannerInfo *root, RelOptInfo *rel, const Column *column, Oid operator,
                     Node *left, Node *right, Condition *result) {
    bool is_left = is_column(left, rel, column);
    if (!is_left && (result->is_list || !is_column(right, rel, column))) return false;
    Node *value = is_left ? right : left;
    if (bms_is_member(rel->relid, pull_varnos(root, value)) || contain_volatile_functions(value) ||
        contain_subplans(value))
        return false;
    Oid type = result->is_list ? get_base_element_type(exprType(value)) : exprType(value);
    if (!OidIsValid(type)) return false;
    type = getBaseType(type);
    Encoding own = column->encoding;
    Encoding given = encoding_of(type == NAMEOID ? TEXTOID : type, result->collation);
    bool is_kin = given == own && (own == AS_INTEGER || own == AS_TEXT);
    result->is_converted =
        type != column->type && ((type == NAMEOID && is_kin) || (is_time(given) && is_time(own)) ||
                                 (is_float(given) && is_float(own)));
    if (!is_kin && !result->is_converted && (type != column->type || given != own)) return false;
    Oid family = lookup_type_cache(column->type, TYPECACHE_BTREE_OPFAMILY)->btree_opf;
    int strategy = get_op_opfamily_strategy(operator, family);
    if (strategy == InvalidStrategy && OidIsValid(bytewise_family(column))) {
        strategy = get_op_opfamily_strategy(operator, bytewise_family(column));
        result->collation = C_COLLATION_OID;
    }
    result->value = (Expr *)value;
    result->strategy = strategy == InvalidStrategy ? TEST_NOT_EQUAL
                       : is_left                   ? strategy
                                                   : BTMaxStrategyNumber + 1 - strategy;
    return strategy != InvalidStrategy ||
           get_op_opfamily_strategy(get_negator(operator), family) == BTEqualStrategyNumber;
}

static bool from_operator(PlannerInfo *root, RelOptInfo *rel, RestrictInfo *clause,
                          const Column *column, Condition *result) {
    if (clause->orclause)
        return !has_conjunction(clause) && choices_of(root, rel, clause, column, result);
    List *arguments;
    Oid operator;
    result->is_list = IsA(clause->clause, ScalarArrayOpExpr);
    if (result->is_list) {
        ScalarArrayOpExpr *any = (ScalarArrayOpExpr *)clause->clause;
        if (!any->useOr) return false;
        arguments = any->args, operator = any->opno, result->collation = any->inputcollid;
    } else if (IsA(clause->clause, OpExpr)) {
        OpExpr *comparison = (OpExpr *)clause->clause;
        arguments = comparison->args, operator = comparison->opno;
        result->collation = comparison->inputcollid;
    } else {
        return false;
    }
    return !clause->pseudoconstant && list_length(arguments) == 2 &&
           compares(root, rel, column, operator, linitial(arguments), lsecond(arguments), result);
}

bool is_comparison(PlannerInfo *root, RelOptInfo *rel, RestrictInfo *clause, const Column *column,
                   Condition *result) {
    return from_operator(root, rel, clause, column, result) && !result->is_converted &&
           (!result->is_list || result->strategy == TEST_EQUAL);
}

// A test, and how well it stands for its clause.
typedef struct {
    KeyTest key;
    RestrictInfo *clause;
    // The part of an OR that the test stands for, if it is not the whole clause.
    Expr *part;
    bool is_exact, is_scattered;
} Match;

static MartletTest inclusive(MartletTest test) {
    return test == TEST_LESS ? TEST_AT_MOST : test == TEST_GREATER ? TEST_AT_LEAST : test;
}

// Appends the value of a comparison. A converted value stands for all that might equal it, and only
// the beginning of a long text bounds a scan.
static bool add_value(Match *match, const Column *column, const Condition *found) {
    bool is_bound = found->strategy != TEST_EQUAL;
    if (found->strategy == TEST_NOT_EQUAL ||
        (is_bound && !is_ordered(column) && !sorts_as_text(column, found->collation)))
        return false;
    match->key.test = found->strategy, match->key.is_list = found->is_list;
    match->key.values = lappend(match->key.values, found->value);
    if (is_bound && !is_ordered(column)) match->is_exact = false, match->is_scattered = true;
    if (!found->is_converted) return true;
    match->key.conversion = column->type;
    match->key.test = !is_bound && is_time(column->encoding) ? TEST_BETWEEN
                                                             : inclusive(found->strategy);
    match->is_exact = false;
    return true;
}

// If the later columns of a row do not continue the path, the first ones give an inclusive bound.
static bool from_row(PlannerInfo *root, RelOptInfo *rel, const RowCompareExpr *row,
                     const int *positions, int count, Match *match) {
    const Table *table = rel->fdw_private;
    for (int i = 0; i < Min(count, list_length(row->opnos)) && !match->key.conversion; i++) {
        const Column *column = &table->columns[positions[i]];
        Condition found = {.collation = list_nth_oid(row->inputcollids, i)};
        if (!compares(root, rel, column, list_nth_oid(row->opnos, i), list_nth(row->largs, i),
                      list_nth(row->rargs, i), &found) ||
            (i > 0 && found.strategy != match->key.test) || !add_value(match, column, &found))
            break;
    }
    if (list_length(match->key.values) < list_length(row->opnos))
        match->key.test = inclusive(match->key.test), match->is_exact = false;
    match->is_scattered = true;
    return match->key.values != NIL;
}

static bool from_truth(RelOptInfo *rel, Expr *clause, const Column *column, Match *match) {
    bool is_true = !is_notclause(clause);
    if (IsA(clause, BooleanTest)) {
        BoolTestType type = ((BooleanTest *)clause)->booltesttype;
        if (type != IS_TRUE && type != IS_FALSE) return false;
        is_true = type == IS_TRUE, clause = ((BooleanTest *)clause)->arg;
    } else if (!is_true) {
        clause = get_notclausearg(clause);
    }
    if (column->encoding != AS_BOOLEAN || !is_column((Node *)clause, rel, column)) return false;
    match->key.test = TEST_EQUAL, match->key.values = list_make1(makeBoolConst(is_true, false));
    return true;
}

// PostgreSQL finds the fixed beginning of a pattern of LIKE, ILIKE, a regular expression or
// starts_with. Its first condition for an index is an equality, or a lower bound with that prefix.
static bool from_pattern(PlannerInfo *root, RelOptInfo *rel, Expr *clause, const Column *column,
                         Match *match) {
    if (!IsA(clause, OpExpr) && !IsA(clause, FuncExpr)) return false;
    List *arguments = IsA(clause, OpExpr) ? ((OpExpr *)clause)->args : ((FuncExpr *)clause)->args;
    Oid collation = exprInputCollation((Node *)clause);
    if (!OidIsValid(bytewise_family(column)) || list_length(arguments) != 2 ||
        !is_column(linitial(arguments), rel, column) ||
        encoding_of(exprType(linitial(arguments)), collation) != column->encoding)
        return false;
    Oid function =
        IsA(clause, OpExpr) ? get_opcode(((OpExpr *)clause)->opno) : ((FuncExpr *)clause)->funcid;
    Oid support = get_func_support(function);
    if (support != F_TEXTLIKE_SUPPORT && support != F_TEXTICLIKE_SUPPORT &&
        support != F_TEXTREGEXEQ_SUPPORT && support != F_TEXTICREGEXEQ_SUPPORT &&
        support != F_TEXT_STARTS_WITH_SUPPORT)
        return false;
    SupportRequestIndexCondition request = {
        .type = T_SupportRequestIndexCondition, .root = root, .funcid = function,
        .node = (Node *)clause, .opfamily = bytewise_family(column),
        .indexcollation = OidIsValid(collation) ? C_COLLATION_OID : InvalidOid};
    List *conditions = (List *)OidFunctionCall1(support, PointerGetDatum(&request));
    if (conditions == NIL) return false;
    OpExpr *first = linitial_node(OpExpr, conditions);
    bool is_whole = get_op_opfamily_strategy(first->opno, request.opfamily) == TEST_EQUAL;
    match->key.test = is_whole ? TEST_EQUAL : TEST_PREFIX;
    match->key.values = list_make1(lsecond(first->args)), match->is_exact = false;
    return true;
}

// `positions` has the columns of the path from the one that is tested.
static Match *match_of(PlannerInfo *root, RelOptInfo *rel, RestrictInfo *clause,
                       const int *positions, int count) {
    const Column *column = &((Table *)rel->fdw_private)->columns[positions[0]];
    Expr *expression = clause->clause;
    Match match = {.clause = clause, .is_exact = true};
    Condition found;
    if (IsA(expression, NullTest)) {
        NullTest *test = (NullTest *)expression;
        if (test->argisrow || !is_column((Node *)test->arg, rel, column)) return NULL;
        match.key.test = test->nulltesttype == IS_NULL ? TEST_NULL : TEST_NOT_NULL;
        if (match.key.test == TEST_NOT_NULL && column->is_not_null) return NULL;
    } else if (IsA(expression, RowCompareExpr)) {
        if (!from_row(root, rel, (RowCompareExpr *)expression, positions, count, &match))
            return NULL;
    } else if (has_conjunction(clause)) {
        List *equalities = choices_of(root, rel, clause, column, &found);
        if (!equalities || !add_value(&match, column, &found)) return NULL;
        match.part = make_orclause(get_actual_clauses(equalities)), match.is_exact = false;
    } else if (from_operator(root, rel, clause, column, &found)) {
        if (!add_value(&match, column, &found)) return NULL;
    } else if (!from_truth(rel, expression, column, &match) &&
               !from_pattern(root, rel, expression, column, &match)) {
        return NULL;
    }
    return memcpy(palloc(sizeof(Match)), &match, sizeof(Match));
}

bool narrows(PlannerInfo *root, RelOptInfo *rel, RestrictInfo *clause, const Column *column) {
    int position = column - ((Table *)rel->fdw_private)->columns;
    return match_of(root, rel, clause, &position, 1);
}

// A unique index in the first format has no entry for a row with a NULL.
static bool misses_nulls(const Table *table, const MartletPath *path, int element) {
    return path->is_unique && !path->clauses.has_equal_nulls && !path->has_null_rows &&
           !table->columns[path->columns[element]].is_not_null;
}

static bool has_known_length(const KeyTest *test) {
    Node *list = linitial(test->values);
    return IsA(list, Const) || (IsA(list, ArrayExpr) && !((ArrayExpr *)list)->multidims);
}

// Adds a test to `access`. Returns false if the test's list would make too many combinations.
static bool add_match(PlannerInfo *root UNUSED, Access *access, Match *match) {
    if (match->key.is_list) {
        double length = estimate_list_length(root, linitial(match->key.values));
        bool are_known = has_known_length(&match->key);
        ListCell *cell;
        foreach (cell, access->tests)
            are_known &= !((KeyTest *)lfirst(cell))->is_list || has_known_length(lfirst(cell));
        if (access->has_list && (!are_known || access->probes * length > COMBINATIONS_MAX))
            return false;
        access->probes *= length, access->has_list = true;
    }
    access->tests = lappend(access->tests, &match->key);
    access->used = lappend(access->used, match->part ? (void *)match->part : match->clause);
    if (match->is_exact) access->clauses = lappend(access->clauses, match->clause);
    if (match->is_scattered) access->scattered = lappend(access->scattered, match->clause);
    return true;
}

// In `(a, b) IN ((1, 2), (3, 4))`, each value of b belongs to one of a.
static void add_pair(Access *access, Match *match) {
    match->key.test = TEST_PAIRED;
    access->tests = lappend(access->tests, &match->key);
    llast(access->used) = match->clause;
    access->equal_count++;
}

Access *partial_access(PlannerInfo *root, RelOptInfo *rel, int number, List *clauses) {
    const Table *table = rel->fdw_private;
    const MartletPath *path = &table->description.paths[number];
    Access *access = palloc0(sizeof(Access));
    access->path = number, access->probes = 1, access->offered = clauses;
    List *limits = NIL;
    const Match *previous = NULL;
    ListCell *cell;
    for (int i = 0; i < path->column_count && access->equal_count == i; i++) {
        Match *equal = NULL;
        List *equalities = NIL;
        foreach (cell, clauses) {
            Match *match =
                match_of(root, rel, lfirst(cell), path->columns + i, path->column_count - i);
            if (!match || (match->key.test == TEST_NULL && misses_nulls(table, path, i))) continue;
            match->key.element = i;
            if (match->key.test != TEST_EQUAL && match->key.test != TEST_NULL) {
                limits = lappend(limits, match);
                continue;
            }
            equalities = lappend(equalities, match->clause);
            if (!equal || !match->key.is_list ||
                (equal->key.is_list && previous && previous->clause == match->clause))
                equal = match;
        }
        if (equal && equal->part && previous && previous->clause == equal->clause)
            add_pair(access, equal);
        else if (equal && add_match(root, access, equal))
            access->equal_count++;
        previous = equal;
        // A condition that repeats the chosen one must not seem to discard most rows.
        foreach (cell, access->equal_count > i && equal->is_exact ? equalities : NIL)
            if (lfirst(cell) != equal->clause &&
                predicate_implied_by(list_make1(lfirst_node(RestrictInfo, cell)->clause),
                                     list_make1(equal->clause), false))
                access->used = lcons(lfirst(cell), access->used);
    }
    if (is_lookup(table, access)) return access;
    foreach (cell, limits) add_match(root, access, lfirst(cell));
    return access;
}

static bool excludes_nulls(RelOptInfo *rel, const Column *column, List *clauses) {
    NullTest *test = makeNode(NullTest);
    test->arg = column->expression ? (Expr *)column->expression : (Expr *)variable_of(rel, column);
    test->nulltesttype = IS_NOT_NULL;
    return predicate_implied_by(list_make1(test), clauses, false);
}

Access *choose_access(PlannerInfo *root, RelOptInfo *rel, int number, List *clauses) {
    Table *table = rel->fdw_private;
    const MartletPath *path = &table->description.paths[number];
    if (!path->is_ready || !predicate_implied_by(table->predicates[number], clauses, false))
        return NULL;
    Access *access = partial_access(root, rel, number, clauses);
    // A test excludes NULL only from its first element.
    int tested = access->equal_count;
    ListCell *cell;
    foreach (cell, access->tests) tested = Max(tested, ((KeyTest *)lfirst(cell))->element + 1);
    for (int i = tested; i < path->column_count; i++)
        if (misses_nulls(table, path, i) &&
            !excludes_nulls(rel, &table->columns[path->columns[i]], clauses))
            return NULL;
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
    return access->equal_count == path->column_count && has_unique_values(path, access->tests);
}
