// The conditions on other columns than those of a path, which the nodes evaluate during a scan.
// PostgreSQL checks each row again, so a filter may pass too much. It must never drop a row that
// its condition selects, so only types whose equality and order the nodes share are compared.
#include "plans.h"

#include "access/sysattr.h"
#include "catalog/pg_operator.h"
#include "optimizer/optimizer.h"
#include "utils/array.h"
#include "utils/pg_locale.h"
#include "utils/ruleutils.h"

// Rows below which a scan is no slower than a query, which needs a request for its version first.
#define QUERY_ROWS_MIN 100
// Rows from which a subquery asks the nodes for each outer row. A scan of fewer is kept.
#define REPEATED_QUERY_ROWS_MIN 1000

static const struct {
    const char *name, *symbol;
} tests[] = {
    [BTLessStrategyNumber] = {"lt", "<"},
    [BTLessEqualStrategyNumber] = {"le", "<="},
    [BTEqualStrategyNumber] = {"eq", "="},
    [BTGreaterEqualStrategyNumber] = {"ge", ">="},
    [BTGreaterStrategyNumber] = {"gt", ">"},
    [TEST_NOT_EQUAL] = {"ne", "<>"},
    [TEST_IN] = {"in", "= ANY"},
    [TEST_PREFIX] = {"prefix", "^@"},
    [TEST_NULL] = {"is_null", "IS NULL"},
    [TEST_NOT_NULL] = {"not_null", "IS NOT NULL"},
    [TEST_BETWEEN] = {NULL, "="},
    [TEST_PAIRED] = {NULL, "="},
};

const char *symbol_of(MartletTest test) { return tests[test].symbol; }

typedef struct {
    int column, test;
    Expr *value;
    bool is_exact;
} Filter;

bool has_outer_value(Node *node, void *context) {
    if (!node) return false;
    if (IsA(node, Param)) return ((Param *)node)->paramkind == PARAM_EXEC;
    return expression_tree_walker(node, has_outer_value, context);
}

bool suits_query(PlannerInfo *root, RelOptInfo *rel, const Access *access) {
    Table *table = rel->fdw_private;
    if (!pushes_down || is_lookup(table, access)) return false;
    // A query has columns of its own with these names.
    if (get_attnum(table->oid, "_key") || get_attnum(table->oid, "_version")) return false;
    Cost startup, total;
    double rows = estimate_access(root, rel, access, &startup, &total);
    bool is_analyzed = rel->pages > 0;
    ListCell *cell;
    foreach (cell, rel->baserestrictinfo)
        if (root->parent_root && has_outer_value((Node *)((RestrictInfo *)lfirst(cell))->clause, 0))
            return is_analyzed && rows >= REPEATED_QUERY_ROWS_MIN;
    return rows >= QUERY_ROWS_MIN;
}

int position_of(Node *node, RelOptInfo *rel) {
    Table *table = rel->fdw_private;
    for (int i = 0; i < table->description.column_count; i++)
        if (is_column(node, rel, &table->columns[i])) return i;
    return -1;
}

// The nodes do not tell JSON's null from a missing member, but a jsonb column does.
static bool from_null_test(RelOptInfo *rel, NullTest *test, Filter *filter) {
    *filter = (Filter){position_of((Node *)test->arg, rel),
                       test->nulltesttype == IS_NULL ? TEST_NULL : TEST_NOT_NULL,
                       (Expr *)makeBoolConst(false, true), true};
    return !test->argisrow && filter->column >= 0 &&
           ((Table *)rel->fdw_private)->columns[filter->column].encoding != AS_JSON;
}

static bool from_boolean(RelOptInfo *rel, Expr *clause, Filter *filter) {
    bool is_negated = is_notclause(clause);
    *filter = (Filter){position_of((Node *)(is_negated ? get_notclausearg(clause) : clause), rel),
                       BTEqualStrategyNumber, (Expr *)makeBoolConst(!is_negated, false), true};
    return filter->column >= 0 &&
           ((Table *)rel->fdw_private)->columns[filter->column].encoding == AS_BOOLEAN;
}

