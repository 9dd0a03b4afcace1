// What the planner knows about a table: its unique keys, its size, and that of a selection.
//
// Autovacuum analyzes no foreign table. So the nodes are asked where a guess could spoil a plan.
#include "plans.h"

#include "commands/defrem.h"
#include "optimizer/optimizer.h"
#include "optimizer/paths.h"
#include "optimizer/plancat.h"
#include "utils/typcache.h"
#include "storage/lmgr.h"
#include "utils/snapmgr.h"

// The assumed size of a table that is empty or was not measured.
#define DEFAULT_ROWS 10000
// A small table may grow while its plans are kept, so it counts as large enough for its indexes.
#define ESTIMATED_ROWS_MIN 1000
// The statistics of a small table are outdated when it seems this much larger.
#define GROWTH_MAX 8
// A path that probably selects at most this share of its table wins without a measurement.
#define NARROW_SHARE 0.02
// The entries that a measurement counts at first, and at most: one page.
#define COUNTED_MIN 128
#define COUNTED_MAX 10000
// The measurements for one table of a statement. Each arm of a long OR would want one.
#define MEASURES_MAX 8
// A selection with more entries than were counted probably has this many times more.
#define UNCOUNTED_FACTOR 4
// The assumed entries for one outer row of a join, without statistics.
#define ENTRIES_PER_OUTER_ROW 10

typedef struct {
    int path;
    // The conditions as in Access, and those of their values that the path can test.
    List *offered, *used, *values;
    int limit;
    MartletMeasure size;
} Measure;

static get_relation_info_hook_type next_relation_info;

// The planner makes no paths from the indexes of a foreign table, and opens no hypothetical one.
static IndexOptInfo *unique_index(RelOptInfo *rel, const Table *table, const MartletPath *path) {
    IndexOptInfo *index = makeNode(IndexOptInfo);
    int count = index->ncolumns = index->nkeycolumns = path->column_count;
    index->rel = rel;
    index->unique = index->immediate = index->hypothetical = true;
    index->indexkeys = palloc(sizeof(int) * count);
    index->opfamily = palloc(sizeof(Oid) * count);
    index->opcintype = palloc(sizeof(Oid) * count);
    index->indexcollations = palloc(sizeof(Oid) * count);
    for (int i = 0; i < count; i++) {
        const Column *column = &table->columns[path->columns[i]];
        TypeCacheEntry *type = lookup_type_cache(column->type, TYPECACHE_BTREE_OPFAMILY);
        index->indexkeys[i] = column->number;
        index->opfamily[i] = type->btree_opf;
        index->opcintype[i] = type->btree_opintype;
        index->indexcollations[i] = column->collation;
    }
    return index;
}

static int add_column(Table *table, Column column, int *count) {
    table->columns = repalloc(table->columns, sizeof(Column) * (*count + 1));
    table->columns[*count] = column;
    return (*count)++;
}

// The position of the column that stands for an element of an index. An expression gets a further
// column behind those of the table, so that the planner treats both alike.
static int element_position(Table *table, Node *element, int *count) {
    for (int i = 0; IsA(element, Var) && i < table->description.column_count; i++)
        if (table->columns[i].number == ((Var *)element)->varattno) return i;
    return add_column(table, column_for(element), count);
}

static void add_expressions(Table *table, MartletPath *path, Index entry, int *count) {
    const MartletTexts texts = path->clauses.expressions;
    int *positions = palloc(sizeof(int) * texts.count);
    for (int i = 0; i < texts.count; i++) {
        Node *element = read_expression(table->oid, texts.texts[i], entry);
        positions[i] = element_position(table, element, count);
    }
    path->columns = positions;
    path->column_count = texts.count;
}

// A number gets a further column too, because the row key or another index may not sort it.
static void add_sorted_numbers(Table *table, MartletPath *path, int *count) {
    int *positions = palloc(sizeof(int) * path->column_count);
    for (int i = 0; i < path->column_count; i++) {
        Column column = table->columns[path->columns[i]];
        column.is_sorted_number = column.encoding == AS_DECIMAL || column.encoding == AS_FLOAT32 ||
                                  column.encoding == AS_FLOAT64;
        positions[i] = path->columns[i];
        if (column.is_sorted_number) positions[i] = add_column(table, column, count);
    }
    path->columns = positions;
}

