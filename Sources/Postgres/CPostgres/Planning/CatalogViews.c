// Completes the catalogs that omit foreign tables, or their keys and indexes. The planner replaces
// each by its union with the view of the same name in the schema martlet. It also hides
// these views, which an application would take for its own tables.
#include "plans.h"

#include "access/sysattr.h"
#include "catalog/pg_collation.h"
#include "catalog/pg_proc.h"
#include "optimizer/optimizer.h"
#include "parser/parsetree.h"
#include "rewrite/rewriteManip.h"
#include "utils/fmgroids.h"
#include "utils/guc.h"

typedef struct {
    const char *name;
    // If the view's rows replace PostgreSQL's own, they are matched on KEY_schema and KEY_name.
    const char *key;
    // The column with the schema, if the catalog lists the extension's views.
    const char *schema;
} Catalog;

static const Catalog catalogs[] = {
    {"pg_tables", NULL, NULL},
    {"pg_indexes", NULL, NULL},
    {"pg_class", NULL, NULL},
    {"pg_views", NULL, "schemaname"},
    {"tables", "table", "table_schema"},
    {"views", NULL, "table_schema"},
    {"columns", NULL, "table_schema"},
    {"table_constraints", NULL, NULL},
    {"check_constraints", NULL, NULL},
    {"key_column_usage", NULL, NULL},
    {"constraint_table_usage", NULL, NULL},
    {"constraint_column_usage", NULL, NULL},
    {"referential_constraints", "constraint", NULL},
};

// The view of this name in the schema martlet, or InvalidOid before the extension is updated.
static Oid own_view(const char *name) {
    return get_relname_relid(name, get_namespace_oid("martlet", true));
}

// Besides lacking privileges, a session may be barred from all views, as that of pg_dump is.
bool may_read_own_view(const char *name) {
    Oid view = own_view(name);
    const char *restricted = GetConfigOption("restrict_nonsystem_relation_kind", true, false);
    return OidIsValid(view) && !(restricted && strcasestr(restricted, "view")) &&
           pg_namespace_aclcheck(get_rel_namespace(view), GetUserId(), ACL_USAGE) == ACLCHECK_OK &&
           pg_class_aclcheck(view, GetUserId(), ACL_SELECT) == ACLCHECK_OK;
}

bool is_forbidden(Oid function, void *context UNUSED) {
    return pg_proc_aclcheck(function, GetUserId(), ACL_EXECUTE) != ACLCHECK_OK;
}

// A view reads relations as its owner, but calls functions as the current role.
static bool calls_forbidden(Node *node, void *context) {
    if (!node) return false;
    if (IsA(node, Query)) return query_tree_walker((Query *)node, calls_forbidden, context, 0);
    return check_functions_in_node(node, is_forbidden, context) ||
           expression_tree_walker(node, calls_forbidden, context);
}

// The table or view that an entry reads.
static Oid relation_of(const RangeTblEntry *entry) {
    if (PG_MAJORVERSION_NUM >= 17 || entry->rtekind != RTE_SUBQUERY) return entry->relid;
    // The rewriter leaves the view as the first entry of its own query. In a query that only reads
    // the view, that entry is a subquery, which may have kept the view's id too.
    RangeTblEntry *first = entry->subquery->rtable ? linitial(entry->subquery->rtable) : NULL;
    bool is_view = first && first->rtekind == RTE_RELATION && first->relkind == RELKIND_VIEW;
    return is_view ? first->relid : InvalidOid;
}

static const Catalog *catalog_with(Oid relation) {
    if (!OidIsValid(relation) || relation >= FirstNormalObjectId) return NULL;
    const char *name = get_rel_name(relation);
    for (size_t i = 0; name && i < lengthof(catalogs); i++)
        if (strcmp(name, catalogs[i].name) == 0)
            return catalogs[i].schema || OidIsValid(own_view(name)) ? &catalogs[i] : NULL;
    return NULL;
}

bool is_incomplete_catalog(const RangeTblEntry *entry) { return catalog_with(relation_of(entry)); }

bool may_name_catalog(const char *source) {
    for (size_t i = 0; i < lengthof(catalogs); i++)
        if (strcasestr(source, catalogs[i].name)) return true;
    return strcasestr(source, "to_regclass");
}

static bool calls_to_regclass(Node *node, void *context) {
    if (!node) return false;
    if (IsA(node, FuncExpr) && ((FuncExpr *)node)->funcid == own_to_regclass()) return true;
    return expression_tree_walker(node, calls_to_regclass, context);
}

typedef struct {
    Index entry;
    // If set, a condition counts only if every row has to meet it and it spells out the names.
    bool is_exact;
} Question;