static bool from_pattern(RelOptInfo *rel, OpExpr *like, Filter *filter) {
    int position = position_of(linitial(like->args), rel);
    Const *pattern = lsecond(like->args);
    if (position < 0 || ((Table *)rel->fdw_private)->columns[position].encoding != AS_TEXT ||
        encoding_of(TEXTOID, like->inputcollid) != AS_TEXT || !IsA(pattern, Const) ||
        pattern->constisnull)
        return false;
    const char *chars = TextDatumGetCString(pattern->constvalue);
    int length = strcspn(chars, "%_\\");
    Datum start = PointerGetDatum(cstring_to_text_with_len(chars, length));
    Const *prefix = makeConst(TEXTOID, -1, pattern->constcollid, -1, start, false, false);
    *filter = (Filter){position, TEST_PREFIX, (Expr *)prefix, strcmp(chars + length, "%") == 0};
    return length > 0;
}

static bool from_comparison(PlannerInfo *root, RelOptInfo *rel, RestrictInfo *clause,
                            Filter *filter) {
    Table *table = rel->fdw_private;
    for (int i = 0; i < table->description.column_count; i++) {
        Condition found;
        if (!table->description.columns[i].is_comparable ||
            !is_comparison(root, rel, clause, &table->columns[i], &found))
            continue;
        *filter = (Filter){i, found.is_list ? TEST_IN : found.strategy, found.value, true};
        bool is_order = found.strategy != BTEqualStrategyNumber && found.strategy != TEST_NOT_EQUAL;
        if (table->columns[i].encoding == AS_TEXT)
            return !is_order || (OidIsValid(found.collation) && lc_collate_is_c(found.collation));
        if (table->columns[i].encoding != AS_PADDED) return true;
        // A stored value may end with spaces, which do not count.
        if (filter->test != BTEqualStrategyNumber) return false;
        *filter = (Filter){i, TEST_PREFIX, found.value, false};
        return true;
    }
    return false;
}

static bool from_clause(PlannerInfo *root, RelOptInfo *rel, RestrictInfo *clause, Filter *filter) {
    Expr *expression = clause->clause;
    if (IsA(expression, NullTest)) return from_null_test(rel, (NullTest *)expression, filter);
    if (IsA(expression, OpExpr) && ((OpExpr *)expression)->opno == OID_TEXT_LIKE_OP)
        return from_pattern(rel, (OpExpr *)expression, filter);
    return from_boolean(rel, expression, filter) || from_comparison(root, rel, clause, filter);
}

Selectivity add_filters(PlannerInfo *root, RelOptInfo *rel, Access *access) {
    List *used = NIL;
    ListCell *cell;
    access->clauses = list_copy(access->clauses);
    foreach (cell, rel->baserestrictinfo) {
        Filter filter;
        if (is_exact(rel, access, list_make1(lfirst(cell))) ||
            !from_clause(root, rel, lfirst(cell), &filter))
            continue;
        access->filters = lappend_int(lappend_int(access->filters, filter.column), filter.test);
        access->filter_values = lappend(access->filter_values, filter.value);
        if (filter.is_exact) access->clauses = lappend(access->clauses, lfirst(cell));
        used = lappend(used, lfirst(cell));
    }
    return clauselist_selectivity(root, used, rel->relid, JOIN_INNER, NULL);
}

// A query returns neither the members that are no columns, which an UPDATE keeps, nor JSON's null.
bool needs_whole_rows(const Table *table, List *attributes) {
    for (int i = 0; i < table->description.column_count; i++)
        if (table->columns[i].encoding == AS_JSON &&
            (list_member_int(attributes, 0) ||
             list_member_int(attributes, table->columns[i].number)))
            return true;
    return list_member_int(attributes, SelfItemPointerAttributeNumber);
}

static int cells_of_list(Datum list, MartletCell **cells) {
    ArrayType *array = DatumGetArrayTypeP(list);
    *cells = palloc(sizeof(MartletCell) * ArrayGetNItems(ARR_NDIM(array), ARR_DIMS(array)));
    ArrayIterator elements = array_create_iterator(array, 0, NULL);
    Datum value;
    bool is_null;
    int count = 0;
    while (array_iterate(elements, &value, &is_null)) {
        CHECK_FOR_INTERRUPTS();
        (*cells)[count++] = condition_cell(ARR_ELEMTYPE(array), value, is_null);
    }
    return count;
}

