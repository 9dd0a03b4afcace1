// CREATE TABLE ... (LIKE source). PostgreSQL refuses the clause for a foreign table, and finds no
// indexes in one. So catalog queries produce the missing definitions as SQL for the statement.
#include "references.h"

#include "access/relation.h"
#include "commands/comment.h"
#include "parser/parser.h"
#include "utils/guc.h"

// The parameters say whether defaults, generated columns and identities are included.
#define COLUMNS_QUERY \
    "SELECT concat_ws(' ', quote_ident(attname), format_type(atttypid, atttypmod)," \
    "    'COLLATE ' || nullif(attcollation, 0)::regcollation," \
    "    CASE WHEN attnotnull THEN 'NOT NULL' END," \
    "    CASE WHEN attgenerated = '' AND %d > 0 THEN 'DEFAULT (' || value || ')'" \
    "        WHEN attgenerated <> '' AND %d > 0 THEN 'GENERATED ALWAYS AS (' || value || ')'" \
    "            || CASE attgenerated WHEN 's' THEN ' STORED' ELSE '' END END," \
    "    (SELECT format('GENERATED %%s AS IDENTITY (START %%s INCREMENT %%s MINVALUE %%s" \
    "            MAXVALUE %%s CACHE %%s %%s CYCLE)'," \
    "            CASE attidentity WHEN 'a' THEN 'ALWAYS' ELSE 'BY DEFAULT' END, seqstart," \
    "            seqincrement, seqmin, seqmax, seqcache, CASE WHEN NOT seqcycle THEN 'NO' END)" \
    "        FROM pg_sequence WHERE attidentity <> '' AND %d > 0" \
    "        AND seqrelid = pg_get_serial_sequence($1::regclass::text, attname)::regclass))" \
    "FROM pg_attribute LEFT JOIN pg_attrdef ON (adrelid, adnum) = (attrelid, attnum)," \
    "    pg_get_expr(adbin, adrelid) AS value " \
    "WHERE attrelid = $1 AND attnum > 0 AND NOT attisdropped ORDER BY attnum"
#define CHECKS_QUERY \
    "SELECT format('CONSTRAINT %I CHECK (%s)', conname, pg_get_expr(conbin, conrelid)) " \
    "FROM pg_constraint WHERE conrelid = $1 AND contype = 'c' ORDER BY conname"
#define KEYS_QUERY \
    "SELECT pg_get_constraintdef(oid) FROM pg_constraint " \
    "WHERE conrelid = $1 AND contype IN ('p', 'u', 'x') ORDER BY oid"
#define INDEXES_QUERY \
    "SELECT indexdef FROM pg_indexes, pg_class c JOIN pg_namespace n ON n.oid = relnamespace " \
    "WHERE c.oid = $1 AND (schemaname, tablename) = (nspname, relname) AND indexname NOT IN " \
    "    (SELECT conname FROM pg_constraint WHERE conrelid = $1 AND contype IN ('p', 'u', 'x')) " \
    "ORDER BY indexname"

// Joins the rows of a query with `separator`, inserts them into the format `frame`, and parses it.
static List *parse_rows(Oid source, const char *query, char separator, const char *frame) {
    int level = fix_syntax();
    const char *rows = query_catalog(
        psprintf("SELECT array_to_string(ARRAY(%s), '%c')", query, separator), source);
    List *statements = raw_parser(psprintf(frame, rows), RAW_PARSE_DEFAULT);
    AtEOXact_GUC(true, level);
    return statements;
}

static List *elements_from(Oid source, const char *query) {
    RawStmt *parsed = linitial(parse_rows(source, query, ',', "CREATE TABLE t (%s)"));
    return castNode(CreateStmt, parsed->stmt)->tableElts;
}

