// The planner hooks: they give ON CONFLICT its indexes, redirect some functions, and refuse
// system columns, which would have no meaning. They also turn off the JIT compiler.
#include "imports.h"

#include "access/sysattr.h"
#include "foreign/foreign.h"
#include "jit/jit.h"
#include "optimizer/optimizer.h"
#include "optimizer/planner.h"
#include "parser/parsetree.h"

static planner_hook_type next_planner;
static create_upper_paths_hook_type next_upper_paths;

static bool refuse_system_columns(Node *node, List *queries);

// Only the RETURNING clause gets to see which relation its query writes.
static bool refuse_in_query(Query *query, List *outer) {
    Query rest = *query;
    rest.returningList = NIL;
    rest.resultRelation = 0;
    return refuse_system_columns((Node *)query->returningList, lcons(query, list_copy(outer))) ||
           query_tree_walker(&rest, refuse_system_columns, lcons(&rest, list_copy(outer)), 0);
}

// `queries` contains the enclosing queries, the innermost first.
static bool refuse_system_columns(Node *node, List *queries) {
    if (!node) return false;
    if (IsA(node, Query)) return refuse_in_query((Query *)node, queries);
    if (!IsA(node, Var)) return expression_tree_walker(node, refuse_system_columns, queries);
    Var *var = (Var *)node;
    if (var->varattno >= 0) return false;
    const Query *query = list_nth(queries, var->varlevelsup);
    // Writes.c supplies xmax to an INSERT, because applications tell insertions from updates by it.
    if (var->varattno == MaxTransactionIdAttributeNumber && query->commandType == CMD_INSERT &&
        var->varno == query->resultRelation)
        return false;
    RangeTblEntry *entry = rt_fetch(var->varno, query->rtable);
    if (is_martlet_sequence(entry->relid) ||
        (is_martlet_table(entry->relid) && var->varattno != TableOidAttributeNumber))
        refuse("system columns such as ctid and xmax", "Identify a row by its primary key.");
    return false;
}

static List *written_relations(const Query *query) {
    List *relations = NIL;
    if (query->resultRelation > 0)
        relations = list_make1_oid(rt_fetch(query->resultRelation, query->rtable)->relid);
    ListCell *cell;
    foreach (cell, query->hasModifyingCTE ? query->cteList : NIL) {
        const Node *part = lfirst_node(CommonTableExpr, cell)->ctequery;
        relations = list_concat(relations, written_relations((const Query *)part));
    }
    return relations;
}

// The planner already casts constants to the types of their columns.
static PlannedStmt *run_planner(Query *query, const char *text, int options,
                                ParamListInfo parameters) {
    MemoryContext context = CurrentMemoryContext;
    List *const written = written_relations(query);
    PlannedStmt *volatile plan = NULL;
    PG_TRY();
    {
        plan = (next_planner ? next_planner : standard_planner)(query, text, options, parameters);
    }
    PG_CATCH();
    {
        rethrow_unless_outdated(written, context);
    }
    PG_END_TRY();
    return plan;
}

static PlannedStmt *plan_query(Query *query, const char *text, int options,
                               ParamListInfo parameters) {
    const Query *original = query;
    if (OidIsValid(get_foreign_data_wrapper_oid("martlet", true))) {
        check_dump_query(query, text);
        refuse_system_columns((Node *)query, NIL);
        query = (Query *)redirect_functions((Node *)query);
    }
    PlannedStmt *plan = run_planner(query, text, options, parameters);
    // The rights of the role decide which catalogs are completed.
    plan->dependsOnRole |= query != original;
    // PostgreSQL compiles a plan with a high cost, which takes hundreds of milliseconds. Here the
    // cost stands for requests and for guessed sizes, and compiling saves neither.
    ListCell *cell;
    foreach (cell, plan->relationOids)
        if (plan->jitFlags != PGJIT_NONE &&
            (is_martlet_table(lfirst_oid(cell)) ||
             get_rel_namespace(lfirst_oid(cell)) == get_namespace_oid("martlet", true)))
            plan->jitFlags = PGJIT_NONE;
    return plan;
}

