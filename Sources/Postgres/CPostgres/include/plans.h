// What the files that plan and execute a scan share.
#ifndef MARTLET_PLANS_H
#define MARTLET_PLANS_H

#include "extension.h"

#include "access/stratnum.h"
#include "commands/explain.h"

#pragma GCC visibility push(hidden)

// A ForeignScan's fdw_private has five lists of integers: the members below, a column and a test
// for each filter, the outputs, a column for each equality, and the KeyTests. The outputs are the
// numbers of the needed attributes, or for an aggregation a column and a Function for each result.
// Its fdw_exprs are the values of the KeyTests, and a value for each filter and each equality.
enum {
    PLAN_RELATION,
    PLAN_KIND,
    PLAN_PATH,
    PLAN_EQUAL_COUNT,
    PLAN_UNORDERED, // see MartletSelection
    PLAN_IS_REVERSE,
    PLAN_ORDER_COUNT, // this and the next three are a MartletOrder
    PLAN_DESCENDING,
    PLAN_NULLS_FIRST,
    PLAN_TEXT,
    PLAN_LIMIT,
    PLAN_IS_EXACT, // the path selects exactly the rows that the conditions select
    PLAN_IS_PART,  // the last condition of the plan is Access.part
    PLAN_READS_AHEAD,
    PLAN_LOCKS_AHEAD, // no function can tell that a FOR clause locks several rows at once
    PLAN_MEMBERS
};

typedef enum { SCAN_OF_ROWS, SCAN_FOR_COUNT, SCAN_FOR_AGGREGATES } ScanKind;

static inline int planned(const ForeignScan *plan, int member) {
    return list_nth_int(linitial(plan->fdw_private), member);
}
static inline List *planned_filters(const ForeignScan *plan) { return lsecond(plan->fdw_private); }
static inline List *planned_outputs(const ForeignScan *plan) { return lthird(plan->fdw_private); }
static inline List *planned_equalities(const ForeignScan *plan) {
    return lfourth(plan->fdw_private);
}
static inline List *planned_key_tests(const ForeignScan *plan) { return llast(plan->fdw_private); }
// How many of the expressions belong to the path.
static inline int path_value_count(const ForeignScan *plan) {
    return list_length(plan->fdw_exprs) - list_length(planned_filters(plan)) / 2 -
           list_length(planned_equalities(plan));
}

// A comparison of a column with a value that is fixed during a scan.
typedef struct {
    Expr *value;
    MartletTest strategy; // one of a B-tree, or TEST_NOT_EQUAL
    bool is_list;
    // Whether the type of the value has other key segments than that of the column.
    bool is_converted;
    Oid collation;
} Condition;

// A condition on the keys of a path. A comparison of rows has several values, for this element and
// the following ones. The only value of a list is an array of alternatives.
typedef struct {
    int element;
    MartletTest test;
    bool is_list;
    // The type to which the last value has to be converted, if any.
    Oid conversion;
    List *values;
} KeyTest;

// How a table is read.
typedef struct {
    ScanKind kind;
    int path;
    // The first `equal_count` tests each fix one element. The others limit those and the next one.
    List *tests;
    int equal_count;
    // The product of the lengths of the lists, and whether there is any.
    double probes;
    bool has_list;
    // The conditions that narrow the path, those that the path and the filters fulfil exactly, and
    // those that divide it into several ranges without a list.
    List *used, *clauses, *scattered;
    bool is_reverse;
    MartletOrder order;
    List *filters, *filter_values;
    // For one scan of a union: the condition that excludes the rows of the other scans.
    Expr *part;
    // For a count or an aggregation: its results, their Functions, and the conditions of HAVING.
    List *results, *outputs, *having;
    // The conditions from which the tests were chosen.
    List *offered;
} Access;

// Conditions.c
bool is_column(Node *node, RelOptInfo *rel, const Column *column);
// Whether a clause compares a column, with the operators of its type, with a value that is fixed
// during a scan and has the same key segments.
bool is_comparison(PlannerInfo *root, RelOptInfo *rel, RestrictInfo *clause, const Column *column,
                   Condition *result);
// Whether a clause can narrow a path that begins with this column.
bool narrows(PlannerInfo *root, RelOptInfo *rel, RestrictInfo *clause, const Column *column);
Access *partial_access(PlannerInfo *root, RelOptInfo *rel, int path, List *clauses);
// The same, but NULL if the path may lack a selected row.
Access *choose_access(PlannerInfo *root, RelOptInfo *rel, int path, List *clauses);
bool is_exact(RelOptInfo *rel, const Access *access, List *clauses);
bool is_lookup(const Table *table, const Access *access);

// Planner.c
// How many entries a scan reads.
double estimate_access(PlannerInfo *root, RelOptInfo *rel, const Access *access, Cost *startup,
                       Cost *total);

