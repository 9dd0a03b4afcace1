// Completes the catalogs that omit foreign tables, or their keys and indexes. The planner replaces
// each by its union with the view of the same name in the schema martlet.
#include "plans.h"

#include "access/sysattr.h"
#include "optimizer/optimizer.h"
#include "parser/parsetree.h"
#include "utils/fmgroids.h"
#include "utils/guc.h"
#include "utils/jsonb.h"
#include "utils/snapmgr.h"
#include "utils/varlena.h"

typedef struct {
    const char *name;
    // The columns that identify a row, if PostgreSQL's own one has to make way for it.
    const char *key;
} Catalog;

static const Catalog catalogs[] = {
    {"pg_tables", NULL},
    {"pg_indexes", NULL},
    {"pg_class", NULL},
    {"tables", "table_schema, table_name"},
    {"table_constraints", NULL},
    {"check_constraints", NULL},
    {"key_column_usage", NULL},
    {"constraint_table_usage", NULL},
    {"constraint_column_usage", NULL},
    {"referential_constraints", "constraint_schema, constraint_name"},
};

// InvalidOid before the update of the extension, or if the session may not read it, like pg_dump.
static Oid own_view(const char *name) {
    Oid schema = get_namespace_oid("martlet", true), view = get_relname_relid(name, schema);
    if (!OidIsValid(view)) return InvalidOid;
    const char *restricted = GetConfigOption("restrict_nonsystem_relation_kind", true, false);
    if (restricted && strcasestr(restricted, "view")) return InvalidOid;
    return pg_namespace_aclcheck(schema, GetUserId(), ACL_USAGE) == ACLCHECK_OK ? view : InvalidOid;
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
            return OidIsValid(own_view(name)) ? &catalogs[i] : NULL;
    return NULL;
}

bool is_incomplete_catalog(const RangeTblEntry *entry) { return catalog_with(relation_of(entry)); }

bool may_name_catalog(const char *source) {
    for (size_t i = 0; i < lengthof(catalogs); i++)
        if (strcasestr(source, catalogs[i].name)) return true;
    return strcasestr(source, "to_regclass");
}

static bool has_constant(Node *node, char *word) {
    if (!node) return false;
    if (IsA(node, Query))
        return query_tree_walker((Query *)node, has_constant, word, QTW_IGNORE_RANGE_TABLE);
    if (!IsA(node, Const)) return expression_tree_walker(node, has_constant, word);
    const Const *value = (Const *)node;
    if (value->constisnull) return false;
    if (value->consttype == CHAROID) return DatumGetChar(value->constvalue) == word[0] && !word[1];
    return (value->consttype == TEXTOID || value->consttype == VARCHAROID) &&
           strcmp(TextDatumGetCString(value->constvalue), word) == 0;
}

static bool calls_to_regclass(Node *node, void *context) {
    if (!node) return false;
    if (IsA(node, FuncExpr) && ((FuncExpr *)node)->funcid == own_to_regclass()) return true;
    return expression_tree_walker(node, calls_to_regclass, context);
}

// Whether a condition on pg_class has a name, a result of to_regclass, or the kind of an index.
static bool asks_for_index(Node *node, Index *entry) {
    if (!node) return false;
    if (!IsA(node, OpExpr) && !IsA(node, ScalarArrayOpExpr))
        return expression_tree_walker(node, asks_for_index, entry);
    const char *operator =
        get_opname(IsA(node, OpExpr) ? ((OpExpr *)node)->opno : ((ScalarArrayOpExpr *)node)->opno);
    if (strcmp(operator, "=") != 0 && strncmp(operator, "~~", 2) != 0) return false;
    ListCell *cell;
    foreach (cell, pull_vars_of_level(node, 0)) {
        const Var *column = lfirst(cell);
        if ((Index)column->varno != *entry) continue;
        if (column->varattno == Anum_pg_class_relname ||
            (column->varattno == Anum_pg_class_relkind && has_constant(node, "i")) ||
            (column->varattno == Anum_pg_class_oid && calls_to_regclass(node, NULL)))
            return true;
    }
    return false;
}

// A tool that lists all relations, like psql's \d with a pattern, would fail on an index without a
// row in pg_index. So only a query that asks for indexes gets them. A union has no system columns.
static bool needs_indexes(Query *query, Index number) {
    RangeTblEntry *entry = rt_fetch(number, query->rtable);
    if (query->resultRelation == (int)number || get_parse_rowmark(query, number) ||
        entry->tablesample || !asks_for_index((Node *)query->jointree, &number))
        return false;
    return bms_next_member(queried_columns(query, entry), -1) > -FirstLowInvalidHeapAttributeNumber;
}