static bool has_expressions(Oid relation, const MartletPath *path, List *elements, Index entry) {
    List *wanted = NIL, *indexed = NIL;
    ListCell *cell;
    foreach (cell, elements) {
        InferenceElem *element = lfirst(cell);
        if (OidIsValid(element->infercollid) || OidIsValid(element->inferopclass)) return false;
        wanted = lappend(wanted, element->expr);
    }
    for (int i = 0; i < path->clauses.expressions.count; i++)
        indexed =
            lappend(indexed, read_expression(relation, path->clauses.expressions.texts[i], entry));
    return list_difference(wanted, indexed) == NIL && list_difference(indexed, wanted) == NIL;
}

static bool has_elements(const Table *table, const MartletPath *path, List *elements, Index entry) {
    if (path->clauses.encodings.count > 0)
        return has_expressions(table->oid, path, elements, entry);
    Bitmapset *wanted = NULL, *indexed = NULL;
    ListCell *cell;
    foreach (cell, elements) {
        InferenceElem *element = lfirst(cell);
        if (!IsA(element->expr, Var) || ((Var *)element->expr)->varattno <= 0 ||
            OidIsValid(element->infercollid) || OidIsValid(element->inferopclass))
            return false;
        wanted = bms_add_member(wanted, ((Var *)element->expr)->varattno);
    }
    for (int i = 0; i < path->column_count; i++)
        indexed = bms_add_member(indexed, table->columns[path->columns[i]].number);
    return bms_equal(wanted, indexed);
}

// PostgreSQL would look for the conflict target among the local indexes, and a foreign table has
// none. So the target is removed, and the numbers of its paths take the place of its predicate.
// They are constants, because the query around a write in WITH walks this tree again.
static void resolve_conflict_target(OnConflictExpr *clause, Oid oid, Index entry) {
    Relation relation = table_open(oid, NoLock);
    Table *table = open_table(relation);
    table_close(relation, NoLock);
    List *arbiters = NIL;
    const char *name =
        OidIsValid(clause->constraint) ? get_constraint_name(clause->constraint) : NULL;
    for (int number = 0; number < table->description.path_count; number++) {
        const MartletPath *path = &table->description.paths[number];
        if (!path->is_unique || !path->is_ready) continue;
        if (clause->arbiterElems != NIL &&
            !predicate_implied_by(read_predicate(oid, path->clauses.predicate, entry),
                                  (List *)clause->arbiterWhere, false))
            continue;
        if (name ? strcmp(name, path->name) == 0
                 : clause->arbiterElems == NIL ||
                       has_elements(table, path, clause->arbiterElems, entry))
            arbiters = lappend(arbiters, makeConst(INT4OID, -1, InvalidOid, sizeof(int32),
                                                   Int32GetDatum(number), false, true));
    }
    if (arbiters == NIL && (clause->arbiterElems != NIL || OidIsValid(clause->constraint)))
        ereport(ERROR, errcode(ERRCODE_INVALID_COLUMN_REFERENCE),
                errmsg("there is no unique or exclusion constraint matching the ON CONFLICT "
                       "specification"));
    clause->arbiterElems = NIL;
    clause->constraint = InvalidOid;
    clause->arbiterWhere = (Node *)arbiters;
}

static void finish_paths(PlannerInfo *root, UpperRelationKind stage, RelOptInfo *input,
                         RelOptInfo *output, void *extra) {
    if (next_upper_paths) next_upper_paths(root, stage, input, output, extra);
    if (stage != UPPERREL_FINAL || !root->parse->onConflict) return;
    Oid relation = rt_fetch(root->parse->resultRelation, root->parse->rtable)->relid;
    if (is_martlet_table(relation))
        resolve_conflict_target(root->parse->onConflict, relation, root->parse->resultRelation);
}

void install_query_hooks(void) {
    next_planner = planner_hook;
    planner_hook = plan_query;
    next_upper_paths = create_upper_paths_hook;
    create_upper_paths_hook = finish_paths;
}
