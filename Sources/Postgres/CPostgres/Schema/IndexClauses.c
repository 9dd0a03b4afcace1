// The predicates and expressions of indexes, between their statements, the texts in a description
// and the planner.
//
// All servers have to agree on the entries of an index. So a predicate, and the expressions of a
// unique index, may use only what is built into PostgreSQL, and the types of their columns.
#include "extension.h"

#include "access/sysattr.h"
#include "catalog/pg_collation.h"
#include "catalog/pg_database.h"
#include "commands/defrem.h"
#include "optimizer/optimizer.h"
#include "parser/parse_coerce.h"
#include "parser/parse_collate.h"
#include "parser/parse_expr.h"
#include "parser/parse_relation.h"
#include "parser/parser.h"
#include "rewrite/rewriteManip.h"
#include "utils/guc.h"
#include "utils/ruleutils.h"
#include "utils/syscache.h"

typedef struct {
    Oid relation;
    const char *name;
    Node *predicate;
    List *expressions;
    MartletClauses clauses;
} ParsedIndex;

// A text has to mean the same in every session.
int fix_syntax(void) {
    static const char *const settings[][2] = {{"standard_conforming_strings", "on"},
                                              {"quote_all_identifiers", "off"},
                                              {"transform_null_equals", "off"},
                                              {"xmlbinary", "base64"},
                                              {"search_path", "pg_catalog, pg_temp"}};
    int level = fix_settings();
    for (size_t i = 0; i < lengthof(settings); i++)
        set_config_option(settings[i][0], settings[i][1], PGC_USERSET, PGC_S_SESSION,
                          GUC_ACTION_SAVE, true, 0, false);
    return level;
}

static bool is_user_function(Oid function, void *context UNUSED) {
    return function >= FirstNormalObjectId;
}

// `known` has the types and collations of the columns.
static bool has_user_object(Node *node, List *known) {
    if (!node) return false;
    if (IsA(node, CoerceToDomain) || check_functions_in_node(node, is_user_function, NULL) ||
        (IsA(node, OpExpr) && ((OpExpr *)node)->opno >= FirstNormalObjectId))
        return true;
    Oid used = IsA(node, CollateExpr)                    ? exprCollation(node)
               : IsA(node, List) || IsA(node, CaseWhen) ? InvalidOid
                                                         : exprType(node);
    return (used >= FirstNormalObjectId && !list_member_oid(known, used)) ||
           expression_tree_walker(node, has_user_object, known);
}

// Returns the types and collations of the columns.
static List *check_columns(Node *node) {
    List *known = NIL;
    ListCell *cell;
    foreach (cell, pull_var_clause(node, 0)) {
        Var *column = lfirst(cell);
        if (column->varattno <= 0)
            refuse("a system column or a whole row in an index", "Name the columns of the table.");
        Oid base = getBaseType(column->vartype);
        known = list_concat(known, list_make5_oid(column->vartype, column->varcollid, base,
                                                  get_array_type(base), get_element_type(base)));
    }
    return known;
}

Column column_for(Node *expression) {
    Column column = {.type = getBaseType(exprType(expression)),
                     .collation = exprCollation(expression),
                     .modifier = -1,
                     .expression = expression};
    column.encoding = encoding_of(column.type, column.collation);
    while (IsA(column.expression, RelabelType))
        column.expression = (Node *)((RelabelType *)column.expression)->arg;
    return column;
}

// Returns the name of the encoding under which the values of an expression are keys.
static char *check_key_expression(Node *node) {
    if (has_user_object(node, check_columns(node)))
        refuse("a user-defined function, operator or type in a unique index",
               "Compute the value in a generated column, and index that.");
    Column column = column_for(node);
    // An enum value that no row has may get a new name, and the entries would keep the old one.
    if (column.encoding == AS_JSON || column.encoding == AS_OTHER ||
        (type_is_enum(column.type) && !IsA(column.expression, Var)))
        refuse(psprintf("a unique index on an expression of type %s, or with its collation",
                        format_type_be(column.type)),
               "Let the expression return a number, text, time or uuid.");
    return pstrdup(encoding_names[column.encoding]);
}