// Locks the source of a LIKE clause, and checks its kind and privileges as PostgreSQL would.
static Oid open_source(RangeVar *name) {
    Relation relation = relation_openrv(name, AccessShareLock);
    Oid source = RelationGetRelid(relation);
    char kind = relation->rd_rel->relkind;
    relation_close(relation, NoLock);
    if (kind == RELKIND_SEQUENCE || kind == RELKIND_INDEX || kind == RELKIND_PARTITIONED_INDEX)
        ereport(ERROR, errcode(ERRCODE_WRONG_OBJECT_TYPE),
                errmsg("relation \"%s\" is invalid in LIKE clause", name->relname),
                errhint("Name a table, a view or a row type."));
    if (kind != RELKIND_COMPOSITE_TYPE &&
        pg_class_aclcheck(source, GetUserId(), ACL_SELECT) != ACLCHECK_OK)
        aclcheck_error(ACLCHECK_NO_PRIV, get_relkind_objtype(kind), name->relname);
    if (is_martlet_table(source))
        require(martlet_require_current(read_table(source)->description.id));
    return source;
}

static List *columns_and_checks(Oid source, bits32 options) {
    List *columns =
        elements_from(source, psprintf(COLUMNS_QUERY, options & CREATE_TABLE_LIKE_DEFAULTS,
                                       options & CREATE_TABLE_LIKE_GENERATED,
                                       options & CREATE_TABLE_LIKE_IDENTITY));
    if (!(options & CREATE_TABLE_LIKE_CONSTRAINTS)) return columns;
    return list_concat(columns, elements_from(source, CHECKS_QUERY));
}

List *expand_likes(CreateStmt *statement, bool is_in_martlet) {
    List *elements = NIL, *likes = NIL;
    ListCell *cell;
    foreach (cell, statement->tableElts) {
        TableLikeClause *like = lfirst(cell);
        if (!IsA(like, TableLikeClause) || !is_in_martlet) elements = lappend(elements, like);
        if (!IsA(like, TableLikeClause) ||
            !(is_in_martlet || is_martlet_table(RangeVarGetRelid(like->relation, NoLock, true))))
            continue;
        like = copyObject(like);
        like->relationOid = open_source(like->relation);
        likes = lappend(likes, like);
        if (is_in_martlet)
            elements = list_concat(elements, columns_and_checks(like->relationOid, like->options));
        if (like->options & CREATE_TABLE_LIKE_INDEXES)
            elements = list_concat(elements, elements_from(like->relationOid, KEYS_QUERY));
    }
    statement->tableElts = elements;
    return likes;
}

static void copy_indexes(const Command *command, Oid source, Oid relation) {
    ListCell *cell;
    foreach (cell, parse_rows(source, INDEXES_QUERY, ';', "%s")) {
        IndexStmt *index = castNode(IndexStmt, lfirst_node(RawStmt, cell)->stmt);
        index->idxname = NULL;
        index->relation = makeRangeVar(get_namespace_name(get_rel_namespace(relation)),
                                       get_rel_name(relation), -1);
        PlannedStmt planned = *command->planned;
        planned.utilityStmt = (Node *)index;
        ProcessUtility(&planned, command->text, false, PROCESS_UTILITY_QUERY, NULL, NULL,
                       None_Receiver, NULL);
        CommandCounterIncrement();
    }
}

static void copy_comments(Oid source, Oid relation) {
    Relation opened = relation_open(source, NoLock);
    for (int number = 1; number <= RelationGetNumberOfAttributes(opened); number++) {
        char *comment = GetComment(source, RelationRelationId, number);
        if (comment)
            CreateComments(relation, RelationRelationId,
                           get_attnum(relation, get_attname(source, number, false)), comment);
    }
    relation_close(opened, NoLock);
}

void complete_likes(const Command *command, List *likes, Oid relation) {
    ListCell *cell;
    foreach (cell, likes) {
        const TableLikeClause *like = lfirst(cell);
        if (like->options & CREATE_TABLE_LIKE_INDEXES)
            copy_indexes(command, like->relationOid, relation);
        if (like->options & CREATE_TABLE_LIKE_COMMENTS) copy_comments(like->relationOid, relation);
    }
}