// Orders.c
// Whether the key segments of a column sort like its values.
bool is_ordered(const Column *column);
// Whether a scan can order a column by the bytes of its text.
bool sorts_as_text(const Column *column, Oid collation);
uint32 unordered_elements(const Table *table, int path);
Var *variable_of(RelOptInfo *rel, const Column *column);
// The path keys of the ascending order, as far as a join or the query has a use for them.
List *ascending_order(PlannerInfo *root, RelOptInfo *rel, const Access *access);
// Returns the first of these path keys that the scan can provide, and makes it do so.
List *order_by(RelOptInfo *rel, Access *access, List *wanted);

// Selections.c
// Returns the integers for a plan, and appends the values.
List *flatten_key_tests(List *tests, List **values);
List *key_tests_of(const ForeignScan *plan);
// Whether tests that fix all elements of a path select one row for each combination of values.
bool has_unique_values(const MartletPath *path, List *tests);
// `values` has an ExprState for each value of the tests.
MartletSelection evaluate_selection(List *tests, uint32 unordered, List *values,
                                    ExprContext *context);
void explain_selection(const ForeignScan *plan, const Table *table, ExplainState *es);

// Lookahead.c
typedef struct Lookahead Lookahead;
// Whether no function could tell that rows are read before the plan needs them.
bool may_read_ahead(PlannerInfo *root);
// The same for rows that are also locked.
bool may_lock_ahead(PlannerInfo *root);
// Call this while the executor starts a scan that depends on outer rows.
void request_lookahead(EState *estate);
TupleTableSlot *next_ahead(Lookahead *lookahead);

// Scans.c
bool is_martlet_scan(const PlanState *node);
// Notes what the scan will read with the current parameters. `read_ahead` then reads all that.
void select_ahead(ForeignScanState *node, bool needs_one_row);
void read_ahead(ForeignScanState *node);
// Makes a scan return its rows through a lookahead, which has to call the returned function.
ExecProcNodeMtd divert_rows(ForeignScanState *node, Lookahead *lookahead);

// Unions.c
void add_union_paths(PlannerInfo *root, RelOptInfo *rel);

// Statistics.c
// Gives a table its size, unless ANALYZE has found about the present one.
void estimate_size(PlannerInfo *root, RelOptInfo *rel);
// The entries that the tests and the predicate of a path select.
double estimate_entries(PlannerInfo *root, RelOptInfo *rel, const Access *access);

// Filters.c
const char *symbol_of(MartletTest test);
// Whether an expression has a parameter that the plan computes.
bool has_outer_value(Node *node, void *context);
// Whether a query to the nodes pays for a scan with these values.
bool suits_query(PlannerInfo *root, RelOptInfo *rel, const Access *access);
// The position of a column in the description, or -1 for any other expression.
int position_of(Node *node, RelOptInfo *rel);
// Returns the share of the scanned rows that the filters probably pass.
Selectivity add_filters(PlannerInfo *root, RelOptInfo *rel, Access *access);
bool needs_whole_rows(const Table *table, List *attributes);
void send_filters(ForeignScanState *node, MartletRef scan, List *values, bool needs_whole_rows);
// Returns the columns that the clauses compare with one value, and appends these values.
List *find_equalities(PlannerInfo *root, RelOptInfo *rel, List *clauses, List **values);
void send_equalities(ForeignScanState *node, MartletRef scan, List *values);
void explain_filters(const ForeignScan *plan, const Table *table, ExplainState *es);
const char *value_for_explain(Node *value);

// CatalogViews.c
bool is_incomplete_catalog(const RangeTblEntry *entry);
bool may_name_catalog(const char *source);
// Completes the catalogs in place, so `statement` must be the copy that Redirects.c has made.
Node *complete_catalogs(Node *statement);
bool may_read_own_view(const char *name);
// Whether the current role may not call a function.
bool is_forbidden(Oid function, void *context);
// The function martlet.to_regclass, or InvalidOid in a database without the extension.
Oid own_to_regclass(void);

// CatalogUses.c
bool has_constant(Node *node, char *word);
bool is_size_function(Oid function);
// Whether the statement needs a relation in PostgreSQL for each row of this entry of pg_class.
bool opens_relations(Node *statement, const RangeTblEntry *catalog, bool has_exact_name);
// A constant with the type of a column, which is a name or a text.
Const *constant_like(const Node *column, const char *text);
// Returns conditions without columns, of which one is true if the statement looks for `word` in
// this column of the catalog.
List *requests_for(const char *word, const char *usual, Node *statement,
                   const RangeTblEntry *catalog, AttrNumber column);

// Aggregates.c
void add_aggregate_path(PlannerInfo *root, UpperRelationKind stage, RelOptInfo *input,
                        RelOptInfo *output, void *extra);
// Fills `groups` with tuples in the given context. Returns false if PostgreSQL has to aggregate.
bool fetch_groups(ForeignScanState *node, const Table *table, MartletRef scan,
                  MemoryContext context, List **groups);

#pragma GCC visibility pop
#endif