// Names such as en_US.UTF-8 and en_US.utf8 mean the same.
static const char *database_locale(void) {
    static const AttrNumber parts[] = {Anum_pg_database_datcollate, Anum_pg_database_datctype,
                                       Anum_pg_database_daticulocale};
    HeapTuple tuple = SearchSysCacheCopy1(DATABASEOID, ObjectIdGetDatum(MyDatabaseId));
    if (!tuple) elog(ERROR, "cache lookup failed for database %u", MyDatabaseId);
    StringInfo name = makeStringInfo();
    for (size_t i = 0; i < lengthof(parts); i++) {
        bool is_null;
        Datum part = SysCacheGetAttr(DATABASEOID, tuple, parts[i], &is_null);
        if (is_null) continue;
        if (i > 0) appendStringInfoChar(name, '/');
        for (const char *at = TextDatumGetCString(part); *at; at++)
            if (*at != '-') appendStringInfoChar(name, pg_ascii_tolower(*at));
    }
    return name->data;
}

bool has_own_locale(const MartletClauses *clauses) {
    return !clauses->locale || strcmp(clauses->locale, database_locale()) == 0;
}

// The catalog does not say which functions ignore their collation, so these are the usual ones. The
// default collation is always deterministic: equal texts have equal bytes.
static bool ignores_locale(Oid function, void *context UNUSED) {
    static const char *const known[] = {
        "texteq", "textne", "bpchareq", "bpcharne", "textlike", "textnlike", "bpcharlike",
        "bpcharnlike", "starts_with", "strpos", "position", "length", "char_length",
        "character_length", "octet_length", "text", "varchar", "bpchar", "textcat", "btrim",
        "ltrim", "rtrim", "left", "right", "substr", "replace", "split_part", "md5", "array_eq",
        "array_ne", "arraycontains", "arraycontained", "arrayoverlap", "array_length",
        "cardinality", "jsonb_exists", "jsonb_exists_any", "jsonb_exists_all", "jsonb_object_field",
        "jsonb_object_field_text", "jsonb_extract_path", "jsonb_extract_path_text",
        "json_object_field", "json_object_field_text", "timezone", "date_trunc", "date_part",
        "extract"};
    const char *name = get_func_name(function);
    for (size_t i = 0; i < lengthof(known); i++)
        if (strcmp(name, known[i]) == 0) return true;
    return false;
}

static bool uses_locale(Node *node, void *context) {
    if (!node) return false;
    bool is_used =
        IsA(node, RowCompareExpr)
            ? list_member_oid(((RowCompareExpr *)node)->inputcollids, DEFAULT_COLLATION_OID)
            : exprInputCollation(node) == DEFAULT_COLLATION_OID &&
                  !check_functions_in_node(node, ignores_locale, NULL);
    return is_used || expression_tree_walker(node, uses_locale, context);
}

// Only the database that writes all entries may call this. An index of an extension before 1.3 has
// no locale, and a mere new name must not shut out the database that has built it.
static void adopt_locale(ParsedIndex *index) {
    Node *formulas = (Node *)list_make2(index->predicate, index->expressions);
    bool is_used = !index->clauses.method && uses_locale(formulas, NULL);
    index->clauses.locale = is_used ? database_locale() : NULL;
}

static void require_immutable(Node *node) {
    if (contain_mutable_functions((Node *)expression_planner((Expr *)node)))
        ereport(ERROR, errcode(ERRCODE_INVALID_OBJECT_DEFINITION),
                errmsg("functions in an index must be marked IMMUTABLE"),
                errhint("Use only the values of the row, and constants."));
}

static Node *analyze(Oid oid, Node *raw, const char *source, bool is_predicate) {
    ParseState *parser = make_parsestate(NULL);
    parser->p_sourcetext = source;
    Relation relation = table_open(oid, AccessShareLock);
    addNSItemToQuery(
        parser, addRangeTableEntryForRelation(parser, relation, AccessShareLock, NULL, false, true),
        false, true, true);
    table_close(relation, NoLock);
    Node *node = transformExpr(
        parser, raw, is_predicate ? EXPR_KIND_INDEX_PREDICATE : EXPR_KIND_INDEX_EXPRESSION);
    if (is_predicate) node = coerce_to_boolean(parser, node, "WHERE");
    assign_expr_collations(parser, node);
    List *known = check_columns(node);
    if (is_predicate && has_user_object(node, known))
        refuse("a user-defined function, operator or type in the predicate of an index",
               "Compute the condition in a generated column, and use that in the predicate.");
    if (is_predicate) require_immutable(node);
    return node;
}

