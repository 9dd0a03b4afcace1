// Brings the local catalog up to date with the cluster; see docs/dev/catalogs.md.
//
// Each object is loaded in a subtransaction, so a failure blocks only it and its users. The failed
// ones are tried again as long as others succeed, which also finds the order of their dependencies.
#include "imports.h"

#include "catalog/dependency.h"
#include "catalog/pg_foreign_server.h"
#include "catalog/pg_namespace.h"
#include "foreign/foreign.h"
#include "storage/lmgr.h"
#include "utils/json.h"
#include "utils/syscache.h"

typedef struct {
    SharedObject *object;
    List *objects;
} Attempt;

static const char *const kind_names[] = {"type", "sequence", "table"};

bool is_temporary(int code) {
    int category = ERRCODE_TO_CATEGORY(code);
    return category == ERRCODE_CONNECTION_EXCEPTION || category == ERRCODE_TRANSACTION_ROLLBACK ||
           category == ERRCODE_OPERATOR_INTERVENTION || code == ERRCODE_LOCK_NOT_AVAILABLE;
}

const char *problem_of(const ErrorData *error) {
    return error->detail ? psprintf("%s: %s", error->message, error->detail) : error->message;
}

static bool attempt(void (*step)(void *), SharedObject *object, List *objects) {
    ErrorData *error = try_step(step, &(Attempt){object, objects});
    if (error && is_temporary(error->sqlerrcode)) ReThrowError(error);
    object->error = error;
    return !error;
}

// A predicate with the old name of a type or value could not be parsed any more.
static bool loses_predicate(const SharedObject *table) {
    const MartletDescription *old = &read_table(table->local)->description;
    for (int i = 1; i < old->path_count; i++) {
        const char *predicate = old->paths[i].clauses.predicate;
        if (!predicate) continue;
        StringInfo json = makeStringInfo();
        escape_json(json, predicate);
        if (!strstr(table->text, json->data)) return true;
    }
    return false;
}

// The names of a table, of all that were renamed or replaced, and of their new or former partners.
// Other users of a changed type have their own workers, which would deadlock with this one.
static List *tables_needed_by(Oid only, List *objects) {
    MartletDescription *tables = palloc(sizeof(MartletDescription) * list_length(objects));
    int count = 0;
    List *names = list_make1(makeString(get_rel_name(only))), *changed = NIL;
    ListCell *cell;
    foreach (cell, objects) {
        const SharedObject *object = lfirst(cell);
        if (object->kind == SHARED_TYPE && OidIsValid(object->local) &&
            (object->is_obsolete || !is_current(object)))
            changed = list_concat(changed, users_of_type(object->local, &(List *){NIL}));
    }
    foreach (cell, objects) {
        const SharedObject *object = lfirst(cell);
        if (!object->table || object->is_obsolete) continue;
        tables[count++] = *object->table;
        if (holder_of_name(object) != object->local ||
            (list_member_oid(changed, object->local) && loses_predicate(object)))
            names = lappend(names, makeString(pstrdup(object->name)));
    }
    return names_to_reload(get_rel_namespace(only), names, tables, count);
}

// A table that is being loaded, and whose description may refer to the object.
static const SharedObject *user_of(const SharedObject *object, List *objects) {
    const SharedObject *found = NULL;
    ListCell *cell;
    foreach (cell, objects) {
        const SharedObject *table = lfirst(cell);
        if (table->kind != SHARED_TABLE || !table->is_pending || table->is_obsolete) continue;
        if (object->sequence && strcmp(object->sequence->table, table->name) == 0) return table;
        if (!found && mentions(table->text, object->name)) found = table;
    }
    return found;
}

// The worker is a superuser, so a new table gets the owner of the one that it replaces or that
// needs it. A new type or sequence gets the owner of its table, or else that of the schema.
static List *choose_objects(Oid schema, Oid only) {
    bool is_full = !OidIsValid(only);
    List *objects = choose_types(schema, match_objects(schema), is_full);
    List *names = is_full ? NIL : tables_needed_by(only, objects);
    ListCell *cell;
    foreach (cell, objects) {
        SharedObject *table = lfirst(cell);
        if (table->kind != SHARED_TABLE) continue;
        table->is_pending = is_full || table->local == only || has_name(names, table->name);
        Oid model = OidIsValid(table->local) || is_full ? table->local : holder_of_name(table);
        table->owner = owner_of(OidIsValid(model) ? model : only);
    }
    foreach (cell, objects) {
        SharedObject *object = lfirst(cell);
        if (object->kind == SHARED_TABLE) continue;
        const SharedObject *user = user_of(object, objects);
        object->is_pending = is_full || user || object->kind == SHARED_TYPE;
        const char *table = object->sequence ? object->sequence->table : "";
        if (is_full && (!user || strcmp(table, user->name) != 0)) continue;
        object->owner =
            user ? user->owner : GetSysCacheOid1(NAMESPACEOID, Anum_pg_namespace_nspowner, schema);
    }
    return objects;
}

