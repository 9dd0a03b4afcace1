// Lets the nodes count, sum and group the rows of one table.
//
// Whether they can is only known during the execution: the transaction may have written the table,
// or a node may refuse. So PostgreSQL's own aggregation is planned as the child of the scan, and
// runs in its place then.
#include "plans.h"

#include "access/htup_details.h"
#include "catalog/pg_namespace.h"
#include "mb/pg_wchar.h"
#include "optimizer/optimizer.h"
#include "optimizer/pathnode.h"
#include "optimizer/prep.h"
#include "optimizer/tlist.h"
#include "utils/selfuncs.h"

// The cost of a row that stays on its node, compared with one that is sent.
#define REMOTE_SHARE 0.5
// The most cells that one result needs: an average has a sum, a count and two for the range.
#define CELLS_PER_RESULT 4

typedef enum { GROUP, COUNT, SUM, MINIMUM, MAXIMUM, AVERAGE } Function;

static const char *const function_names[] = {NULL, "count", "sum", "min", "max", "avg"};

static Function function_of(const Aggref *aggregate) {
    if (get_func_namespace(aggregate->aggfnoid) != PG_CATALOG_NAMESPACE) return GROUP;
    const char *name = get_func_name(aggregate->aggfnoid);
    for (Function function = COUNT; function <= AVERAGE; function++)
        if (strcmp(name, function_names[function]) == 0) return function;
    return GROUP;
}

static bool can_aggregate(const Table *table, Function function, int position, Node *argument) {
    const Column *column = &table->columns[position];
    if (function == COUNT) return column->encoding != AS_JSON;
    // A cast may change the order, as from integer to oid.
    if (!table->description.columns[position].is_comparable ||
        getBaseType(exprType(argument)) != column->type)
        return false;
    if (column->encoding == AS_INTEGER || column->encoding == AS_DECIMAL) return true;
    return (function == MINIMUM || function == MAXIMUM) &&
           (column->encoding == AS_DATE || column->encoding == AS_TIMESTAMP);
}

static bool add_output(RelOptInfo *rel, Node *result, List *groups, Access *access) {
    Table *table = rel->fdw_private;
    Function function = GROUP;
    int position = position_of(result, rel);
    if (IsA(result, Aggref)) {
        Aggref *aggregate = (Aggref *)result;
        function = function_of(aggregate);
        if (function == GROUP || aggregate->aggfilter || aggregate->aggdistinct ||
            aggregate->aggorder)
            return false;
        if (!aggregate->aggstar) {
            Node *argument = (Node *)linitial_node(TargetEntry, aggregate->args)->expr;
            position = position_of(argument, rel);
            if (position < 0 || !can_aggregate(table, function, position, argument)) return false;
        }
    } else if (!IsA(result, Var) || position < 0 || !list_member(groups, result) ||
               !table->description.columns[position].is_comparable) {
        return false;
    }
    access->outputs = lappend_int(lappend_int(access->outputs, position), function);
    return true;
}

static bool only_counts_rows(const Access *access) {
    for (int i = 0; i < list_length(access->outputs); i += 2)
        if (list_nth_int(access->outputs, i) >= 0) return false;
    return true;
}

static bool is_plain_aggregation(PlannerInfo *root, RelOptInfo *input) {
    if (input->reloptkind != RELOPT_BASEREL || !input->fdw_private || IS_DUMMY_REL(input) ||
        input->lateral_relids || root->parse->groupingSets || root->hasPseudoConstantQuals ||
        !grouping_is_hashable(grouping_of(root)))
        return false;
    // A grouping by constants alone still returns no row for an empty table.
    if (root->parse->groupClause && !grouping_of(root)) return false;
    // The recheck of a changed row would take a scan without a table for a join.
    for (PlannerInfo *level = root; level; level = level->parent_root)
        if (level->parse->commandType != CMD_SELECT || level->parse->rowMarks) return false;
    return true;
}

static Path *local_aggregation(PlannerInfo *root, RelOptInfo *input, RelOptInfo *output,
                               const Access *access, double groups) {
    PathTarget *target = create_empty_pathtarget();
    add_new_columns_to_pathtarget(target, access->results);
    AggClauseCosts costs = {0};
    get_agg_clause_costs(root, AGGSPLIT_SIMPLE, &costs);
    List *grouping = grouping_of(root);
    return (Path *)create_agg_path(root, output, input->cheapest_total_path, target,
                                   grouping ? AGG_HASHED : AGG_PLAIN, AGGSPLIT_SIMPLE, grouping,
                                   NIL, &costs, groups);
}