static void describe_relation(PlannerInfo *root, Oid oid, bool is_parent, RelOptInfo *rel) {
    if (next_relation_info) next_relation_info(root, oid, is_parent, rel);
    // Redirects.c has missed this scan, which would read the exhausted local sequence.
    if (is_martlet_sequence(oid) && (int)rel->relid != root->parse->resultRelation)
        refuse("locking a sequence, or reading it in an inlined function",
               "Omit FOR UPDATE, or declare the function VOLATILE.");
    if (!rel->fdwroutine || rel->fdwroutine->ExecForeignTruncate != truncate_tables) return;
    Relation relation = table_open(oid, NoLock);
    Table *table = rel->fdw_private = open_table(relation);
    table_close(relation, NoLock);
    table->predicates = palloc0(sizeof(List *) * table->description.path_count);
    int column_count = table->description.column_count;
    for (int i = 0; i < table->description.path_count; i++) {
        MartletPath *path = &table->description.paths[i];
        path->is_ready &= has_own_locale(&path->clauses);
        if (!path->is_ready) continue;
        table->predicates[i] = read_predicate(oid, path->clauses.predicate, rel->relid);
        if (path->clauses.encodings.count > 0)
            add_expressions(table, path, rel->relid, &column_count);
        else if (path->is_unique && !path->clauses.predicate)
            rel->indexlist = lappend(rel->indexlist, unique_index(rel, table, path));
        if (path->sorts_numbers) add_sorted_numbers(table, path, &column_count);
    }
}

static bool is_join(PlannerInfo *root) {
    return bms_membership(root->all_baserels) == BMS_MULTIPLE;
}

static bool has_lookup(PlannerInfo *root, RelOptInfo *rel) {
    Table *table = rel->fdw_private;
    for (int number = 0; number < table->description.path_count; number++) {
        Access *access = choose_access(root, rel, number, rel->baserestrictinfo);
        if (access && is_lookup(table, access)) return true;
    }
    return false;
}

// Whether a scan has all conditions and the order of a query, and so stops at its limit.
static bool serves_page(PlannerInfo *root, RelOptInfo *rel, Access access) {
    return root->limit_tuples > 0 && root->query_pathkeys && !is_join(root) &&
           !list_difference_ptr(rel->baserestrictinfo, access.used) &&
           list_length(order_by(rel, &access, root->query_pathkeys)) ==
               list_length(root->query_pathkeys);
}

// Measures a selection. Its size is unknown if one of its values is, as in a generic plan.
static MartletMeasure measure(PlannerInfo *root, RelOptInfo *rel, const Access *access, int limit) {
    Table *table = rel->fdw_private;
    List *values = NIL, *constants = NIL;
    flatten_key_tests(access->tests, &values);
    ListCell *cell;
    foreach (cell, table->measures) {
        const Measure *known = lfirst(cell);
        // Two indexes have equally many entries for the same tests, unless one is partial.
        bool is_alike = known->path == access->path ||
                        (!table->predicates[known->path] && !table->predicates[access->path]);
        if (is_alike && equal(known->used, access->used) && equal(known->values, values) &&
            (known->limit >= limit || known->size.is_complete || !known->size.is_known))
            return known->size;
    }
    if (list_length(table->measures) == MEASURES_MAX) return (MartletMeasure){0};
    foreach (cell, values) {
        Node *value = estimate_expression_value(root, lfirst(cell));
        if (!IsA(value, Const)) return (MartletMeasure){0};
        constants = lappend(constants, ExecInitExpr((Expr *)value, NULL));
    }
    Measure *new = palloc(sizeof(Measure));
    *new = (Measure){access->path, access->offered, access->used, values, limit, {0}};
    table->measures = lappend(table->measures, new);
    ExprContext *context = CreateStandaloneExprContext();
    MartletSelection selection = evaluate_selection(
        access->tests, unordered_elements(table, access->path), constants, context);
    require(martlet_measure(table->description.id, access->path, &selection, limit,
                            limit == COUNTED_MAX, &new->size));
    FreeExprContext(context, true);
    return new->size;
}

// Whether a join, or the outer query of a subquery, supplies a value for an equality.
static bool is_probed(const Access *access) {
    for (int i = 0; i < access->equal_count; i++) {
        Node *values = (Node *)((KeyTest *)list_nth(access->tests, i))->values;
        if (contain_var_clause(values) || has_outer_value(values, NULL)) return true;
    }
    return false;
}

static Selectivity indexed_share(PlannerInfo *root, RelOptInfo *rel, const Access *access) {
    List *predicate = ((Table *)rel->fdw_private)->predicates[access->path];
    return predicate_implied_by(predicate, access->used, false)
               ? 1
               : clauselist_selectivity(root, predicate, rel->relid, JOIN_INNER, NULL);
}