// A sequence of the first release has no stored definition, and lives as long as its column.
static bool needs_work(const SharedObject *object) {
    if (!object->is_pending) return false;
    if (!object->is_obsolete) return !is_current(object);
    return local_name(object) &&
           (object->kind != SHARED_SEQUENCE || !OidIsValid(table_of_sequence(object->local)));
}

// Locks what will change, and returns whether any of these locks is new. Objects that are up to
// date are not locked. The lock on the foreign server stands for the objects without their own.
static bool lock_objects(List *objects, Oid server, List **locked) {
    int count = list_length(*locked);
    bool needs_server = false;
    ListCell *cell;
    foreach (cell, objects) {
        const SharedObject *object = lfirst(cell);
        if (list_member_oid(*locked, object->local) || !needs_work(object)) continue;
        if (object->kind != SHARED_TABLE || !OidIsValid(object->local)) {
            needs_server = true;
            continue;
        }
        LockRelationOid(object->local, AccessExclusiveLock);
        *locked = lappend_oid(*locked, object->local);
    }
    if (needs_server) {
        LockDatabaseObject(ForeignServerRelationId, server, 0, ShareUpdateExclusiveLock);
        *locked = list_append_unique_oid(*locked, server);
    }
    return list_length(*locked) > count;
}

static void update_object(void *argument) {
    const Attempt *given = argument;
    SharedObject *object = given->object;
    List *own = list_make1_oid(object->local);
    if (object->is_kept_local)
        keep_local(object);
    else if (!object->is_obsolete)
        object->local = import_object(object, given->objects);
    else
        forget(object->kind == SHARED_TYPE ? NIL : own, object->kind == SHARED_TYPE ? own : NIL);
}

static void rename_object(void *given) {
    take_name(((Attempt *)given)->object, ((Attempt *)given)->objects);
}

static void link_table(void *given) { copy_foreign_keys(((Attempt *)given)->object->local); }

// Another table may have taken over the sequence of a dropped one, or use it until its import.
static void drop_table(SharedObject *table, List *objects) {
    ListCell *cell;
    foreach (cell, objects) {
        SharedObject *sequence = lfirst(cell);
        if (sequence->kind != SHARED_SEQUENCE || !OidIsValid(sequence->local) ||
            table_of_sequence(sequence->local) != table->local)
            continue;
        deleteDependencyRecordsForClass(RelationRelationId, sequence->local, RelationRelationId,
                                        DEPENDENCY_AUTO);
        sequence->is_pending = true;
    }
    CommandCounterIncrement();
    attempt(update_object, table, objects);
}

// Returns whether any object has succeeded. `imported` gets the loaded tables.
static bool run_pass(List *objects, List **imported) {
    bool has_progress = false;
    ListCell *cell;
    foreach (cell, objects) {
        SharedObject *object = lfirst(cell);
        object->error = NULL;
        if (needs_work(object)) {
            if (!attempt(update_object, object, objects)) continue;
            if (object->table && !object->is_obsolete) *imported = lappend(*imported, object);
            has_progress = true;
        }
        if (!object->is_obsolete || object->is_kept_local) object->is_pending = false;
    }
    return has_progress;
}

// Tables keep their own problems. The label of the schema has those of all other objects.
static void report_problems(Oid schema, Oid only, List *objects) {
    StringInfo list = makeStringInfo();
    ListCell *cell;
    foreach (cell, objects) {
        const SharedObject *object = lfirst(cell);
        if (!object->error) continue;
        // A server that may only read cannot tell the others, and keeps its type all the same.
        if (object->is_kept_local && object->error->sqlerrcode == ERRCODE_INSUFFICIENT_PRIVILEGE)
            continue;
        if (OidIsValid(only) && object->local == only) ReThrowError(object->error);
        const char *problem = problem_of(object->error), *kind = kind_names[object->kind];
        ereport(WARNING,
                errmsg("this server cannot %s %s \"%s\"", object->is_obsolete ? "drop" : "load",
                       kind, object->name),
                errdetail_internal("%s", problem),
                errhint("Remove the cause, then run CALL martlet.refresh()."));
        if (object->kind == SHARED_TABLE && is_martlet_table(object->local)) {
            store_problem(object->local, problem);
            continue;
        }
        const char *fields[] = {object->id, kind, object->name, problem};
        for (size_t i = 0; i < lengthof(fields); i++) {
            appendStringInfoString(list, i ? "," : list->len ? "],[" : "[[");
            escape_json(list, fields[i]);
        }
    }
    if (!OidIsValid(only))
        set_label(SCHEMA_PROBLEMS, schema, list->len ? psprintf("%s]]", list->data) : NULL);
}