void send_filters(ForeignScanState *node, MartletRef scan, List *values, bool needs_whole_rows) {
    ForeignScan *plan = (ForeignScan *)node->ss.ps.plan;
    List *filters = planned_filters(plan);
    for (int i = 0; i < list_length(filters) / 2; i++) {
        ExprState *expression = list_nth(values, path_value_count(plan) + i);
        int test = list_nth_int(filters, 2 * i + 1), count = 1;
        bool is_null;
        Datum value = ExecEvalExpr(expression, node->ss.ps.ps_ExprContext, &is_null);
        MartletCell only = {0}, *cells = &only;
        if (test != TEST_IN)
            only = condition_cell(exprType((Node *)expression->expr), value, is_null);
        else if (!is_null)
            count = cells_of_list(value, &cells);
        require(martlet_scan_filter(scan, list_nth_int(filters, 2 * i), tests[test].name, cells,
                                    count, needs_whole_rows));
    }
}

// Whether a value is a constant or a parameter of the statement. Evaluating any other expression
// might fail, although no row would have needed its value.
static bool is_given(Expr *value) {
    while (IsA(value, RelabelType)) value = ((RelabelType *)value)->arg;
    return IsA(value, Const) || (IsA(value, Param) && ((Param *)value)->paramkind == PARAM_EXTERN);
}

// Equalities filter nothing. They tell LockedReads which rows cannot have mattered, also in a small
// table and for types that the nodes do not compare.
List *find_equalities(PlannerInfo *root, RelOptInfo *rel, List *clauses, List **values) {
    Table *table = rel->fdw_private;
    List *columns = NIL;
    ListCell *cell;
    foreach (cell, clauses)
        for (int i = 0; i < table->description.column_count; i++) {
            const Column *column = &table->columns[i];
            Condition found;
            if (column->encoding == AS_JSON || column->encoding == AS_OTHER ||
                !is_comparison(root, rel, lfirst(cell), column, &found) || found.is_list ||
                found.strategy != BTEqualStrategyNumber || !is_given(found.value))
                continue;
            columns = lappend_int(columns, i);
            *values = lappend(*values, found.value);
        }
    return columns;
}

void send_equalities(ForeignScanState *node, MartletRef scan, List *values) {
    List *columns = planned_equalities((ForeignScan *)node->ss.ps.plan);
    if (columns == NIL || !martlet_has_strict_row_lock()) return;
    for (int i = 0; i < list_length(columns); i++) {
        ExprState *expression = list_nth(values, list_length(values) - list_length(columns) + i);
        bool is_null;
        Datum value = ExecEvalExpr(expression, node->ss.ps.ps_ExprContext, &is_null);
        MartletCell cell = condition_cell(exprType((Node *)expression->expr), value, is_null);
        require(martlet_scan_note_equality(scan, list_nth_int(columns, i), &cell));
    }
}

// A parameter can only be named with the plan's ancestors, which the callback for EXPLAIN lacks.
const char *value_for_explain(Node *value) {
    return IsA(value, Const) ? deparse_expression(value, NIL, false, false) : "?";
}

void explain_filters(const ForeignScan *plan, const Table *table, ExplainState *es) {
    List *filters = planned_filters(plan);
    StringInfo text = makeStringInfo();
    for (int i = 0; i < list_length(filters) / 2; i++) {
        const char *name = table->description.columns[list_nth_int(filters, 2 * i)].name;
        int test = list_nth_int(filters, 2 * i + 1);
        Node *value = list_nth(plan->fdw_exprs, path_value_count(plan) + i);
        appendStringInfo(text, "%s%s %s", i ? " AND " : "", quote_identifier(name),
                         tests[test].symbol);
        if (test != TEST_NULL && test != TEST_NOT_NULL)
            appendStringInfo(text, test == TEST_IN ? " (%s)" : " %s", value_for_explain(value));
    }
    if (text->len) ExplainPropertyText("Martlet Filter", text->data, es);
}