// Whether a condition on pg_class has a name, a result of to_regclass, or the kind of an index.
static bool asks_for_index(Node *node, Question *question) {
    if (!node || (question->is_exact && (is_orclause(node) || is_notclause(node)))) return false;
    if (!IsA(node, OpExpr) && !IsA(node, ScalarArrayOpExpr))
        return expression_tree_walker(node, asks_for_index, question);
    const char *operator =
        get_opname(IsA(node, OpExpr) ? ((OpExpr *)node)->opno : ((ScalarArrayOpExpr *)node)->opno);
    if (strcmp(operator, "=") != 0 && (question->is_exact || strncmp(operator, "~~", 2) != 0))
        return false;
    List *columns = pull_vars_of_level(node, 0);
    if (question->is_exact && list_length(columns) > 1) return false;
    ListCell *cell;
    foreach (cell, columns) {
        const Var *column = lfirst(cell);
        if ((Index)column->varno != question->entry) continue;
        if (column->varattno == Anum_pg_class_relname ||
            (column->varattno == Anum_pg_class_oid && calls_to_regclass(node, NULL)) ||
            (column->varattno == Anum_pg_class_relkind && !question->is_exact &&
             has_constant(node, "i")))
            return true;
    }
    return false;
}

// A tool that lists all relations, like psql's \d with a pattern, would fail on an index without a
// row in pg_index. So only a query that asks for indexes gets them, and only if it will not open
// them. A union has no system columns.
static bool needs_indexes(Node *statement, Query *query, Index number) {
    RangeTblEntry *entry = rt_fetch(number, query->rtable);
    Node *conditions = (Node *)query->jointree;
    if (query->resultRelation == (int)number || get_parse_rowmark(query, number) ||
        entry->tablesample || !asks_for_index(conditions, &(Question){number, false}) ||
        opens_relations(statement, entry, asks_for_index(conditions, &(Question){number, true})))
        return false;
    return bms_next_member(queried_columns(query, entry), -1) > -FirstLowInvalidHeapAttributeNumber;
}

// Redirects pg_table_is_visible to martlet.is_visible. That function also gets relnamespace,
// because the schema of an index cannot be found from its number.
static bool redirect_visibility(Node *node, Index *entry) {
    if (!node) return false;
    if (!IsA(node, FuncExpr) || ((FuncExpr *)node)->funcid != F_PG_TABLE_IS_VISIBLE)
        return expression_tree_walker(node, redirect_visibility, entry);
    FuncExpr *call = (FuncExpr *)node;
    Var *column = copyObject(linitial(call->args));
    if (!IsA(column, Var) || (Index)column->varno != *entry || column->varlevelsup > 0 ||
        column->varattno != Anum_pg_class_oid)
        return false;
    Oid function = own_function("is_visible", (Oid[]){OIDOID, OIDOID}, 2);
    if (is_forbidden(function, NULL)) return false;
    column->varnosyn = *entry;
    column->varattno = column->varattnosyn = Anum_pg_class_relnamespace;
    call->funcid = function;
    call->args = lappend(call->args, column);
    return false;
}

// Builds the union of a catalog and the extension's view, or returns NULL if the role may not run
// it. The union reads the catalog again, and so checks its privileges. OFFSET makes PostgreSQL look
// up each key, instead of reading the whole view.
static Query *union_for(const Catalog *catalog, Oid oid) {
    if (!may_read_own_view(catalog->name)) return NULL;
    StringInfo text = makeStringInfo();
    appendStringInfo(text, "SELECT * FROM %s c",
                     quote_qualified_identifier(get_namespace_name(get_rel_namespace(oid)),
                                                catalog->name));
    if (catalog->key)
        appendStringInfo(text, " WHERE NOT EXISTS (SELECT FROM martlet.%s o WHERE "
                               "o.%s_schema OPERATOR(pg_catalog.=) c.%s_schema AND "
                               "o.%s_name OPERATOR(pg_catalog.=) c.%s_name OFFSET 0)",
                         catalog->name, catalog->key, catalog->key, catalog->key, catalog->key);
    Oid own = own_view(catalog->name);
    Relation relation = table_open(oid, AccessShareLock);
    for (int i = 0; i < RelationGetNumberOfAttributes(relation); i++) {
        Form_pg_attribute column = TupleDescAttr(RelationGetDescr(relation), i);
        const char *name = NameStr(column->attname);
        appendStringInfo(text, "%s %s::%s", i ? "," : " UNION ALL SELECT",
                         get_attnum(own, name) ? quote_identifier(name) : "NULL",
                         format_type_be_qualified(column->atttypid));
    }
    table_close(relation, NoLock);
    appendStringInfo(text, " FROM martlet.%s", catalog->name);
    RawStmt *raw = linitial(pg_parse_query(text->data));
    Query *query = linitial(pg_analyze_and_rewrite_fixedparams(raw, text->data, NULL, 0, NULL));
    return calls_forbidden((Node *)query, NULL) ? NULL : query;
}

static Expr *choice(Expr *condition, Expr *chosen, Expr *otherwise) {
    CaseWhen *branch = makeNode(CaseWhen);
    branch->expr = condition, branch->result = chosen, branch->location = -1;
    CaseExpr *result = makeNode(CaseExpr);
    result->casetype = exprType((Node *)chosen), result->casecollid = exprCollation((Node *)chosen);
    result->args = list_make1(branch), result->defresult = otherwise, result->location = -1;
    return (Expr *)result;
}

