// Decides which types all servers share; see docs/dev/catalogs.md.
//
// A script may create and change a type on every server. None of its statements may find that a
// refresh has done its work, or it would fail or hit another type. So a type is shared only while a
// single server has created it, unless this server has asked for more with martlet.share_types.
#include "imports.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "storage/lmgr.h"
#include "utils/json.h"
#include "utils/syscache.h"

Oid schema_of_type(Oid type) { return GetSysCacheOid1(TYPEOID, Anum_pg_type_typnamespace, type); }

const char *name_of_type(Oid type) {
    HeapTuple tuple = SearchSysCacheCopy1(TYPEOID, type);
    return tuple ? NameStr(((Form_pg_type)GETSTRUCT(tuple))->typname) : NULL;
}

List *shareable_types_in(Oid schema) {
    List *types = NIL;
    Relation catalog = table_open(TypeRelationId, AccessShareLock);
    SysScanDesc scan = systable_beginscan(catalog, InvalidOid, false, NULL, 0, NULL);
    for (HeapTuple tuple; HeapTupleIsValid(tuple = systable_getnext(scan));) {
        Form_pg_type type = (Form_pg_type)GETSTRUCT(tuple);
        if (type->typnamespace == schema && is_shareable(type->oid))
            types = lappend_oid(types, type->oid);
    }
    systable_endscan(scan);
    table_close(catalog, AccessShareLock);
    return types;
}

bool names_type(const char *text, const char *schema, const char *name) {
    const char *full = quote_qualified_identifier(schema, name);
    StringInfo json = makeStringInfo();
    escape_json(json, full);
    full = pnstrdup(json->data + 1, json->len - 2);
    for (const char *at = text; (at = strstr(at, full)); at++)
        if (!isalnum((unsigned char)at[strlen(full)]) && at[strlen(full)] != '_') return true;
    return false;
}

bool lock_if_new(Oid type) {
    if (!label_of(TYPE_IS_NEW, type)) return false;
    LockDatabaseObject(TypeRelationId, type, 0, ShareUpdateExclusiveLock);
    return label_of(TYPE_IS_NEW, type);
}

static MartletTypeName find_name(const MartletTypeChange *change, const char *name) {
    MartletTypeName found;
    require(martlet_find_type(change->cluster, change->schema, name, &found));
    return found;
}

static void mark_name(const MartletTypeChange *change, const char *name, MartletTypeMark mark) {
    require(martlet_mark_type(change->cluster, change->schema, name, mark));
}

static void report_local(const char *name) {
    ereport(NOTICE, errmsg("type \"%s\" is local, because several servers have created it", name),
            errhint("Change it on each server, or run CALL martlet.share_types(schema) on each."));
}

bool stays_shared(Oid type, MartletTypeChange *change) {
    MartletType old = {.name = name_of_type(type)};
    if (change->record) require(martlet_read_type(change->record, &old));
    const char *name = OidIsValid(type) ? name_of_type(type) : old.name;
    MartletTypeName now = find_name(change, name);
    MartletTypeName before = strcmp(name, old.name) == 0 ? now : find_name(change, old.name);
    bool is_new = label_of(TYPE_IS_NEW, type);
    set_label(TYPE_IS_NEW, type, NULL);
    if (label_of(SCHEMA_SHARES_TYPES, get_namespace_oid(change->schema, false))) {
        if (now.is_local) mark_name(change, name, MARK_SHARED);
        if (now.is_local && !change->record) change->record = now.record;
        return true;
    }
    if (!now.is_local && !before.is_local && (change->record || (is_new && !now.record)))
        return true;
    if (!before.is_local) mark_name(change, old.name, MARK_LOCAL);
    if (change->record || is_new) report_local(name);
    if (change->record && OidIsValid(type))
        LockDatabaseObject(TypeRelationId, type, 0, ShareUpdateExclusiveLock);
    set_label(TYPE_RECORD, type, NULL);
    return false;
}

