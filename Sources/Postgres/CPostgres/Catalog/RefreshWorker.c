// A transaction that finds an outdated table fails, and would roll back its own repair. So it
// starts a background worker, which is next in line for the table's lock.
#include "extension.h"

#include "access/xlog.h"
#include "pgstat.h"
#include "postmaster/bgworker.h"
#include "storage/latch.h"
#include "storage/lmgr.h"
#include "tcop/tcopprot.h"
#include "utils/guc.h"
#include "utils/snapmgr.h"

// How long a failing transaction waits for the worker to ask for the lock, in steps.
#define WORKER_STEPS 1000
#define WORKER_STEP_MILLISECONDS 5

static void refresh_table(void *argument) {
    Oid relation = *(Oid *)argument;
    if (is_martlet_table(relation)) refresh(get_rel_namespace(relation), relation);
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
    if (error) store_problem(relation, problem_of(error));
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

// A table that could not be loaded or dropped may have another name than its description.
static Oid table_with_description(const char *schema, const char *name, const char *text) {
    ListCell *cell;
    foreach (cell, tables_in_schema(get_namespace_oid(schema, true)))
        if (strcmp(stored_description(lfirst_oid(cell)), text) == 0) return lfirst_oid(cell);
    return table_described_as(schema, name);
}

// Without a free worker the table stays outdated, and the next failure tries again.
void refresh_in_background(const char *schema, const char *table, const char *text) {
    Oid oid = table_with_description(schema, table, text);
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