// Reports the table type FOREIGN to a statement that asks for it, as programs had to before version
// 1.4. The choice is made at run time, because a plan may be reused with other parameters.
static void choose_table_type(Query *both, AttrNumber column, List *requests) {
    if (requests == NIL) return;
    Query *own = llast_node(RangeTblEntry, both->rtable)->subquery;
    TargetEntry *target = get_tle_by_resno(own->targetList, column);
    Const *foreign = constant_like((Node *)target->expr, "FOREIGN");
    target->expr = choice(make_orclause(requests), (Expr *)foreign, target->expr);
}

static void hide_own_schema(Query *rows, AttrNumber column, List *requests) {
    Expr *schema = get_tle_by_resno(rows->targetList, column)->expr;
    Oid differs = OpernameGetOprid(list_make2(makeString("pg_catalog"), makeString("<>")), NAMEOID,
                                   NAMEOID);
    Expr *is_other = make_opclause(differs, BOOLOID, false, schema,
                                   (Expr *)constant_like((Node *)schema, "martlet"), InvalidOid,
                                   C_COLLATION_OID);
    AddQual(rows, (Node *)(requests ? make_orclause(lcons(is_other, requests)) : is_other));
}

typedef struct {
    Node *statement;
    bool has_indexes;
} Completion;

static void complete_entry(Query *query, Index number, Completion *completion) {
    RangeTblEntry *entry = rt_fetch(number, query->rtable);
    Oid relation = relation_of(entry);
    const Catalog *catalog = catalog_with(relation);
    if (!catalog) return;
    bool has_types = strcmp(catalog->name, "tables") == 0;
    if (relation == RelationRelationId ? !needs_indexes(completion->statement, query, number)
                                       : entry->rtekind != RTE_SUBQUERY)
        return;
    bool wants_foreign = has_types && has_constant((Node *)query, "FOREIGN");
    Query *both = wants_foreign ? NULL : union_for(catalog, relation);
    if (catalog->schema) {
        AttrNumber column = get_attnum(relation, catalog->schema);
        hide_own_schema((both ? linitial_node(RangeTblEntry, both->rtable) : entry)->subquery,
                        column,
                        requests_for("martlet", "pg_toast", completion->statement, entry, column));
    }
    if (!both) return;
    if (has_types) {
        AttrNumber column = get_attnum(relation, "table_type");
        choose_table_type(
            both, column,
            requests_for("FOREIGN", "BASE TABLE", completion->statement, entry, column));
    }
    if (relation == RelationRelationId) {
        Alias *names = entry->eref;
        entry = lfirst(list_nth_cell(query->rtable, number - 1)) = makeNode(RangeTblEntry);
        entry->rtekind = RTE_SUBQUERY, entry->eref = names;
        query_tree_walker(query, redirect_visibility, &number, QTW_IGNORE_RANGE_TABLE);
        completion->has_indexes = true;
    }
    entry->subquery = both;
}

// Inner queries come first, so that no union is completed again.
static bool complete_queries(Node *node, Completion *completion) {
    if (!node) return false;
    if (!IsA(node, Query)) return expression_tree_walker(node, complete_queries, completion);
    Query *query = (Query *)node;
    query_tree_walker(query, complete_queries, completion, 0);
    for (int number = 1; number <= list_length(query->rtable); number++)
        complete_entry(query, number, completion);
    return false;
}

// An index takes no space in PostgreSQL, like its table. NULL would sort as the largest size.
static Node *with_zero_sizes(Node *node, void *context) {
    if (!node) return NULL;
    if (IsA(node, Query))
        return (Node *)query_tree_mutator((Query *)node, with_zero_sizes, context, 0);
    node = expression_tree_mutator(node, with_zero_sizes, context);
    if (!IsA(node, FuncExpr) || !is_size_function(((FuncExpr *)node)->funcid)) return node;
    NullTest *test = makeNode(NullTest);
    test->arg = copyObject(linitial(((FuncExpr *)node)->args));
    test->nulltesttype = IS_NULL, test->location = -1;
    Const *zero = makeConst(INT8OID, -1, InvalidOid, 8, Int64GetDatum(0), false, FLOAT8PASSBYVAL);
    CoalesceExpr *size = makeNode(CoalesceExpr);
    size->coalescetype = INT8OID, size->args = list_make2(node, zero), size->location = -1;
    return (Node *)choice((Expr *)test, (Expr *)makeNullConst(INT8OID, -1, 0), (Expr *)size);
}

Node *complete_catalogs(Node *statement) {
    Completion completion = {statement, false};
    complete_queries(statement, &completion);
    return completion.has_indexes ? with_zero_sizes(statement, NULL) : statement;
}

Oid own_to_regclass(void) { return own_function("to_regclass", (Oid[]){TEXTOID}, 1); }