// History: (1) a local session commits a table and its type in the cluster; (2) a refresh finds the
// record before the local commit, and takes it for that of another server. So it locks the type.
void keep_local(const SharedObject *type) {
    LockDatabaseObject(TypeRelationId, type->local, 0, ShareUpdateExclusiveLock);
    if (!type->is_marked) {
        if (label_of(TYPE_RECORD, type->local)) return;
        require(martlet_mark_type(schema_cluster(type->schema), get_namespace_name(type->schema),
                                  type->name, MARK_LOCAL_AT_ONCE));
    }
    set_label(TYPE_RECORD, type->local, NULL);
    report_local(type->name);
}

// A change of a shared type requires that its server knows all types that use it.
static bool is_needed(const SharedObject *type, List *chosen) {
    const char *schema = get_namespace_name(type->schema);
    ListCell *cell;
    foreach (cell, chosen) {
        const SharedObject *other = lfirst(cell);
        if (!other->text || other->is_obsolete || other->is_kept_local) continue;
        if (names_type(other->text, schema, type->name) ||
            (other->kind == SHARED_TYPE && names_type(type->text, schema, other->name)))
            return true;
    }
    return false;
}

static List *add_needed(List *chosen, List *missing) {
    for (int count = -1; count != list_length(chosen);) {
        count = list_length(chosen);
        ListCell *cell;
        foreach (cell, missing) {
            if (!is_needed(lfirst(cell), chosen)) continue;
            chosen = lcons(lfirst(cell), chosen);
            missing = foreach_delete_current(missing, cell);
        }
    }
    return chosen;
}

// History: (1) A adds a column of a new type; (2) B's worker loads the type; (3) a script creates
// the type on B, and fails. So the first type that a server loads needs a call of refresh.
List *choose_types(Oid schema, List *objects, bool is_full) {
    MartletTexts marked;
    require(martlet_list_local_types(schema_cluster(schema), get_namespace_name(schema), &marked));
    bool shares_all = label_of(SCHEMA_SHARES_TYPES, schema);
    List *missing = NIL;
    ListCell *cell;
    foreach (cell, objects) {
        SharedObject *type = lfirst(cell);
        if (type->kind != SHARED_TYPE || type->damage) continue;
        for (int i = 0; i < marked.count; i++)
            type->is_marked |= strcmp(marked.texts[i], type->name) == 0;
        Oid holder = holder_of_name(type);
        if (OidIsValid(type->local)) {
            type->is_kept_local = type->is_marked && !shares_all;
        } else if (!type->is_marked && is_shareable(holder) && !label_of(TYPE_RECORD, holder)) {
            type->local = holder;
            type->is_kept_local = !shares_all && !label_of(TYPE_MAY_REJOIN, holder);
        } else if (type->is_marked || !shares_all) {
            if (!type->is_marked) missing = lappend(missing, type);
            objects = foreach_delete_current(objects, cell);
        }
    }
    bool may_load = is_full || types_with(TYPE_IS_LOADED, schema);
    // Another server has replaced a shared type, so this one runs no script of its own.
    foreach (cell, missing) may_load |= label_of(TYPE_RECORD, holder_of_name(lfirst(cell))) != NULL;
    return may_load ? add_needed(objects, missing) : objects;
}

void suspend_sharing(Oid schema) {
    ListCell *cell;
    foreach (cell, types_with(TYPE_RECORD, schema)) {
        set_label(TYPE_RECORD, lfirst_oid(cell), NULL);
        set_label(TYPE_MAY_REJOIN, lfirst_oid(cell), "");
    }
}

// The new URLs may lead to another cluster, in which the types would count as dropped.
bool handle_alter_server(const Command *command, AlterForeignServerStmt *statement) {
    Oid schema = get_namespace_oid(statement->servername, true);
    const MartletCluster *old = schema_cluster(schema);
    if (!old) return false;
    run_locally(command, statement);
    if (strcmp(old->urls, schema_cluster(schema)->urls) != 0) suspend_sharing(schema);
    return true;
}
