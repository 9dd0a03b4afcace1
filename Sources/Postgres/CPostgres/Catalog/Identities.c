// Finds the local object for each one in the cluster. A name never stands for an identity, because
// privileges, views and triggers would pass to a new object. Only one without an id has no other.
#include "imports.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "catalog/pg_sequence.h"
#include "utils/syscache.h"

List *sequences_in_schema(Oid schema) {
    List *found = NIL;
    Relation catalog = table_open(SequenceRelationId, AccessShareLock);
    SysScanDesc scan = systable_beginscan(catalog, InvalidOid, false, NULL, 0, NULL);
    for (HeapTuple tuple; HeapTupleIsValid(tuple = systable_getnext(scan));) {
        Oid oid = ((Form_pg_sequence)GETSTRUCT(tuple))->seqrelid;
        if (get_rel_namespace(oid) == schema) found = lappend_oid(found, oid);
    }
    systable_endscan(scan);
    table_close(catalog, AccessShareLock);
    return found;
}

bool describes(const char *text, Oid relation) {
    const char *catalog = catalog_of(relation);
    const char *members = pnstrdup(catalog + 1, strlen(catalog) - 2);
    return strstr(text, psprintf("%s,\"key\":", members)) != NULL;
}

// JSON and SQL escape some characters.
bool mentions(const char *text, const char *name) {
    return strstr(text, pnstrdup(name, strcspn(name, "\"'\\\n\r\t")));
}

const char *local_name(const SharedObject *object) {
    return object->kind == SHARED_TYPE ? name_of_type(object->local) : get_rel_name(object->local);
}

Oid holder_of_name(const SharedObject *object) {
    if (object->kind != SHARED_TYPE) return get_relname_relid(object->name, object->schema);
    return GetSysCacheOid2(TYPENAMENSP, Anum_pg_type_oid, CStringGetDatum(object->name),
                           object->schema);
}

bool takes_name(const SharedObject *object, const char *name) {
    for (int i = 0; object->table && i < object->table->path_count; i++)
        if (strcmp(object->table->paths[i].name, name) == 0) return true;
    return strcmp(object->name, name) == 0;
}

static bool has_label(Label kind, Oid object, const char *wanted) {
    const char *label = label_of(kind, object);
    return strcmp(label ? label : "", wanted) == 0;
}

bool is_current(const SharedObject *object) {
    Oid local = object->local;
    if (object->damage || object->is_kept_local) return false;
    if (!OidIsValid(local) || holder_of_name(object) != local) return false;
    if (object->kind == SHARED_TYPE) return has_label(TYPE_RECORD, local, object->text);
    if (object->kind == SHARED_TABLE)
        return strcmp(stored_description(local), object->text) == 0 && !*stored_problem(local) &&
               describes(object->text, local);
    const MartletSequence *old = open_sequence(local, 0), *new = object->sequence;
    return old->width == new->width && old->start == new->start &&
           old->increment == new->increment && old->min == new->min && old->max == new->max &&
           (new->cache == 0 || old->cache == new->cache) &&
           (!*new->id || has_label(SEQUENCE_ID, local, new->id));
}

static SharedObject *new_object(SharedObject object) {
    return memcpy(palloc(sizeof(object)), &object, sizeof(object));
}

static SharedObject *type_object(const char *record, Oid local) {
    MartletType type;
    require(martlet_read_type(record, &type));
    return new_object((SharedObject){SHARED_TYPE, type.id, type.name, record, .local = local});
}

static SharedObject *table_object(const char *text, MartletDescription *table, Oid local) {
    return new_object(
        (SharedObject){SHARED_TABLE, table->identity, table->name, text, table, .local = local});
}