// The owner looks up the names, because the user of a view may lack the privileges for that.
static Node *parse(Oid relation, const char *text, bool is_predicate) {
    if (!text) return NULL;
    Oid user;
    int context, level = fix_syntax();
    GetUserIdAndSecContext(&user, &context);
    SetUserIdAndSecContext(owner_of(relation), context | SECURITY_RESTRICTED_OPERATION);
    RawStmt *raw = linitial(raw_parser(text, RAW_PARSE_PLPGSQL_EXPR));
    List *targets = castNode(SelectStmt, raw->stmt)->targetList;
    if (list_length(targets) != 1)
        ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
                errmsg("an index of table \"%s\" cannot be read", get_rel_name(relation)),
                errhint("Drop the index, and create it again."));
    Node *node = analyze(relation, linitial_node(ResTarget, targets)->val, NULL, is_predicate);
    SetUserIdAndSecContext(user, context);
    AtEOXact_GUC(true, level);
    return node;
}

static MartletTexts texts_of(List *strings) {
    const char **texts = palloc(sizeof(char *) * list_length(strings));
    ListCell *cell;
    foreach (cell, strings) texts[foreach_current_index(cell)] = lfirst(cell);
    return (MartletTexts){texts, list_length(strings)};
}

static MartletTexts used_columns(const ParsedIndex *index) {
    Bitmapset *used = NULL;
    List *names = NIL;
    pull_varattnos((Node *)list_make2(index->predicate, index->expressions), 1, &used);
    for (int member = -1; (member = bms_next_member(used, member)) >= 0;) {
        AttrNumber number = member + FirstLowInvalidHeapAttributeNumber;
        names = lappend(names, get_attname(index->relation, number, false));
    }
    return texts_of(names);
}

// Tools compare their models with the form of pg_get_indexdef, which has few parentheses.
static char *element_text(Node *node, Oid relation) {
    Datum tree = CStringGetTextDatum(nodeToString(node));
    char *sql = TextDatumGetCString(DirectFunctionCall3(pg_get_expr_ext, tree, relation, true));
    bool is_call = IsA(node, CoalesceExpr) || IsA(node, NullIfExpr) || IsA(node, MinMaxExpr) ||
                   (IsA(node, FuncExpr) && ((FuncExpr *)node)->funcformat == COERCE_EXPLICIT_CALL);
    return is_call || IsA(node, Var) ? sql : psprintf("(%s)", sql);
}

static MartletClauses deparse(const ParsedIndex *index) {
    MartletClauses clauses = index->clauses;
    int level = fix_syntax();
    List *context = deparse_context_for(get_rel_name(index->relation), index->relation);
    if (index->predicate)
        clauses.predicate = deparse_expression(index->predicate, context, false, false);
    List *texts = NIL, *encodings = NIL;
    ListCell *cell;
    foreach (cell, index->expressions) {
        texts = lappend(texts, element_text(lfirst(cell), index->relation));
        if (clauses.method) continue;
        encodings = lappend(encodings, check_key_expression(lfirst(cell)));
    }
    clauses.expressions = texts_of(texts);
    clauses.encodings = texts_of(encodings);
    clauses.used_columns = used_columns(index);
    AtEOXact_GUC(true, level);
    return clauses;
}

// Returns the full name of the element's operator class, or an empty text for the default.
static char *check_operator_class(const IndexElem *element, Oid type, const char *method) {
    Oid class = ResolveOpClass(element->opclass, type, method, get_index_am_oid(method, false));
    if (!element->opclass) return "";
    int level = fix_syntax();
    char *name = generate_opclass_name(class);
    AtEOXact_GUC(true, level);
    return name;
}

static bool has_expression(const IndexStmt *statement) {
    ListCell *cell;
    foreach (cell, statement->indexParams)
        if (!lfirst_node(IndexElem, cell)->name) return true;
    return false;
}

// Whether a column has values such as arrays, of which equal ones may differ in their text.
static bool has_column_without_keys(Oid relation, const IndexStmt *statement) {
    ListCell *cell;
    foreach (cell, statement->indexParams) {
        AttrNumber number = get_attnum(relation, lfirst_node(IndexElem, cell)->name);
        if (number <= 0) continue;
        Oid type, collation;
        get_atttypetypmodcoll(relation, number, &type, &(int32){0}, &collation);
        Encoding encoding = encoding_of(getBaseType(type), collation);
        if (encoding == AS_JSON || encoding == AS_OTHER) return true;
    }
    return false;
}

