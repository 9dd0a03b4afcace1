// Finds out what a statement does with the columns of a catalog, so that CatalogViews.c adds only
// rows that it can use. A use may be in another query than the catalog, such as outside a WITH.
#include "plans.h"

#include "catalog/pg_collation.h"
#include "catalog/pg_language.h"
#include "catalog/pg_proc.h"
#include "optimizer/optimizer.h"
#include "parser/parsetree.h"
#include "utils/fmgroids.h"
#include "utils/syscache.h"

typedef struct {
    const RangeTblEntry *catalog;
    Bitmapset *columns;
    // The queries around the current node, the innermost first.
    List *queries;
    // `expand` replaces the traced columns with `value`, if any, and notes them in `is_found`.
    const char *value;
    bool is_found;
    // The constants and parameters that `expand` has met.
    List *inputs;
    // The arguments and results of the walkers below.
    bool has_exact_name;
    const char *word, *usual;
    List *conditions;
} Trace;

static Node *expand(Node *node, Trace *trace);

Const *constant_like(const Node *column, const char *text) {
    Oid type = exprType(column);
    Datum value = getBaseType(type) == NAMEOID ? DirectFunctionCall1(namein, CStringGetDatum(text))
                                               : CStringGetTextDatum(text);
    return makeConst(type, exprTypmod(column), exprCollation(column), get_typlen(type), value,
                     false, false);
}

static Node *expand_in(List *queries, void *node, Trace *trace) {
    List *outer = trace->queries;
    trace->queries = queries;
    Node *result = expand(node, trace);
    trace->queries = outer;
    return result;
}

// Returns NULL if no single expression defines the column.
static Node *expand_output(Query *query, AttrNumber column, List *outer, Trace *trace) {
    List *queries = lcons(query, list_copy(outer));
    ListCell *cell;
    foreach (cell, query->setOperations ? query->rtable : NIL) {
        RangeTblEntry *arm = lfirst(cell);
        if (arm->rtekind == RTE_SUBQUERY) expand_output(arm->subquery, column, queries, trace);
    }
    TargetEntry *target = get_tle_by_resno(
        query->commandType == CMD_SELECT ? query->targetList : query->returningList, column);
    return target && !query->setOperations ? expand_in(queries, target->expr, trace) : NULL;
}

static Node *expand_column(const Var *column, Trace *trace) {
    List *queries = list_copy_tail(trace->queries, column->varlevelsup);
    if (queries == NIL || column->varattno <= 0) return NULL;
    RangeTblEntry *entry = rt_fetch(column->varno, linitial_node(Query, queries)->rtable);
    if (entry == trace->catalog) {
        if (!bms_is_member(column->varattno, trace->columns)) return NULL;
        trace->is_found = true;
        if (!trace->value) return NULL;
        return (Node *)constant_like((Node *)column, trace->value);
    }
    ListCell *cell;
    switch (entry->rtekind) {
    case RTE_SUBQUERY: return expand_output(entry->subquery, column->varattno, queries, trace);
    case RTE_JOIN:
        return expand_in(queries, list_nth(entry->joinaliasvars, column->varattno - 1), trace);
#if PG_MAJORVERSION_NUM >= 18
    case RTE_GROUP:
        return expand_in(queries, list_nth(entry->groupexprs, column->varattno - 1), trace);
#endif
    case RTE_VALUES:
        foreach (cell, entry->values_lists)
            expand_in(queries, list_nth(lfirst(cell), column->varattno - 1), trace);
        return NULL;
    case RTE_FUNCTION: expand_in(queries, entry->functions, trace); return NULL;
    case RTE_CTE:
        queries = entry->self_reference ? NIL : list_copy_tail(queries, entry->ctelevelsup);
        foreach (cell, queries ? linitial_node(Query, queries)->cteList : NIL) {
            CommonTableExpr *part = lfirst(cell);
            if (strcmp(part->ctename, entry->ctename) == 0)
                return expand_output((Query *)part->ctequery, column->varattno, queries, trace);
        }
        return NULL;
    default: return NULL;
    }
}

// Copies an expression, with the definitions of the columns that it takes from other queries.
static Node *expand(Node *node, Trace *trace) {
    if (!node) return NULL;
    if (IsA(node, Query)) {
        expand_output((Query *)node, 1, trace->queries, trace);
        return node;
    }
    if (IsA(node, Const) || (IsA(node, Param) && ((Param *)node)->paramkind == PARAM_EXTERN))
        trace->inputs = lappend(trace->inputs, node);
    if (!IsA(node, Var)) return expression_tree_mutator(node, expand, trace);
    Node *definition = expand_column((Var *)node, trace);
    return definition ? definition : node;
}

