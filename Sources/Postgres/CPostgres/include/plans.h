// What the files that plan and execute a scan share.
#ifndef MARTLET_PLANS_H
#define MARTLET_PLANS_H

#include "extension.h"

#include "access/stratnum.h"
#include "commands/explain.h"

#pragma GCC visibility push(hidden)

// A ForeignScan's fdw_private has four lists of integers: the members below, a column and a Test
// for each filter, the outputs, and a column for each equality. The outputs are the numbers of the
// needed attributes, or for an aggregation a column and a Function for each result. Its fdw_exprs
// are the values of the first columns of the path, the bounds of the next one, and a value for each
// filter and each equality.
enum {
    PLAN_RELATION,
    PLAN_KIND,
    PLAN_PATH,
    PLAN_EQUAL_COUNT,
    PLAN_LIST_POSITION,  // the value that is an array of alternatives, or -1
    PLAN_LOWER_STRATEGY, // a B-tree strategy, or 0
    PLAN_UPPER_STRATEGY,
    PLAN_IS_REVERSE,
    PLAN_SORTS_TEXT,
    PLAN_LIMIT,
    PLAN_IS_EXACT, // the path selects exactly the rows that the conditions select
    PLAN_IS_PART,  // the last condition of the plan is Access.part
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
// How many of the expressions belong to the path.
static inline int path_value_count(const ForeignScan *plan) {
    return list_length(plan->fdw_exprs) - list_length(planned_filters(plan)) / 2 -
           list_length(planned_equalities(plan));
}

// The first five are the strategies of a B-tree.
typedef enum {
    TEST_NOT_EQUAL = BTMaxStrategyNumber + 1,
    TEST_IN,
    TEST_PREFIX,
    TEST_NULL,
    TEST_NOT_NULL,
} Test;

// A comparison of a column with a value that is fixed during a scan.
typedef struct {
    Expr *value;
    int strategy; // or TEST_NOT_EQUAL
    bool is_list;
    Oid collation;
} Condition;

// How a table is read.
typedef struct {
    ScanKind kind;
    int path, list_position, lower_strategy, upper_strategy;
    List *values;
    Expr *lower, *upper;
    // The conditions that the path and the filters fulfil exactly.
    List *clauses;
    bool is_reverse, sorts_text;
    List *filters, *filter_values;
    // For one scan of a union: the condition that excludes the rows of the other scans.
    Expr *part;
    // For a count or an aggregation: its results, their Functions, and the conditions of HAVING.
    List *results, *outputs, *having;
} Access;

// Planner.c
bool is_column(Node *node, RelOptInfo *rel, const Column *column);
bool is_comparison(PlannerInfo *root, RelOptInfo *rel, RestrictInfo *clause, const Column *column,
                   Condition *result);
Access *partial_access(PlannerInfo *root, RelOptInfo *rel, int path, List *clauses);
// The same, but NULL if the path may lack a selected row.
Access *choose_access(PlannerInfo *root, RelOptInfo *rel, int path, List *clauses);
bool is_exact(RelOptInfo *rel, const Access *access, List *clauses);
bool is_lookup(const Table *table, const Access *access);
// How many entries a scan reads.
double estimate_access(PlannerInfo *root, RelOptInfo *rel, const Access *access, Cost *startup,
                       Cost *total);

// Orders.c
// Whether the key segments of a column sort like its values.
bool is_ordered(const Column *column);
Var *variable_of(RelOptInfo *rel, const Column *column);
// Returns the useful path keys, and sets `sorts_text` if they need it.
List *order_of(PlannerInfo *root, RelOptInfo *rel, Access *access);

// Unions.c
void add_union_paths(PlannerInfo *root, RelOptInfo *rel);

// Statistics.c
// The size of a table that has not been analyzed.
double estimate_rows(PlannerInfo *root, RelOptInfo *rel);

// Filters.c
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
// Changes the copy in which the calls of functions have been redirected.
Node *complete_catalogs(Node *statement);
bool may_read_own_view(const char *name);
// Whether the current role may not call a function.
bool is_forbidden(Oid function, void *context);
// InvalidOid before version 1.4.
Oid own_to_regclass(void);

// CatalogUses.c
bool has_constant(Node *node, char *word);
bool is_size_function(Oid function);
// Whether the statement needs a relation in PostgreSQL for each row of this entry of pg_class.
bool opens_relations(Node *statement, const RangeTblEntry *catalog, bool has_exact_name);
// A constant with the type of a column, which is a name or a text.
Const *constant_like(const Node *column, const char *text);
// Conditions without columns. One is true if the statement looks for the word in this column.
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
