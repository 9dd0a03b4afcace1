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

// A refresh loads one table, or the objects with one name, or else the whole schema.
typedef struct {
    Oid schema, table;
    const char *name;
    bool fails_on_problem;
} Scope;

static bool is_whole(const Scope *scope) { return !OidIsValid(scope->table) && !scope->name; }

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

static bool lacks_text(const SharedObject *table, const char *text) {
    StringInfo json = makeStringInfo();
    escape_json(json, text);
    return !strstr(table->text, json->data);
}

// A clause of an index with the old name of a type or value could not be parsed any more.
static bool loses_clause(const SharedObject *table) {
    const MartletDescription *old = &read_table(table->local)->description;
    for (int i = 1; i < old->path_count; i++) {
        const MartletClauses *clauses = &old->paths[i].clauses;
        if (clauses->predicate && lacks_text(table, clauses->predicate)) return true;
        for (int k = 0; k < clauses->encodings.count; k++)
            if (lacks_text(table, clauses->expressions.texts[k])) return true;
    }
    return false;
}

// The names of the wanted tables, of all that were renamed or replaced, and of their partners.
// Other users of a changed type have their own workers, which would deadlock with this one.
static List *needed_tables(Oid schema, List *objects) {
    MartletDescription *tables = palloc(sizeof(MartletDescription) * list_length(objects));
    int count = 0;
    List *names = NIL, *changed = NIL;
    ListCell *cell;
    foreach (cell, objects) {
        const SharedObject *object = lfirst(cell);
        if (object->kind == SHARED_TABLE && object->is_wanted) {
            const char *name = local_name(object);
            names = lappend(names, makeString(pstrdup(name ? name : object->name)));
        }
        if (object->kind == SHARED_TYPE && OidIsValid(object->local) &&
            (object->is_obsolete || !is_current(object)))
            changed = list_concat(changed, users_of_type(object->local, &(List *){NIL}));
    }
    foreach (cell, objects) {
        const SharedObject *object = lfirst(cell);
        if (!object->table || object->is_obsolete) continue;
        tables[count++] = *object->table;
        if (holder_of_name(object) != object->local ||
            (list_member_oid(changed, object->local) && loses_clause(object)))
            names = lappend(names, makeString(pstrdup(object->name)));
    }
    return names_to_reload(schema, names, tables, count);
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

static bool is_wanted(const SharedObject *object, const Scope *scope) {
    if (!scope->name) return OidIsValid(scope->table) && object->local == scope->table;
    const char *local = local_name(object);
    return takes_name(object, scope->name) || (local && strcmp(local, scope->name) == 0) ||
           (object->kind == SHARED_TABLE && is_martlet_table(object->local) &&
            path_named(read_table(object->local), scope->name));
}

// The worker is a superuser, so a new table gets the owner of the one that it replaces or that
// needs it. A new type or sequence gets the owner of its table, or else that of the schema.
static List *choose_objects(const Scope *scope) {
    Oid schema = scope->schema;
    bool is_full = is_whole(scope);
    List *objects = choose_types(schema, match_objects(schema), is_full);
    ListCell *cell;
    foreach (cell, objects)
        ((SharedObject *)lfirst(cell))->is_wanted = is_wanted(lfirst(cell), scope);
    List *names = is_full ? NIL : needed_tables(schema, objects);
    foreach (cell, objects) {
        SharedObject *table = lfirst(cell);
        if (table->kind != SHARED_TABLE) continue;
        table->is_pending = is_full || table->is_wanted || has_name(names, table->name);
        Oid model = OidIsValid(table->local) || is_full ? table->local : holder_of_name(table);
        table->owner = owner_of(OidIsValid(model) ? model : scope->table);
    }
    foreach (cell, objects) {
        SharedObject *object = lfirst(cell);
        if (object->kind == SHARED_TABLE) continue;
        const SharedObject *user = user_of(object, objects);
        object->is_pending = is_full || user || object->is_wanted || object->kind == SHARED_TYPE;
        const char *table = object->sequence ? object->sequence->table : "";
        if ((is_full || object->is_wanted) && (!user || strcmp(table, user->name) != 0)) continue;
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
static void report_problems(const Scope *scope, List *objects) {
    StringInfo list = makeStringInfo();
    ListCell *cell;
    foreach (cell, objects) {
        const SharedObject *object = lfirst(cell);
        if (!object->error) continue;
        // A server that may only read cannot tell the others, and keeps its type all the same.
        if (object->is_kept_local && object->error->sqlerrcode == ERRCODE_INSUFFICIENT_PRIVILEGE)
            continue;
        if (object->is_wanted) ReThrowError(object->error);
        const char *problem = problem_of(object->error), *kind = kind_names[object->kind];
        ereport(scope->fails_on_problem ? ERROR : WARNING,
                scope->fails_on_problem ? errcode(object->error->sqlerrcode) : 0,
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
    if (is_whole(scope))
        set_label(SCHEMA_PROBLEMS, scope->schema, list->len ? psprintf("%s]]", list->data) : NULL);
}

static void refresh_scope(const Scope *scope) {
    Oid schema = scope->schema, only = scope->table;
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
    do objects = choose_objects(scope);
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
    report_problems(scope, objects);
}

void refresh(Oid schema, Oid only) { refresh_scope(&(Scope){.schema = schema, .table = only}); }

void refresh_name(Oid schema, const char *name) {
    refresh_scope(&(Scope){.schema = schema, .name = name});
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
    Oid schema = LookupExplicitNamespace(TextDatumGetCString(PG_GETARG_DATUM(0)), false);
    bool fails_on_problem = PG_NARGS() > 1 && PG_GETARG_BOOL(1);
    refresh_scope(&(Scope){.schema = schema, .fails_on_problem = fails_on_problem});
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
