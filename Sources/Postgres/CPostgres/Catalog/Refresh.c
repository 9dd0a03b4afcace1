// Brings the local catalog up to date with the descriptions in the cluster.
//
// A transaction that finds an outdated table fails, and would roll back its own repair. So it
// starts a background worker, which is next in line for the table's lock.
#include "references.h"

#include "access/genam.h"
#include "access/xlog.h"
#include "catalog/dependency.h"
#include "catalog/pg_sequence.h"
#include "executor/spi.h"
#include "parser/parser.h"
#include "pgstat.h"
#include "postmaster/bgworker.h"
#include "storage/lmgr.h"
#include "storage/latch.h"
#include "tcop/tcopprot.h"
#include "utils/guc.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"

// How long a failing transaction waits for the worker to ask for the lock, in steps.
#define WORKER_STEPS 1000
#define WORKER_STEP_MILLISECONDS 5

bool is_importing;

static void refresh(Oid schema, Oid only);

// Changes only the local catalog. It does so as the owner of a relation, if there is one, because a
// description contains expressions.
static void run_import(Oid relation, const char *statement) {
    Oid user, owner = owner_of(relation);
    int context;
    GetUserIdAndSecContext(&user, &context);
    if (OidIsValid(owner)) SetUserIdAndSecContext(owner, context | SECURITY_RESTRICTED_OPERATION);
    int level = NewGUCNestLevel();
    is_importing = true;
    PG_TRY();
    {
        SPI_connect();
        if (SPI_execute(statement, false, 0) < 0) elog(ERROR, "cannot run %s", statement);
        SPI_finish();
    }
    PG_FINALLY();
    {
        is_importing = false;
    }
    PG_END_TRY();
    CommandCounterIncrement();
    AtEOXact_GUC(false, level);
    SetUserIdAndSecContext(user, context);
}

static const char *full_name(Oid schema, const char *name) {
    return quote_qualified_identifier(get_namespace_name(schema), name);
}

static void require_free_name(Oid relation, bool is_shared) {
    if (OidIsValid(relation) && !is_shared)
        ereport(ERROR, errcode(ERRCODE_DUPLICATE_TABLE),
                errmsg("the local relation \"%s\" has the name of one in Martlet",
                       get_rel_name(relation)),
                errhint("Rename the local relation."));
}

// Creates or changes a local table. A new one gets the owner of `user`, a table that needs it.
static Oid import_table(Oid schema, const MartletDescription *new, const char *text, Oid user) {
    const char *name = new->name;
    Oid relation = get_relname_relid(name, schema);
    require_free_name(relation, is_martlet_table(relation));
    if (OidIsValid(relation)) LockRelationOid(relation, AccessExclusiveLock);
    drop_obsolete_copies(relation, new);
    run_import(OidIsValid(relation) ? relation : user,
               psprintf("SELECT martlet.import(%s, %s, %s)",
                        quote_literal_cstr(get_namespace_name(schema)), quote_literal_cstr(name),
                        quote_literal_cstr(text)));
    relation = get_relname_relid(name, schema);
    store_description(relation, text);
    ListCell *cell;
    foreach (cell, getOwnedSequences(relation)) exhaust_local_sequence(lfirst_oid(cell));
    return relation;
}

// Drops local tables or sequences together, because one may use the sequence of another.
static void forget(List *relations) {
    ObjectAddresses *objects = new_object_addresses();
    ListCell *cell;
    foreach (cell, relations) {
        LockRelationOid(lfirst_oid(cell), AccessExclusiveLock);
        drop_obstructing_foreign_keys(lfirst_oid(cell), NULL);
        if (get_rel_name(lfirst_oid(cell)))
            add_exact_object_address(&(ObjectAddress){RelationRelationId, lfirst_oid(cell), 0},
                                     objects);
    }
    // These deletions are no effects of the calling statement, and must not reach the cluster.
    Effects *outer = effects;
    effects = NULL;
    PG_TRY();
    {
        performMultipleDeletions(objects, DROP_RESTRICT, 0);
    }
    PG_FINALLY();
    {
        effects = outer;
    }
    PG_END_TRY();
}