// The number of an index does not lead to its schema, so the call gets that column too.
static bool redirect_visibility(Node *node, Index *entry) {
    if (!node) return false;
    if (!IsA(node, FuncExpr) || ((FuncExpr *)node)->funcid != F_PG_TABLE_IS_VISIBLE)
        return expression_tree_walker(node, redirect_visibility, entry);
    FuncExpr *call = (FuncExpr *)node;
    Var *column = copyObject(linitial(call->args));
    if (!IsA(column, Var) || (Index)column->varno != *entry || column->varlevelsup > 0 ||
        column->varattno != Anum_pg_class_oid)
        return false;
    column->varnosyn = *entry;
    column->varattno = column->varattnosyn = Anum_pg_class_relnamespace;
    call->funcid = own_function("is_visible", (Oid[]){OIDOID, OIDOID}, 2);
    call->args = lappend(call->args, column);
    return false;
}

// The new query reads the catalog again, and so checks its privileges.
static Query *union_for(const Catalog *catalog, Oid oid) {
    StringInfo text = makeStringInfo();
    appendStringInfo(text, "SELECT * FROM %s",
                     quote_qualified_identifier(get_namespace_name(get_rel_namespace(oid)),
                                                catalog->name));
    if (catalog->key)
        appendStringInfo(text,
                         " WHERE NOT (%s) OPERATOR(pg_catalog.=) ANY (SELECT %s FROM martlet.%s)",
                         catalog->key, catalog->key, catalog->name);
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
    return linitial(pg_analyze_and_rewrite_fixedparams(raw, text->data, NULL, 0, NULL));
}

Query *complete_catalogs(Query *query) {
    ListCell *cell;
    foreach (cell, query->rtable) {
        RangeTblEntry *entry = lfirst(cell);
        Oid relation = relation_of(entry);
        const Catalog *catalog = catalog_with(relation);
        if (!catalog) continue;
        Index number = foreach_current_index(cell) + 1;
        if (relation == RelationRelationId && needs_indexes(query, number)) {
            RangeTblEntry *table = entry;
            entry = lfirst(cell) = makeNode(RangeTblEntry);
            entry->rtekind = RTE_SUBQUERY, entry->eref = table->eref;
            query_tree_walker(query, redirect_visibility, &number, QTW_IGNORE_RANGE_TABLE);
        }
        // Before version 1.4, programs had to look for tables of this type.
        if (strcmp(catalog->name, "tables") == 0 && has_constant((Node *)query, "FOREIGN"))
            continue;
        if (entry->rtekind == RTE_SUBQUERY) entry->subquery = union_for(catalog, relation);
    }
    return query;
}

Oid own_to_regclass(void) { return own_function("to_regclass", (Oid[]){TEXTOID}, 1); }

// What one call in a query knows about the indexes.
typedef struct {
    Jsonb *numbers;
    // Every commit, own change and rollback that it could see changes one of these.
    uint32 moment[4];
} KnownIndexes;

// A condition calls to_regclass for each row, so the indexes are read only once for a snapshot.
static Oid index_number(FmgrInfo *call, Oid schema, const char *name) {
    if (!call->fn_extra)
        call->fn_extra = MemoryContextAllocZero(call->fn_mcxt, sizeof(KnownIndexes));
    KnownIndexes *known = call->fn_extra;
    Snapshot snapshot = GetActiveSnapshot();
    uint32 moment[] = {snapshot->xmax, snapshot->xcnt + snapshot->subxcnt, snapshot->curcid,
                       GetCurrentSubTransactionId()};
    if (!known->numbers || memcmp(known->moment, moment, sizeof moment) != 0) {
        Jsonb *all = DatumGetJsonbP(OidFunctionCall0(own_function("index_numbers", NULL, 0)));
        Jsonb *copy = memcpy(MemoryContextAlloc(call->fn_mcxt, VARSIZE(all)), all, VARSIZE(all));
        if (known->numbers) pfree(known->numbers);
        known->numbers = copy;
        memcpy(known->moment, moment, sizeof moment);
    }
    const char *key = psprintf("%u.%s", schema, name);
    JsonbValue *found = getKeyJsonValueFromContainer(&known->numbers->root, key, strlen(key), NULL);
    if (!found) return InvalidOid;
    return DatumGetInt32(DirectFunctionCall1(numeric_int4, NumericGetDatum(found->val.numeric)));
}

// A refresh asks whether a name is free in PostgreSQL.
PG_FUNCTION_INFO_V1(martlet_to_regclass);
Datum martlet_to_regclass(PG_FUNCTION_ARGS) {
    Datum local = to_regclass(fcinfo);
    List *parts;
    if (!fcinfo->isnull || is_importing || !OidIsValid(own_view("pg_class")) ||
        !SplitIdentifierString(text_to_cstring(PG_GETARG_TEXT_PP(0)), '.', &parts) || parts == NIL)
        return local;
    RangeVar *name = makeRangeVarFromNameList(textToQualifiedNameList(PG_GETARG_TEXT_PP(0)));
    ListCell *cell;
    foreach (cell, schemas_for(name)) {
        if (!OidIsValid(lfirst_oid(cell)) || !schema_cluster(lfirst_oid(cell))) continue;
        Oid index = index_number(fcinfo->flinfo, lfirst_oid(cell), name->relname);
        fcinfo->isnull = !OidIsValid(index);
        if (!fcinfo->isnull) PG_RETURN_OID(index);
    }
    PG_RETURN_NULL();
}