static bool can_have_entries(Oid relation, const IndexStmt *statement) {
    if (!statement->unique &&
        (has_expression(statement) || has_column_without_keys(relation, statement)))
        return false;
    return strcmp(statement->accessMethod, "btree") == 0 ||
           strcmp(statement->accessMethod, "hash") == 0;
}

MartletClauses clauses_of(Oid relation, IndexStmt *statement, const char *source) {
    ParsedIndex index = {.relation = relation};
    if (statement->whereClause)
        index.predicate = analyze(relation, statement->whereClause, source, true);
    if (!can_have_entries(relation, statement)) index.clauses.method = statement->accessMethod;
    if (index.clauses.method && statement->unique)
        refuse("a unique index with this method", "Omit USING.");
    index.clauses.has_equal_nulls = statement->unique && statement->nulls_not_distinct;
    bool lists_elements = index.clauses.method || has_expression(statement);
    List *classes = NIL;
    ListCell *cell;
    foreach (cell, statement->indexParams) {
        IndexElem *element = lfirst(cell);
        if (!lists_elements && !element->opclass && !element->collation) continue;
        ColumnRef column = {T_ColumnRef, list_make1(makeString(element->name)), -1};
        Node *raw = element->name ? (Node *)&column : element->expr;
        Node *node = analyze(relation, raw, source, false);
        if (statement->unique) require_usual_equality(element, exprType(node));
        if (!lists_elements) continue;
        require_immutable(node);
        index.expressions = lappend(index.expressions, node);
        const char *method = statement->accessMethod;
        classes = lappend(classes, check_operator_class(element, exprType(node), method));
    }
    index.clauses.operator_classes = texts_of(classes);
    adopt_locale(&index);
    return deparse(&index);
}

// These are the steps of RelationGetIndexPredicate.
List *read_predicate(Oid relation, const char *predicate, Index entry) {
    if (!predicate) return NIL;
    Node *node = eval_const_expressions(NULL, parse(relation, predicate, true));
    List *conditions = make_ands_implicit(canonicalize_qual((Expr *)node, false));
    fix_opfuncids((Node *)conditions);
    ChangeVarNodes((Node *)conditions, 1, entry, 0);
    return conditions;
}

Node *read_expression(Oid relation, const char *text, Index entry) {
    Node *node = eval_const_expressions(NULL, parse(relation, text, false));
    fix_opfuncids(node);
    ChangeVarNodes(node, 1, entry, 0);
    return node;
}

bool is_in_index_clause(Oid relation, const char *column) {
    const MartletDescription *table = &read_table(relation)->description;
    for (int number = 1; number < table->path_count; number++) {
        const MartletClauses *clauses = &table->paths[number].clauses;
        for (int i = 0; i < clauses->used_columns.count && !clauses->method; i++)
            if (strcmp(clauses->used_columns.texts[i], column) == 0) return true;
    }
    return false;
}

List *parse_indexes(Oid relation) {
    const MartletDescription *table = &read_table(relation)->description;
    List *parsed = NIL;
    for (int number = 1; number < table->path_count; number++) {
        MartletClauses clauses = table->paths[number].clauses;
        if (!clauses.predicate && clauses.expressions.count == 0) continue;
        ParsedIndex *index = palloc(sizeof(ParsedIndex));
        *index = (ParsedIndex){relation, table->paths[number].name,
                               parse(relation, clauses.predicate, true), NIL, clauses};
        for (int i = 0; i < clauses.expressions.count; i++)
            index->expressions =
                lappend(index->expressions, parse(relation, clauses.expressions.texts[i], false));
        parsed = lappend(parsed, index);
    }
    return parsed;
}

void reword_indexes(List *parsed) {
    ListCell *cell;
    foreach (cell, parsed) {
        const ParsedIndex *index = lfirst(cell);
        change_table(index->relation, (MartletChange){.kind = CHANGE_REWORD_INDEX,
                                                      .name = index->name,
                                                      .clauses = deparse(index)});
    }
}

void retype_indexes(Oid relation, bool writes_entries) {
    List *parsed = parse_indexes(relation);
    ListCell *cell;
    foreach (cell, writes_entries ? parsed : NIL) {
        ParsedIndex *index = lfirst(cell);
        if (has_own_locale(&index->clauses)) adopt_locale(index);
    }
    reword_indexes(parsed);
}