static List *sequences_in_schema(Oid schema) {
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

// A new sequence gets the owner of its table, or else that of `user`, a table that needs it.
static void import_sequence(Oid schema, const MartletSequence *new, Oid user) {
    Oid oid = get_relname_relid(new->name, schema), table = get_relname_relid(new->table, schema);
    MartletSequence *old = open_sequence(oid, 0);
    require_free_name(oid, old);
    if (old && old->width == new->width && old->start == new->start &&
        old->increment == new->increment && old->min == new->min && old->max == new->max &&
        (new->cache == 0 || old->cache == new->cache))
        return;
    require_update();
    run_import(old ? oid : is_martlet_table(table) ? table : user,
               psprintf("%s SEQUENCE %s AS pg_catalog.int%ld START %ld INCREMENT %ld "
                        "MINVALUE %ld MAXVALUE %ld CACHE %ld RESTART",
                        old ? "ALTER" : "CREATE", full_name(schema, new->name), new->width,
                        new->start, new->increment, new->min, new->max, Max(new->cache, 1)));
    exhaust_local_sequence(get_relname_relid(new->name, schema));
}

static bool describes(const char *text, Oid relation) {
    const char *catalog = catalog_of(relation);
    return strstr(text, pnstrdup(catalog + 1, strlen(catalog) - 2)) != NULL;
}

// Tables that are up to date are not locked.
static bool is_current(Oid relation, const char *text) {
    return is_martlet_table(relation) && strcmp(stored_description(relation), text) == 0 &&
           describes(text, relation);
}

void share_catalog(Oid relation) {
    LockRelationOid(relation, AccessExclusiveLock);
    if (!is_martlet_table(relation) || describes(stored_description(relation), relation)) return;
    Oid schema = get_rel_namespace(relation);
    const MartletCluster *cluster = schema_cluster(schema);
    MartletTexts texts;
    require(martlet_list_tables(cluster, get_namespace_name(schema), &texts));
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

// Whether a description may refer to a name. JSON and SQL escape some characters.
static bool mentions(const char *text, const char *name) {
    return strstr(text, pnstrdup(name, strcspn(name, "\"'\\\n\r\t")));
}

// A renamed table keeps its views, triggers and privileges. Returns the first such table, which
// may have freed the name for another.
static Oid follow_rename(Oid schema, const MartletDescription *tables, int count) {
    ListCell *cell;
    foreach (cell, tables_in_schema(schema)) {
        Oid relation = lfirst_oid(cell);
        const char *generation = read_table(relation)->description.generation;
        for (int i = 0; i < count; i++) {
            if (strcmp(generation, tables[i].generation) != 0) continue;
            if (OidIsValid(get_relname_relid(tables[i].name, schema))) break;
            run_import(relation, psprintf("ALTER TABLE %s RENAME TO %s",
                                          full_name(schema, get_rel_name(relation)),
                                          quote_identifier(tables[i].name)));
            return relation;
        }
    }
    return InvalidOid;
}

// Refreshes one table with those that it needs, or all if `only` is InvalidOid.
static void refresh(Oid schema, Oid only) {
    const MartletCluster *cluster = schema_cluster(schema);
    const char *schema_name = get_namespace_name(schema);
    if (!cluster)
        ereport(ERROR, errcode(ERRCODE_INVALID_SCHEMA_NAME),
                errmsg("schema \"%s\" is not attached", schema_name),
                errhint("Run CALL martlet.attach(schema, url)."));
    List *missing = tables_in_schema(schema);
    List *obsolete = OidIsValid(only) ? NIL : sequences_in_schema(schema);
    MartletTexts texts;
    require(martlet_list_tables(cluster, schema_name, &texts));
    MartletDescription *tables = palloc(sizeof(MartletDescription) * texts.count);
    for (int i = 0; i < texts.count; i++)
        require(martlet_describe(cluster, schema_name, texts.texts[i], &tables[i]));
    List *roots = OidIsValid(only) ? list_make1_oid(only) : NIL;
    for (Oid renamed; OidIsValid(renamed = follow_rename(schema, tables, texts.count));)
        roots = lappend_oid(roots, renamed);
    List *wanted = names_to_reload(schema, roots, tables, texts.count);
    ListCell *cell;
    foreach (cell, missing)
        if (OidIsValid(only) && !has_name(wanted, get_rel_name(lfirst_oid(cell))))
            missing = foreach_delete_current(missing, cell);
    for (int i = 0; i < texts.count; i++)
        missing = list_delete_oid(missing, get_relname_relid(tables[i].name, schema));
    // The default of another table may use such a sequence until that table has been imported.
    foreach (cell, obsolete)
        if (list_member_oid(missing, table_of_sequence(lfirst_oid(cell))))
            deleteDependencyRecordsForClass(RelationRelationId, lfirst_oid(cell),
                                            RelationRelationId, DEPENDENCY_AUTO);
    CommandCounterIncrement();
    forget(missing);
    MartletSequence *sequences;
    int count;
    require(martlet_list_sequences(cluster, schema_name, &sequences, &count));
    for (int i = 0; i < count && !OidIsValid(only); i++)
        import_sequence(schema, &sequences[i], InvalidOid);
    List *imported = NIL;
    for (int i = 0; i < texts.count; i++) {
        Oid relation = get_relname_relid(tables[i].name, schema);
        if ((OidIsValid(only) && !has_name(wanted, tables[i].name)) ||
            is_current(relation, texts.texts[i]))
            continue;
        for (int j = 0; j < count && OidIsValid(only); j++)
            if (mentions(texts.texts[i], sequences[j].name))
                import_sequence(schema, &sequences[j], only);
        imported = lappend_oid(imported, import_table(schema, &tables[i], texts.texts[i], only));
    }
    foreach (cell, imported) copy_foreign_keys(lfirst_oid(cell));
    // The import of an identity column creates its sequence anew, without the cache.
    for (int i = 0; i < count; i++)
        if (list_member_oid(imported, get_relname_relid(sequences[i].table, schema)))
            import_sequence(schema, &sequences[i], only);
    for (int i = 0; i < count; i++)
        obsolete = list_delete_oid(obsolete, get_relname_relid(sequences[i].name, schema));
    foreach (cell, obsolete)
        if (OidIsValid(table_of_sequence(lfirst_oid(cell))))
            obsolete = foreach_delete_current(obsolete, cell);
    forget(obsolete);
}

PG_FUNCTION_INFO_V1(martlet_refresh_schema);
Datum martlet_refresh_schema(PG_FUNCTION_ARGS) {
    PreventCommandIfReadOnly("martlet.refresh");
    refresh(LookupExplicitNamespace(TextDatumGetCString(PG_GETARG_DATUM(0)), false), InvalidOid);
    PG_RETURN_VOID();
}

// Removes the local tables and sequences of a schema and leaves their data.
PG_FUNCTION_INFO_V1(martlet_forget_schema);
Datum martlet_forget_schema(PG_FUNCTION_ARGS) {
    Oid schema = LookupExplicitNamespace(TextDatumGetCString(PG_GETARG_DATUM(0)), false);
    if (!pg_namespace_ownercheck(schema, GetUserId()))
        aclcheck_error(ACLCHECK_NOT_OWNER, OBJECT_SCHEMA, get_namespace_name(schema));
    if (schema_cluster(schema))
        forget(list_concat(tables_in_schema(schema), sequences_in_schema(schema)));
    PG_RETURN_VOID();
}

// Returns a type or an expression of a description so that it can be put into a statement. Text
// that parses on its own cannot end a string, a parenthesis or the statement around it.
PG_FUNCTION_INFO_V1(martlet_fragment);
Datum martlet_fragment(PG_FUNCTION_ARGS) {
    const char *source = TextDatumGetCString(PG_GETARG_DATUM(0));
    bool is_type = PG_GETARG_BOOL(1);
    raw_parser(source, is_type ? RAW_PARSE_TYPE_NAME : RAW_PARSE_PLPGSQL_EXPR);
    PG_RETURN_TEXT_P(cstring_to_text(psprintf(is_type ? "%s\n" : "(%s\n)", source)));
}

static void refresh_table(void *argument) {
    Oid relation = *(Oid *)argument;
    if (is_martlet_table(relation)) refresh(get_rel_namespace(relation), relation);
}

static bool is_temporary(int code) {
    int category = ERRCODE_TO_CATEGORY(code);
    return category == ERRCODE_CONNECTION_EXCEPTION || category == ERRCODE_TRANSACTION_ROLLBACK ||
           category == ERRCODE_OPERATOR_INTERVENTION || code == ERRCODE_LOCK_NOT_AVAILABLE;
}

PGDLLEXPORT void martlet_refresh_worker(Datum argument);
void martlet_refresh_worker(Datum argument) {
    Oid relation = DatumGetObjectId(argument), database;
    memcpy(&database, MyBgworkerEntry->bgw_extra, sizeof(Oid));
    pqsignal(SIGTERM, die);
    BackgroundWorkerUnblockSignals();
    BackgroundWorkerInitializeConnectionByOid(database, InvalidOid, 0);
    // New queries wait behind the worker, so it must not wait for a long transaction.
    SetConfigOption("lock_timeout", "5s", PGC_SUSET, PGC_S_OVERRIDE);
    SetConfigOption("default_transaction_isolation", "read committed", PGC_SUSET, PGC_S_OVERRIDE);
    SetConfigOption("default_transaction_read_only", "off", PGC_SUSET, PGC_S_OVERRIDE);
    StartTransactionCommand();
    LockRelationOid(relation, AccessExclusiveLock);
    PushActiveSnapshot(GetTransactionSnapshot());
    ErrorData *error = try_step(refresh_table, &relation);
    if (error && is_temporary(error->sqlerrcode)) ReThrowError(error);
    if (error)
        store_problem(relation, error->detail ? psprintf("%s: %s", error->message, error->detail)
                                              : error->message);
    PopActiveSnapshot();
    CommitTransactionCommand();
}

// Whether a worker has or awaits the table's lock. LockHasWaiters would crash on a fast-path lock.
static bool is_awaited(Oid relation) {
    if (!ConditionalLockRelationOid(relation, ShareUpdateExclusiveLock)) return true;
    // Since PostgreSQL 17, that request passes a waiter whom this session already blocks.
    LOCKTAG tag;
    SET_LOCKTAG_RELATION(tag, MyDatabaseId, relation);
    bool has_waiters = LockHasWaiters(&tag, ShareUpdateExclusiveLock, false);
    UnlockRelationOid(relation, ShareUpdateExclusiveLock);
    return has_waiters;
}

// Without a free worker the table stays outdated, and the next failure tries again.
void refresh_in_background(const char *schema, const char *table) {
    Oid oid = get_relname_relid(table, get_namespace_oid(schema, true));
    if (!OidIsValid(oid) || RecoveryInProgress()) return;
    BackgroundWorker worker = {
        .bgw_name = "martlet refresh",
        .bgw_flags = BGWORKER_SHMEM_ACCESS | BGWORKER_BACKEND_DATABASE_CONNECTION,
        .bgw_start_time = BgWorkerStart_RecoveryFinished,
        .bgw_restart_time = BGW_NEVER_RESTART,
        .bgw_library_name = "martlet",
        .bgw_function_name = "martlet_refresh_worker",
        .bgw_main_arg = ObjectIdGetDatum(oid),
        .bgw_notify_pid = MyProcPid,
    };
    memcpy(worker.bgw_extra, &MyDatabaseId, sizeof(Oid));
    BackgroundWorkerHandle *handle;
    Relation relation = table_open(oid, AccessShareLock);
    if (!is_awaited(oid) &&
        RegisterDynamicBackgroundWorker(&worker, &handle)) {
        pid_t pid;
        for (int step = 0; step < WORKER_STEPS; step++) {
            if (is_awaited(oid) ||
                GetBackgroundWorkerPid(handle, &pid) >= BGWH_STOPPED)
                break;
            (void)WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH,
                            WORKER_STEP_MILLISECONDS, PG_WAIT_EXTENSION);
            ResetLatch(MyLatch);
            CHECK_FOR_INTERRUPTS();
        }
    }
    table_close(relation, NoLock);
    if (is_martlet_table(oid) && *stored_problem(oid))
        ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
                errmsg("this server cannot load the new definition of table \"%s\"", table),
                errdetail_internal("%s", stored_problem(oid)),
                errhint("Remove the cause on this server, then run CALL martlet.refresh()."));
}