static Selectivity guessed_share(PlannerInfo *root, RelOptInfo *rel, const Access *access) {
    return clauselist_selectivity(root, access->used, rel->relid, JOIN_INNER, NULL) *
           indexed_share(root, rel, access);
}

static bool is_narrowed(RelOptInfo *rel, const Access *access) {
    return access->tests || ((Table *)rel->fdw_private)->predicates[access->path];
}

// Whether a guess would have to decide between this path and one that is not a full scan.
static bool has_rival(PlannerInfo *root, RelOptInfo *rel, const Access *access) {
    for (int number = 0; number < ((Table *)rel->fdw_private)->description.path_count; number++) {
        // For an arm of an OR, the same path without the tests of that arm is a rival too.
        List *clauses = number == access->path ? rel->baserestrictinfo : access->offered;
        Access *other = choose_access(root, rel, number, clauses);
        if (!other || (number == access->path && equal(other->used, access->used))) continue;
        if (is_narrowed(rel, other) ||
            (root->limit_tuples > 0 && order_by(rel, other, root->query_pathkeys)))
            return true;
    }
    return false;
}

// Whether one path wins at any size of the table.
static bool has_clear_winner(PlannerInfo *root, RelOptInfo *rel) {
    if (has_lookup(root, rel)) return true;
    if (is_join(root) || root->parent_root) return false;
    for (int number = 0; number < ((Table *)rel->fdw_private)->description.path_count; number++) {
        Access *access = choose_access(root, rel, number, rel->baserestrictinfo);
        if (!access) continue;
        if (serves_page(root, rel, *access)) return true;
        if (number > 0 && is_narrowed(rel, access) &&
            ((guessed_share(root, rel, access) <= NARROW_SHARE && !has_rival(root, rel, access)) ||
             measure(root, rel, access, COUNTED_MIN).is_complete))
            return true;
    }
    return false;
}

// A node reads up to a few megabytes for an estimate, so it is only asked if that can matter.
void estimate_size(PlannerInfo *root, RelOptInfo *rel) {
    double analyzed = rel->tuples;
    if (analyzed > ESTIMATED_ROWS_MIN) return;
    int64_t rows = 0;
    if (analyzed <= 0) rel->tuples = DEFAULT_ROWS, rel->pages = 0;
    if (analyzed > 0 ? !has_lookup(root, rel) : !has_clear_winner(root, rel))
        require(martlet_estimate_rows(((Table *)rel->fdw_private)->description.id, &rows));
    if (rows > 0 && (analyzed <= 0 || rows > Max(analyzed * GROWTH_MAX, ESTIMATED_ROWS_MIN)))
        rel->tuples = Max(rows, ESTIMATED_ROWS_MIN), rel->pages = 0;
}

// A measurement costs a round trip, which only a choice between plans can repay.
static bool is_worth_measuring(PlannerInfo *root, RelOptInfo *rel, const Access *access,
                               Selectivity share) {
    if (!is_narrowed(rel, access) || rel->tuples <= ESTIMATED_ROWS_MIN || has_lookup(root, rel))
        return false;
    // A long page of an index may seem dearer than a rival, although it ends after a few rows.
    if (serves_page(root, rel, *access))
        return root->limit_tuples > COUNTED_MIN && access->path > 0 && has_rival(root, rel, access);
    if (!is_join(root) && ((Table *)rel->fdw_private)->description.path_count == 1) return false;
    if (share > NARROW_SHARE) return true;
    return rel->pages == 0 && (is_join(root) || root->parent_root || has_rival(root, rel, access));
}

// Without statistics, a measurement counts until the selection is too large to be narrow, or has
// far more entries than a limit needs. With statistics, it only detects a selection that is tiny.
static int entries_to_count(PlannerInfo *root, RelOptInfo *rel, const Access *access) {
    double entries = rel->pages > 0 ? 0 : rel->tuples * NARROW_SHARE;
    if (root->limit_tuples > 0) entries = Min(entries, root->limit_tuples / NARROW_SHARE);
    entries = Min(Max(entries, COUNTED_MIN), COUNTED_MAX);
    // A rival of a path that has been counted only has to turn out larger. The arms of an OR are no
    // rivals of each other.
    double counted = -1;
    ListCell *cell;
    foreach (cell, ((Table *)rel->fdw_private)->measures) {
        const Measure *known = lfirst(cell);
        if (known->size.is_complete && !list_difference_ptr(known->offered, access->offered))
            counted = Max(counted, known->size.counted);
    }
    return counted < 0 ? entries : Min(entries, UNCOUNTED_FACTOR * counted + COUNTED_MIN / 2);
}