void add_aggregate_path(PlannerInfo *root, UpperRelationKind stage, RelOptInfo *input,
                        RelOptInfo *output, void *extra) {
    if (stage != UPPERREL_GROUP_AGG || !is_plain_aggregation(root, input)) return;
    List *clauses = input->baserestrictinfo;
    Access *access = choose_access(root, input, 0, clauses);
    if (!access) return;
    List *groups = get_sortgrouplist_exprs(grouping_of(root), root->processed_tlist);
    access->having = (List *)((GroupPathExtraData *)extra)->havingQual;
    List *used = pull_var_clause((Node *)list_concat_copy(output->reltarget->exprs, access->having),
                                 PVC_INCLUDE_AGGREGATES | PVC_INCLUDE_WINDOWFUNCS |
                                     PVC_INCLUDE_PLACEHOLDERS);
    access->results = list_concat_unique(list_concat_unique(NIL, groups), used);
    ListCell *cell;
    foreach (cell, access->results)
        if (!add_output(input, lfirst(cell), groups, access)) return;
    if (access->results == NIL) return;

    Cost cost = 0, startup;
    double count = 1;
    Path *local = NULL;
    access->kind = SCAN_FOR_COUNT;
    if (!only_counts_rows(access) || !is_exact(input, access, clauses)) {
        // A query has one range, so filters take the place of the tests that would divide it.
        Access *whole =
            partial_access(root, input, 0, list_difference_ptr(clauses, access->scattered));
        whole->results = access->results, whole->outputs = access->outputs;
        whole->having = access->having, access = whole;
        if (access->has_list || !suits_query(root, input, access)) return;
        estimate_access(root, input, access, &startup, &cost);
        cost = startup + (cost - startup) * REMOTE_SHARE;
        add_filters(root, input, access);
        if (!is_exact(input, access, clauses)) return;
        access->kind = SCAN_FOR_AGGREGATES;
        count = estimate_num_groups(root, groups, input->rows, NULL, NULL);
        local = local_aggregation(root, input, output, access, count);
    }
    output->fdw_private = input->fdw_private;
    add_path(output, (Path *)create_foreign_upper_path(root, output, output->reltarget, count, cost,
                                                       cost, NIL, local, list_make1(access)));
}

// The nodes do not know the narrower limits of a column. PostgreSQL's own aggregation then finds
// the row that exceeds them, or joins the groups that differ only by trailing spaces.
static bool fits(const Column *column, const MartletCell *cell) {
    if (cell->kind == CELL_NULL) return true;
    if (column->type == INT2OID) return cell->integer == (int16)cell->integer;
    if (column->type == INT4OID) return cell->integer == (int32)cell->integer;
    if (column->encoding != AS_TEXT && column->encoding != AS_PADDED) return true;
    if (column->encoding == AS_PADDED && cell->length > 0 && cell->bytes[cell->length - 1] == ' ')
        return false;
    return column->modifier < 0 ||
           pg_mbstrlen_with_len(cell->bytes, cell->length) <= column->modifier - VARHDRSZ;
}

// Returns the number of cells of a result. The first is its value, or for an average its sum.
static int request(const Table *table, Function function, int position, MartletAggregate *cells) {
    int count = 0;
    cells[count++] =
        (MartletAggregate){function_names[function == AVERAGE ? SUM : function], position};
    if (function == AVERAGE) cells[count++] = (MartletAggregate){"count", position};
    Oid type = position < 0 ? InvalidOid : table->columns[position].type;
    if (function != GROUP && (type == INT2OID || type == INT4OID)) {
        cells[count++] = (MartletAggregate){"min", position};
        cells[count++] = (MartletAggregate){"max", position};
    }
    return count;
}

static Datum result_of(const Table *table, Function function, int position, Oid type,
                       const MartletCell *cells) {
    if (function == COUNT) return Int64GetDatum(cells[0].integer);
    if (function != SUM && function != AVERAGE) return datum_of(&table->columns[position], cells);
    Datum sum = DirectFunctionCall3(numeric_in, CStringGetDatum(cells[0].bytes), 0,
                                    Int32GetDatum(-1));
    if (function == SUM) return type == INT8OID ? DirectFunctionCall1(numeric_int8, sum) : sum;
    return DirectFunctionCall2(numeric_div, sum,
                               DirectFunctionCall1(int8_numeric, Int64GetDatum(cells[1].integer)));
}

bool fetch_groups(ForeignScanState *node, const Table *table, MartletRef scan,
                  MemoryContext context, List **groups) {
    List *outputs = planned_outputs((ForeignScan *)node->ss.ps.plan);
    TupleDesc shape = node->ss.ss_ScanTupleSlot->tts_tupleDescriptor;
    MartletAggregate *wanted = palloc(sizeof(MartletAggregate) * CELLS_PER_RESULT * shape->natts);
    int *starts = palloc(sizeof(int) * shape->natts), width = 0;
    for (int i = 0; i < shape->natts; i++) {
        starts[i] = width;
        width += request(table, list_nth_int(outputs, 2 * i + 1), list_nth_int(outputs, 2 * i),
                         wanted + width);
    }
    MartletGroups found;
    require(martlet_scan_aggregate(scan, wanted, width, &found));
    if (!found.cells) return false;
    for (int64 i = 0; i < (int64)found.count * width; i++) {
        const char *operation = wanted[i % width].operation;
        bool is_stored =
            !operation || strcmp(operation, "min") == 0 || strcmp(operation, "max") == 0;
        if (is_stored && !fits(&table->columns[wanted[i % width].column], &found.cells[i]))
            return false;
    }
    Datum *values = palloc0(sizeof(Datum) * shape->natts);
    bool *nulls = palloc(sizeof(bool) * shape->natts);
    for (int group = 0; group < found.count; group++) {
        CHECK_FOR_INTERRUPTS();
        for (int i = 0; i < shape->natts; i++) {
            const MartletCell *cells = found.cells + (int64)group * width + starts[i];
            if (!(nulls[i] = cells->kind == CELL_NULL))
                values[i] = result_of(table, list_nth_int(outputs, 2 * i + 1),
                                      list_nth_int(outputs, 2 * i),
                                      TupleDescAttr(shape, i)->atttypid, cells);
        }
        MemoryContext outer = MemoryContextSwitchTo(context);
        *groups = lappend(*groups, heap_form_tuple(shape, values, nulls));
        MemoryContextSwitchTo(outer);
    }
    return true;
}