static List *local_objects(Oid schema) {
    List *objects = NIL;
    ListCell *cell;
    foreach (cell, types_with(TYPE_RECORD, schema)) {
        const char *record = label_of(TYPE_RECORD, lfirst_oid(cell));
        if (record) objects = lappend(objects, type_object(record, lfirst_oid(cell)));
    }
    foreach (cell, sequences_in_schema(schema)) {
        Oid oid = lfirst_oid(cell);
        const char *id = label_of(SEQUENCE_ID, oid), *name = get_rel_name(oid);
        SharedObject sequence = {SHARED_SEQUENCE, id ? id : "", name, .local = oid};
        if (name) objects = lappend(objects, new_object(sequence));
    }
    foreach (cell, tables_in_schema(schema)) {
        Table *table = read_table(lfirst_oid(cell));
        objects = lappend(objects, table_object(table->text, &table->description, table->oid));
    }
    return objects;
}

static List *add_unreadable(List *objects, SharedKind kind, MartletTexts pairs) {
    for (int i = 0; i < pairs.count; i += 2) {
        SharedObject object = {kind, "", pairs.texts[i], "", .damage = pairs.texts[i + 1]};
        objects = lappend(objects, new_object(object));
    }
    return objects;
}

// History: (1) the types are read; (2) a domain gets a check, and its table a new description;
// (3) the table is read, and counts as current without the check. So the tables are read first.
static List *stored_objects(Oid schema) {
    const MartletCluster *cluster = schema_cluster(schema);
    const char *name = get_namespace_name(schema);
    MartletTexts tables, types, unreadable[SHARED_TABLE + 1];
    MartletSequence *sequences;
    int count;
    require(martlet_list_tables(cluster, name, &tables, &unreadable[SHARED_TABLE]));
    require(martlet_list_types(cluster, name, &types, &unreadable[SHARED_TYPE]));
    require(martlet_list_sequences(cluster, name, &sequences, &count,
                                   &unreadable[SHARED_SEQUENCE]));
    List *objects = NIL;
    for (SharedKind kind = SHARED_TYPE; kind <= SHARED_TABLE; kind++)
        objects = add_unreadable(objects, kind, unreadable[kind]);
    for (int i = 0; i < types.count; i++)
        objects = lappend(objects, type_object(types.texts[i], InvalidOid));
    for (const MartletSequence *each = sequences; each < sequences + count; each++) {
        SharedObject sequence = {SHARED_SEQUENCE, each->id, each->name, .sequence = each};
        objects = lappend(objects, new_object(sequence));
    }
    for (int i = 0; i < tables.count; i++) {
        MartletDescription *table = palloc(sizeof(MartletDescription));
        require(martlet_describe(cluster, name, tables.texts[i], table));
        objects = lappend(objects, table_object(tables.texts[i], table, InvalidOid));
    }
    return objects;
}

static bool is_same(const SharedObject *stored, const SharedObject *local, bool allows_names) {
    if (stored->kind != local->kind) return false;
    if (*stored->id && *local->id) return strcmp(stored->id, local->id) == 0;
    if (stored->table && strcmp(stored->table->generation, local->table->generation) == 0)
        return true;
    // Each copy of a description has the id that its table was created with.
    return allows_names && !(stored->table && *stored->id) &&
           strcmp(stored->name, local->name) == 0;
}

List *match_objects(Oid schema) {
    // An object that a local session creates between the two steps must not count as dropped.
    List *unmatched = local_objects(schema);
    List *objects = stored_objects(schema);
    ListCell *cell, *other;
    for (int allows_names = false; allows_names <= true; allows_names++)
        foreach (cell, objects) {
            SharedObject *object = lfirst(cell);
            foreach (other, unmatched) {
                if (OidIsValid(object->local)) break;
                if (!is_same(object, lfirst(other), allows_names)) continue;
                object->local = ((SharedObject *)lfirst(other))->local;
                if (object->damage) object->id = ((SharedObject *)lfirst(other))->id;
                unmatched = foreach_delete_current(unmatched, other);
            }
        }
    foreach (cell, unmatched) ((SharedObject *)lfirst(cell))->is_obsolete = true;
    objects = list_concat(objects, unmatched);
    foreach (cell, objects) ((SharedObject *)lfirst(cell))->schema = schema;
    return objects;
}
