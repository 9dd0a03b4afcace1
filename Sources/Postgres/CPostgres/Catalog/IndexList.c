// The indexes of all attached tables, for pg_class and to_regclass. Only the descriptions have
// their names, so a session keeps the list until a foreign table changes. It reads them as JSON,
// because a table that is being dropped or cannot be used must not fail a query for another one.
#include "plans.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/reloptions.h"
#include "catalog/pg_foreign_table.h"
#include "commands/defrem.h"
#include "common/hashfn.h"
#include "foreign/foreign.h"
#include "funcapi.h"
#include "utils/inval.h"
#include "utils/jsonb.h"
#include "utils/syscache.h"
#include "utils/varlena.h"

typedef struct {
    Oid number, schema, relation;
    NameData name;
    text *method;
    int width;
} ListedIndex;

static MemoryContext memory;
static List *indexes;
// The list is current if both counters are equal. A change may arrive while the list is built.
static uint64 changes = 1, listed_changes;

static void note_change(Datum argument UNUSED, int cache UNUSED, uint32 hash UNUSED) { changes++; }

static JsonbValue *member_of(JsonbContainer *object, const char *name, enum jbvType type) {
    JsonbValue *value = getKeyJsonValueFromContainer(object, name, strlen(name), NULL);
    return value && value->type == type ? value : NULL;
}

// An index has no object in PostgreSQL. Its number is the hash that version 1.4 computed in SQL.
static void list_index(ListedIndex index, JsonbValue *name, JsonbValue *parts, JsonbValue *method) {
    if (!name) return;
    namestrcpy(&index.name, pnstrdup(name->val.string.val, name->val.string.len));
    const char *key = psprintf("%u.%s", index.relation, NameStr(index.name));
    index.number = (hash_bytes((const uint8 *)key, strlen(key)) & ((1 << 30) - 1)) | (1 << 30);
    index.width = parts ? JsonContainerSize(parts->val.binary.data) : 0;
    MemoryContext outer = MemoryContextSwitchTo(memory);
    index.method = method ? cstring_to_text_with_len(method->val.string.val, method->val.string.len)
                          : cstring_to_text("btree");
    indexes = lappend(indexes, memcpy(palloc(sizeof index), &index, sizeof index));
    MemoryContextSwitchTo(outer);
}

static void list_table(ListedIndex table, const char *description) {
    JsonbContainer *root =
        &DatumGetJsonbP(DirectFunctionCall1(jsonb_in, CStringGetDatum(description)))->root;
    list_index(table, member_of(root, "key_name", jbvString), member_of(root, "key", jbvBinary),
               NULL);
    JsonbValue *all = member_of(root, "indexes", jbvBinary);
    for (uint32 i = 0; all && i < JsonContainerSize(all->val.binary.data); i++) {
        JsonbContainer *index =
            getIthJsonbValueFromContainer(all->val.binary.data, i)->val.binary.data;
        JsonbValue *expressions = member_of(index, "expressions", jbvBinary);
        list_index(table, member_of(index, "name", jbvString),
                   expressions ? expressions : member_of(index, "columns", jbvBinary),
                   member_of(index, "method", jbvString));
    }
}

static void list_row(HeapTuple tuple, TupleDesc columns) {
    Form_pg_foreign_table row = (Form_pg_foreign_table)GETSTRUCT(tuple);
    ForeignServer *server = GetForeignServerExtended(row->ftserver, FSV_MISSING_OK);
    // The inline heap_getattr of 15.20 calls a function that 15.18 lacks, which fails the load.
    Datum values[Natts_pg_foreign_table];
    bool is_null[Natts_pg_foreign_table];
    heap_deform_tuple(tuple, columns, values, is_null);
    const int options = Anum_pg_foreign_table_ftoptions - 1;
    if (is_null[options] || !server || !is_martlet_server(server->servername)) return;
    ListedIndex table = {.schema = get_namespace_oid(server->servername, true),
                         .relation = row->ftrelid};
    ListCell *cell;
    foreach (cell, untransformRelOptions(values[options]))
        if (strcmp(lfirst_node(DefElem, cell)->defname, "description") == 0)
            list_table(table, defGetString(lfirst(cell)));
}

// The result is valid until the next call.
static List *current_indexes(void) {
    if (!memory) {
        CacheRegisterSyscacheCallback(FOREIGNTABLEREL, note_change, 0);
        memory = AllocSetContextCreate(CacheMemoryContext, "martlet indexes",
                                       ALLOCSET_DEFAULT_SIZES);
    }
    // A transaction that has all its locks would not hear of later commits.
    AcceptInvalidationMessages();
    if (listed_changes == changes) return indexes;
    const uint64 known = changes;
    MemoryContextReset(memory);
    indexes = NIL;
    MemoryContext scratch =
        AllocSetContextCreate(CurrentMemoryContext, "martlet description", ALLOCSET_DEFAULT_SIZES);
    Relation catalog = table_open(ForeignTableRelationId, AccessShareLock);
    SysScanDesc scan = systable_beginscan(catalog, InvalidOid, false, NULL, 0, NULL);
    for (HeapTuple tuple; HeapTupleIsValid(tuple = systable_getnext(scan));) {
        CHECK_FOR_INTERRUPTS();
        MemoryContext outer = MemoryContextSwitchTo(scratch);
        list_row(tuple, RelationGetDescr(catalog));
        MemoryContextSwitchTo(outer);
        MemoryContextReset(scratch);
    }
    systable_endscan(scan);
    table_close(catalog, AccessShareLock);
    MemoryContextDelete(scratch);
    listed_changes = known;
    return indexes;
}

PG_FUNCTION_INFO_V1(martlet_index_list);
Datum martlet_index_list(PG_FUNCTION_ARGS) {
    ReturnSetInfo *result = (ReturnSetInfo *)fcinfo->resultinfo;
    InitMaterializedSRF(fcinfo, 0);
    ListCell *cell;
    foreach (cell, current_indexes()) {
        ListedIndex *index = lfirst(cell);
        Datum values[] = {ObjectIdGetDatum(index->number), NameGetDatum(&index->name),
                          ObjectIdGetDatum(index->schema), ObjectIdGetDatum(index->relation),
                          PointerGetDatum(index->method),  Int32GetDatum(index->width)};
        tuplestore_putvalues(result->setResult, result->setDesc, values,
                             (bool[lengthof(values)]){0});
    }
    return (Datum)0;
}

// Like to_regclass, but also finds indexes in Martlet. A refresh gets only PostgreSQL's result,
// because it asks whether a name is free there.
PG_FUNCTION_INFO_V1(martlet_to_regclass);
Datum martlet_to_regclass(PG_FUNCTION_ARGS) {
    Datum local = to_regclass(fcinfo);
    List *parts;
    if (!fcinfo->isnull || is_importing || !may_read_own_view("pg_class") ||
        !SplitIdentifierString(text_to_cstring(PG_GETARG_TEXT_PP(0)), '.', &parts) || parts == NIL)
        return local;
    RangeVar *name = makeRangeVarFromNameList(textToQualifiedNameList(PG_GETARG_TEXT_PP(0)));
    ListCell *schema, *cell;
    foreach (schema, schemas_for(name)) {
        if (!OidIsValid(lfirst_oid(schema)) || !schema_cluster(lfirst_oid(schema))) continue;
        foreach (cell, current_indexes()) {
            ListedIndex *index = lfirst(cell);
            if (index->schema != lfirst_oid(schema) || namestrcmp(&index->name, name->relname) != 0)
                continue;
            fcinfo->isnull = false;
            PG_RETURN_OID(index->number);
        }
    }
    PG_RETURN_NULL();
}