static bool uses_catalog(void *node, Trace *trace) {
    trace->is_found = false;
    expand(node, trace);
    return trace->is_found;
}

static bool walk_query(Query *query, bool (*walker)(Node *, Trace *), Trace *trace) {
    trace->queries = lcons(query, trace->queries);
    bool result = query_tree_walker(query, walker, trace, 0);
    trace->queries = list_delete_first(trace->queries);
    return result;
}

bool is_size_function(Oid function) {
    return function == F_PG_RELATION_SIZE_REGCLASS ||
           function == F_PG_RELATION_SIZE_REGCLASS_TEXT || function == F_PG_TABLE_SIZE ||
           function == F_PG_INDEXES_SIZE || function == F_PG_TOTAL_RELATION_SIZE;
}

// PostgreSQL's own functions accept a missing relation, except those that change an index. Those of
// extensions, such as pg_prewarm and pgstatindex, do not.
static bool needs_relation(Oid function) {
    return function == F_REGCLASS || function == F_GIN_CLEAN_PENDING_LIST ||
           function == F_BRIN_SUMMARIZE_NEW_VALUES || function == F_BRIN_SUMMARIZE_RANGE ||
           function == F_BRIN_DESUMMARIZE_RANGE ||
           (GetSysCacheOid1(PROCOID, Anum_pg_proc_prolang, function) == ClanguageId &&
            func_volatile(function) == PROVOLATILE_VOLATILE);
}

static bool inspects_relation(Oid function) {
    Oid *types;
    int count;
    get_func_signature(function, &types, &count);
    return function < FirstNormalObjectId && count > 0 && types[0] == REGCLASSOID;
}

static bool opens_relation(Node *node, Trace *trace) {
    if (!node) return false;
    if (IsA(node, Query)) return walk_query((Query *)node, opens_relation, trace);
    if (IsA(node, FuncExpr)) {
        FuncExpr *call = (FuncExpr *)node;
        if (call->args && needs_relation(call->funcid) && uses_catalog(linitial(call->args), trace))
            return true;
        if (inspects_relation(call->funcid) && IsA(linitial(call->args), RelabelType))
            return opens_relation((Node *)linitial_node(RelabelType, call->args)->arg, trace);
    }
    // For an index in Martlet, a cast of its name to regclass fails, and a cast of its number
    // prints no name, which a later statement would need. The second cast is accepted if the query
    // spells out the name of the index, because that program knows the name and wants the row.
    bool is_number = IsA(node, RelabelType) || IsA(node, ArrayCoerceExpr) || IsA(node, FuncExpr);
    bool is_cast = IsA(node, CoerceViaIO) || (is_number && !trace->has_exact_name);
    if (is_cast && (exprType(node) == REGCLASSOID || exprType(node) == REGCLASSARRAYOID) &&
        uses_catalog(node, trace))
        return true;
    return expression_tree_walker(node, opens_relation, trace);
}

bool opens_relations(Node *statement, const RangeTblEntry *catalog, bool has_exact_name) {
    Bitmapset *columns =
        bms_add_member(bms_make_singleton(Anum_pg_class_oid), Anum_pg_class_relname);
    return opens_relation(statement, &(Trace){catalog, columns, .has_exact_name = has_exact_name});
}

bool has_constant(Node *node, char *word) {
    if (!node) return false;
    if (IsA(node, Query))
        return query_tree_walker((Query *)node, has_constant, word, QTW_IGNORE_RANGE_TABLE);
    if (!IsA(node, Const)) return expression_tree_walker(node, has_constant, word);
    const Const *value = (Const *)node;
    if (value->constisnull) return false;
    if (value->consttype == CHAROID) return DatumGetChar(value->constvalue) == word[0] && !word[1];
    if (value->consttype == NAMEOID) return strcmp(DatumGetCString(value->constvalue), word) == 0;
    return (value->consttype == TEXTOID || value->consttype == VARCHAROID) &&
           strcmp(TextDatumGetCString(value->constvalue), word) == 0;
}