double estimate_entries(PlannerInfo *root, RelOptInfo *rel, const Access *access) {
    Selectivity share = guessed_share(root, rel, access);
    double guess = rel->tuples * share;
    if (is_probed(access))
        return rel->pages > 0 ? guess : Min(guess, ENTRIES_PER_OUTER_ROW * access->probes);
    if (!is_worth_measuring(root, rel, access, share)) return guess;
    MartletMeasure size = measure(root, rel, access, entries_to_count(root, rel, access));
    if (size.is_complete) return size.counted;
    if (size.share > 0) guess = rel->tuples * indexed_share(root, rel, access) * Min(size.share, 1);
    return Min(Max(size.counted * UNCOUNTED_FACTOR, guess), rel->tuples);
}

// The options that this file does not read concern only local files.
static bool is_vacuum_option(const char *name) {
    static const char *const known[] = {
        "analyze", "buffer_usage_limit", "disable_page_skipping", "freeze", "full", "index_cleanup",
        "parallel", "process_main", "process_toast", "skip_database_stats", "skip_locked",
        "truncate", "verbose"};
    for (size_t i = 0; i < lengthof(known); i++)
        if (strcmp(name, known[i]) == 0) return true;
    return false;
}

static void vacuum_or_skip(RangeVar *name, bool is_full, bool skips_locked) {
    Oid oid = RangeVarGetRelid(name, NoLock, false);
    LOCKMODE mode = is_full ? AccessExclusiveLock : ShareUpdateExclusiveLock;
    bool is_owner = has_privs_of_role(GetUserId(), owner_of(oid));
    if (is_owner && (!skips_locked || ConditionalLockRelationOid(oid, mode)))
        vacuum_table(name, is_full);
    else
        ereport(WARNING, errmsg("skipping vacuum of \"%s\"", name->relname),
                errhint("Repeat it %s.", is_owner ? "when the table is free" : "as the owner"));
}

// PostgreSQL's VACUUM skips a foreign table together with its analysis. It still gets an invalid
// statement, and reports it.
bool handle_vacuum(const Command *command, VacuumStmt *statement) {
    VacuumStmt *analysis = makeNode(VacuumStmt);
    bool analyzes = false, is_full = false, skips_locked = false;
    ListCell *cell;
    foreach (cell, statement->is_vacuumcmd ? statement->options : NIL) {
        DefElem *option = lfirst(cell);
        if (!is_vacuum_option(option->defname)) return false;
        if (strcmp(option->defname, "skip_locked") == 0) skips_locked = defGetBoolean(option);
        if (strcmp(option->defname, "analyze") == 0) analyzes = defGetBoolean(option);
        if (strcmp(option->defname, "full") == 0) is_full = defGetBoolean(option);
        if (strcmp(option->defname, "verbose") == 0 || strcmp(option->defname, "skip_locked") == 0)
            analysis->options = lappend(analysis->options, option);
    }
    if (!statement->is_vacuumcmd || !may_commit) return false;
    foreach (cell, statement->rels) {
        VacuumRelation *named = lfirst(cell);
        if (named->va_cols && !analyzes) return false;
        if (!is_martlet_table(RangeVarGetRelid(named->relation, NoLock, true))) continue;
        analysis->rels = lappend(analysis->rels, named);
        statement->rels = foreach_delete_current(statement->rels, cell);
    }
    if (analysis->rels == NIL) return false;
    foreach (cell, analysis->rels)
        vacuum_or_skip(lfirst_node(VacuumRelation, cell)->relation, is_full, skips_locked);
    if (analyzes) {
        PushActiveSnapshot(GetTransactionSnapshot());
        run_locally(command, analysis);
        // An analysis of several tables has its own transactions.
        if (ActiveSnapshotSet()) PopActiveSnapshot();
    }
    // The memory of the statement has to outlast the transactions of VACUUM.
    MemoryContextSwitchTo(GetMemoryChunkContext(statement));
    if (statement->rels != NIL) run_locally(command, statement);
    return true;
}

void install_statistics_hook(void) {
    next_relation_info = get_relation_info_hook;
    get_relation_info_hook = describe_relation;
}