void refresh(Oid schema, Oid only) {
    if (!schema_cluster(schema))
        ereport(ERROR, errcode(ERRCODE_INVALID_SCHEMA_NAME),
                errmsg("schema \"%s\" is not attached", get_namespace_name(schema)),
                errhint("Run CALL martlet.attach(schema, url)."));
    Oid server = get_foreign_server_oid(get_namespace_name(schema), false);
    List *objects, *locked = NIL, *imported = NIL;
    if (OidIsValid(only)) {
        LockRelationOid(only, AccessExclusiveLock);
        if (!is_martlet_table(only)) return;
        locked = list_make1_oid(only);
    }
    // Another session may have changed the catalog before this one got a lock.
    do objects = choose_objects(schema, only);
    while (lock_objects(objects, server, &locked));
    ListCell *cell;
    foreach (cell, objects) {
        SharedObject *object = lfirst(cell);
        if (object->table && object->is_obsolete && needs_work(object)) drop_table(object, objects);
    }
    // Definitions refer to other objects by their new names.
    foreach (cell, objects) {
        SharedObject *object = lfirst(cell);
        if (object->is_pending && !object->is_obsolete && !object->is_kept_local &&
            !object->damage && holder_of_name(object) != object->local)
            attempt(rename_object, object, objects);
    }
    while (run_pass(objects, &imported)) CHECK_FOR_INTERRUPTS();
    foreach (cell, imported) attempt(link_table, lfirst(cell), objects);
    report_problems(schema, only, objects);
    if (!OidIsValid(only)) set_label(SCHEMA_IS_RESTORED, schema, NULL);
}

void share_catalog(Oid relation) {
    LockRelationOid(relation, AccessExclusiveLock);
    if (!is_martlet_table(relation) || describes(stored_description(relation), relation)) return;
    Oid schema = get_rel_namespace(relation);
    const MartletCluster *cluster = schema_cluster(schema);
    MartletTexts texts, unreadable;
    require(martlet_list_tables(cluster, get_namespace_name(schema), &texts, &unreadable));
    for (int i = 0; i < texts.count; i++) {
        MartletDescription table;
        require(martlet_describe(cluster, get_namespace_name(schema), texts.texts[i], &table));
        if (strcmp(table.name, get_rel_name(relation)) != 0 || !describes(texts.texts[i], relation))
            continue;
        // Another server has already made the same change.
        refresh(schema, relation);
        return;
    }
    adopt_columns(relation, NULL, NULL);
}

PG_FUNCTION_INFO_V1(martlet_refresh_schema);
Datum martlet_refresh_schema(PG_FUNCTION_ARGS) {
    PreventCommandIfReadOnly("martlet.refresh");
    refresh(LookupExplicitNamespace(TextDatumGetCString(PG_GETARG_DATUM(0)), false), InvalidOid);
    PG_RETURN_VOID();
}

// Removes the local tables and sequences of a schema and leaves their data. Its types become local.
PG_FUNCTION_INFO_V1(martlet_forget_schema);
Datum martlet_forget_schema(PG_FUNCTION_ARGS) {
    Oid schema = LookupExplicitNamespace(TextDatumGetCString(PG_GETARG_DATUM(0)), false);
    if (!pg_namespace_ownercheck(schema, GetUserId()))
        aclcheck_error(ACLCHECK_NOT_OWNER, OBJECT_SCHEMA, get_namespace_name(schema));
    if (!schema_cluster(schema)) PG_RETURN_VOID();
    forget(list_concat(tables_in_schema(schema), sequences_in_schema(schema)), NIL);
    suspend_sharing(schema);
    set_label(SCHEMA_PROBLEMS, schema, NULL);
    PG_RETURN_VOID();
}
