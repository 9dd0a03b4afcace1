// The local catalog. An attached schema has a foreign server of the same name. Each table is a
// foreign table whose options have a copy of its description, which is thereby as transactional
// as its columns.
#include "imports.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "catalog/indexing.h"
#include "catalog/pg_foreign_table.h"
#include "commands/defrem.h"
#include "foreign/foreign.h"
#include "parser/parse_relation.h"
#include "utils/array.h"
#include "utils/inval.h"
#include "utils/syscache.h"

static const char *option_named(List *options, const char *name) {
    ListCell *cell;
    foreach (cell, options) {
        DefElem *option = lfirst_node(DefElem, cell);
        if (strcmp(option->defname, name) == 0) return defGetString(option);
    }
    return "";
}

static ForeignServer *if_martlet(ForeignServer *server) {
    return server && server->fdwid == get_foreign_data_wrapper_oid("martlet", true) ? server : NULL;
}

bool is_martlet_server(const char *name) { return if_martlet(GetForeignServerByName(name, true)); }

const MartletCluster *cluster_with(List *options, const char *copied_schema) {
    MartletCluster *cluster = palloc(sizeof(MartletCluster));
    cluster->urls = option_named(options, "url");
    cluster->token_file = option_named(options, "token_file");
    cluster->tls_ca = option_named(options, "tls_ca");
    cluster->copied_schema = copied_schema;
    return cluster;
}

static const MartletCluster *cluster_of(const ForeignServer *server) {
    return cluster_with(server->options,
                        is_copied_server(server->serverid) ? server->servername : NULL);
}

const MartletCluster *schema_cluster(Oid schema) {
    const char *name = get_namespace_name(schema);
    ForeignServer *server = name ? if_martlet(GetForeignServerByName(name, true)) : NULL;
    return server ? cluster_of(server) : NULL;
}

bool is_martlet_table(Oid relation) {
    return get_rel_relkind(relation) == RELKIND_FOREIGN_TABLE &&
           if_martlet(GetForeignServer(GetForeignServerIdByRelId(relation)));
}

List *tables_in_schema(Oid schema) {
    List *tables = NIL;
    Relation catalog = table_open(ForeignTableRelationId, AccessShareLock);
    SysScanDesc scan = systable_beginscan(catalog, InvalidOid, false, NULL, 0, NULL);
    for (HeapTuple tuple; HeapTupleIsValid(tuple = systable_getnext(scan));) {
        Oid relation = ((Form_pg_foreign_table)GETSTRUCT(tuple))->ftrelid;
        if (get_rel_namespace(relation) == schema && is_martlet_table(relation))
            tables = lappend_oid(tables, relation);
    }
    systable_endscan(scan);
    table_close(catalog, AccessShareLock);
    return tables;
}

static bool is_described_as(Oid relation, const char *name) {
    return is_martlet_table(relation) && strcmp(read_table(relation)->description.name, name) == 0;
}

Oid table_described_as(const char *schema_name, const char *name) {
    Oid schema = get_namespace_oid(schema_name, true), named = get_relname_relid(name, schema);
    ListCell *cell;
    foreach (cell, is_described_as(named, name) ? NIL : tables_in_schema(schema))
        if (is_described_as(lfirst_oid(cell), name)) return lfirst_oid(cell);
    return named;
}

Oid owner_of(Oid relation) {
    return GetSysCacheOid1(RELOID, Anum_pg_class_relowner, ObjectIdGetDatum(relation));
}

const char *stored_description(Oid relation) {
    return option_named(GetForeignTable(relation)->options, "description");
}

const char *stored_problem(Oid relation) {
    return option_named(GetForeignTable(relation)->options, "problem");
}

// The caller holds an AccessExclusiveLock. ALTER FOREIGN TABLE would refuse a table that is open.
static void store_options(Oid relation, const char *text, const char *problem) {
    Datum list[] = {CStringGetTextDatum(psprintf("description=%s", text)),
                    CStringGetTextDatum(psprintf("problem=%s", problem))};
    Datum options =
        PointerGetDatum(construct_array(list, *problem ? 2 : 1, TEXTOID, -1, false, TYPALIGN_INT));
    int column = Anum_pg_foreign_table_ftoptions;
    bool is_null = false;
    Relation catalog = table_open(ForeignTableRelationId, RowExclusiveLock);
    HeapTuple tuple = SearchSysCacheCopy1(FOREIGNTABLEREL, ObjectIdGetDatum(relation));
    if (!HeapTupleIsValid(tuple)) elog(ERROR, "cache lookup failed for table %u", relation);
    tuple = heap_modify_tuple_by_cols(tuple, RelationGetDescr(catalog), 1, &column, &options,
                                      &is_null);
    CatalogTupleUpdate(catalog, &tuple->t_self, tuple);
    table_close(catalog, RowExclusiveLock);
    // Prepared statements contain the numbers of indexes.
    CacheInvalidateRelcacheByRelid(relation);
    CommandCounterIncrement();
}

void store_problem(Oid relation, const char *problem) {
    store_options(relation, stored_description(relation), problem);
}

void store_description(Oid relation, const char *text) {
    store_options(relation, text, "");
    forget_predicates();
    copy_key_constraints(relation);
    update_reference_triggers(relation);
}

static pg_attribute_noreturn() void report_mismatch(Oid relation) {
    ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
            errmsg("table \"%s\" does not match its description", get_rel_name(relation)),
            errhint("Run CALL martlet.refresh()."));
    pg_unreachable();
}

Table *read_table(Oid relation) {
    Table *table = palloc0(sizeof(Table));
    ForeignTable *foreign = GetForeignTable(relation);
    ForeignServer *server = GetForeignServer(foreign->serverid);
    table->oid = relation;
    table->text = option_named(foreign->options, "description");
    require(martlet_describe(cluster_of(server), server->servername, table->text,
                             &table->description));
    return table;
}

Table *read_table_with_columns(Relation relation) {
    Table *table = read_table(RelationGetRelid(relation));
    TupleDesc tuple = RelationGetDescr(relation);
    int count = 0;
    table->columns = palloc0(sizeof(Column) * tuple->natts);
    for (int i = 0; i < tuple->natts; i++) {
        Form_pg_attribute attribute = TupleDescAttr(tuple, i);
        if (attribute->attisdropped) continue;
        if (count == table->description.column_count) report_mismatch(table->oid);
        const MartletColumn *described = &table->description.columns[count];
        Column *column = &table->columns[count++];
        column->number = attribute->attnum;
        column->modifier = attribute->atttypmod;
        column->type = getBaseTypeAndTypmod(attribute->atttypid, &column->modifier);
        column->encoding = encoding_of(column->type, attribute->attcollation);
        column->collation = attribute->attcollation;
        column->is_not_null = attribute->attnotnull;
        if (strcmp(described->name, NameStr(attribute->attname)) != 0 ||
            strcmp(described->encoding, encoding_names[column->encoding]) != 0)
            report_mismatch(table->oid);
    }
    if (count != table->description.column_count) report_mismatch(table->oid);
    return table;
}

int *all_columns(const Table *table) {
    int *positions = palloc(sizeof(int) * table->description.column_count);
    for (int i = 0; i < table->description.column_count; i++) positions[i] = i;
    return positions;
}