// Whether an expression has a value only at its own place in the statement.
static bool needs_its_place(Node *node, void *context) {
    if (!node) return false;
    switch (nodeTag(node)) {
    case T_Param: return ((Param *)node)->paramkind != PARAM_EXTERN;
    case T_ArrayCoerceExpr: return needs_its_place((Node *)((ArrayCoerceExpr *)node)->arg, context);
    case T_Const:
    case T_List:
    case T_ArrayExpr:
    case T_BoolExpr:
    case T_CoalesceExpr:
    case T_CoerceToDomain:
    case T_CoerceViaIO:
    case T_CollateExpr:
    case T_DistinctExpr:
    case T_FuncExpr:
    case T_OpExpr:
    case T_RelabelType:
    case T_ScalarArrayOpExpr: return expression_tree_walker(node, needs_its_place, context);
    default: return true;
    }
}

static Node *with_value(Node *comparison, const char *value, Trace *trace) {
    trace->value = value, trace->inputs = NIL;
    return expand(comparison, trace);
}

static Expr *differs(Node *one, Node *other) {
    return (Expr *)makeFuncExpr(F_BOOLNE, BOOLOID, list_make2(copyObject(one), other), InvalidOid,
                                InvalidOid, COERCE_EXPLICIT_CALL);
}

// Builds a test, never NULL, of whether the text of an input (also an array) contains the word.
static Expr *mentions(List *inputs, const char *word) {
    Const *pattern = makeConst(TEXTOID, -1, C_COLLATION_OID, -1,
                               CStringGetTextDatum(psprintf("%%%s%%", word)), false, false);
    List *tests = list_make1(makeBoolConst(false, false));
    ListCell *cell;
    foreach (cell, inputs) {
        if (get_typbyval(exprType(lfirst(cell)))) continue;
        CoerceViaIO *text = makeNode(CoerceViaIO);
        text->arg = copyObject(lfirst(cell)), text->location = -1;
        text->resulttype = TEXTOID, text->resultcollid = C_COLLATION_OID;
        tests = lappend(tests, makeFuncExpr(F_TEXTLIKE, BOOLOID, list_make2(text, pattern),
                                            InvalidOid, C_COLLATION_OID, COERCE_EXPLICIT_CALL));
    }
    BooleanTest *test = makeNode(BooleanTest);
    test->arg = make_orclause(tests), test->booltesttype = IS_TRUE, test->location = -1;
    return (Expr *)test;
}

// A comparison asks for the word if its result for the word differs from that for the usual value
// and that for an unknown one. A comparison with the rows of a join cannot be evaluated in advance,
// so the constants and parameters behind those rows decide.
static void add_condition(Node *comparison, Trace *trace) {
    Node *asked = with_value(comparison, trace->word, trace);
    if (needs_its_place(asked, NULL) || contain_volatile_functions(asked) ||
        expression_returns_set(asked)) {
        if (has_constant(linitial(trace->queries), (char *)trace->word))
            trace->conditions = lappend(trace->conditions, makeBoolConst(true, false));
        List *only = list_make2(mentions(trace->inputs, trace->word),
                                make_notclause(mentions(trace->inputs, trace->usual)));
        trace->conditions = lappend(trace->conditions, make_andclause(only));
        return;
    }
    List *both = list_make2(differs(asked, with_value(comparison, trace->usual, trace)),
                            differs(asked, with_value(comparison, "", trace)));
    trace->conditions = lappend(trace->conditions, make_andclause(both));
}

static bool find_comparisons(Node *node, Trace *trace) {
    if (!node) return false;
    if (IsA(node, Query)) return walk_query((Query *)node, find_comparisons, trace);
    bool is_call = IsA(node, OpExpr) || IsA(node, ScalarArrayOpExpr) || IsA(node, DistinctExpr) ||
                   IsA(node, FuncExpr);
    Node *compared = IsA(node, CaseExpr)                    ? (Node *)((CaseExpr *)node)->arg
                     : IsA(node, SubLink)                   ? ((SubLink *)node)->testexpr
                     : is_call && exprType(node) == BOOLOID ? node
                                                            : NULL;
    if (uses_catalog(compared, trace)) add_condition(node, trace);
    return expression_tree_walker(node, find_comparisons, trace);
}

List *requests_for(const char *word, const char *usual, Node *statement,
                   const RangeTblEntry *catalog, AttrNumber column) {
    Trace trace = {catalog, bms_make_singleton(column), .word = word, .usual = usual};
    find_comparisons(statement, &trace);
    return trace.conditions;
}
