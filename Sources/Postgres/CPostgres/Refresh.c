// Brings the local catalog up to date with the descriptions in the cluster.
//
// A transaction that finds an outdated table fails, and would roll back its own repair. So it
// starts a background worker, which is next in line for the table's lock.
#include "extension.h"

#include "access/xlog.h"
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

static Oid owner_of(Oid relation) {
    Relation open = table_open(relation, NoLock);
    Oid owner = open->rd_rel->relowner;
    table_close(open, NoLock);
    return owner;
}

static void call_import(const char *schema, const char *name, const char *text) {
    Oid types[] = {TEXTOID, TEXTOID, TEXTOID};
    Datum values[] = {CStringGetTextDatum(schema), CStringGetTextDatum(name),
                      text ? CStringGetTextDatum(text) : 0};
    SPI_connect();
    if (SPI_execute_with_args("SELECT martlet.import($1, $2, $3)", 3, types, values,
                              text ? "   " : "  n", false, 0) != SPI_OK_SELECT)
        elog(ERROR, "cannot import table \"%s\"", name);
    SPI_finish();
}

// Creates or changes a local table, or without a description drops it. An existing table is changed
// as its owner, because a description contains expressions.
static void import_table(Oid schema, const char *name, const char *text) {
    Oid relation = get_relname_relid(name, schema), user;
    int context;
    GetUserIdAndSecContext(&user, &context);
    if (OidIsValid(relation)) {
        if (!is_martlet_table(relation))
            ereport(ERROR, errcode(ERRCODE_DUPLICATE_TABLE),
                    errmsg("the local relation \"%s\" has the name of a table in Martlet", name),
                    errhint("Rename the local relation."));
        LockRelationOid(relation, AccessExclusiveLock);
        SetUserIdAndSecContext(owner_of(relation), context | SECURITY_RESTRICTED_OPERATION);
    }
    int level = NewGUCNestLevel();
    is_importing = true;
    PG_TRY();
    {
        call_import(get_namespace_name(schema), name, text);
    }
    PG_FINALLY();
    {
        is_importing = false;
    }
    PG_END_TRY();
    CommandCounterIncrement();
    if (text) {
        store_description(get_relname_relid(name, schema), text);
        exhaust_local_sequences(get_relname_relid(name, schema));
    }
    AtEOXact_GUC(false, level);
    SetUserIdAndSecContext(user, context);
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
        import_table(schema, table.name, texts.texts[i]);
        return;
    }
    adopt_columns(relation, NULL, NULL);
}

// Refreshes one table, or all if `only` is InvalidOid.
static void refresh(Oid schema, Oid only) {
    const MartletCluster *cluster = schema_cluster(schema);
    const char *schema_name = get_namespace_name(schema);
    if (!cluster)
        ereport(ERROR, errcode(ERRCODE_INVALID_SCHEMA_NAME),
                errmsg("schema \"%s\" is not attached", schema_name),
                errhint("Run CALL martlet.attach(schema, url)."));
    List *missing = OidIsValid(only) ? list_make1_oid(only) : tables_in_schema(schema);
    MartletTexts texts;
    require(martlet_list_tables(cluster, schema_name, &texts));
    MartletDescription *tables = palloc(sizeof(MartletDescription) * texts.count);
    for (int i = 0; i < texts.count; i++) {
        require(martlet_describe(cluster, schema_name, texts.texts[i], &tables[i]));
        missing = list_delete_oid(missing, get_relname_relid(tables[i].name, schema));
    }
    ListCell *cell;
    foreach (cell, missing) {
        const char *name = get_rel_name(lfirst_oid(cell));
        if (name) import_table(schema, name, NULL);
    }
    for (int i = 0; i < texts.count; i++) {
        Oid relation = get_relname_relid(tables[i].name, schema);
        if ((!OidIsValid(only) || relation == only) && !is_current(relation, texts.texts[i]))
            import_table(schema, tables[i].name, texts.texts[i]);
    }
}

PG_FUNCTION_INFO_V1(martlet_refresh_schema);
Datum martlet_refresh_schema(PG_FUNCTION_ARGS) {
    PreventCommandIfReadOnly("martlet.refresh");
    refresh(LookupExplicitNamespace(TextDatumGetCString(PG_GETARG_DATUM(0)), false), InvalidOid);
    PG_RETURN_VOID();
}

// Removes the local tables of a schema and leaves their data.
PG_FUNCTION_INFO_V1(martlet_forget_schema);
Datum martlet_forget_schema(PG_FUNCTION_ARGS) {
    Oid schema = LookupExplicitNamespace(TextDatumGetCString(PG_GETARG_DATUM(0)), false);
    if (!pg_namespace_ownercheck(schema, GetUserId()))
        aclcheck_error(ACLCHECK_NOT_OWNER, OBJECT_SCHEMA, get_namespace_name(schema));
    ListCell *cell;
    foreach (cell, tables_in_schema(schema))
        import_table(schema, get_rel_name(lfirst_oid(cell)), NULL);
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
    UnlockRelationOid(relation, ShareUpdateExclusiveLock);
    return false;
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
