// Ties Martlet's transaction to PostgreSQL's: the commit, savepoints, the version that a statement
// reads, and the locks on keys.
#include "references.h"

#include "access/parallel.h"
#include "catalog/catalog.h"
#include "storage/ipc.h"
#include "storage/lock.h"
#include "utils/resowner.h"

// The lock table of PostgreSQL has room for 64 locks per connection by default. A further write
// keeps its lock only if it had to wait. Otherwise a later conflict on its key fails a commit.
#define WRITE_LOCKS_MAX 64
// FOR UPDATE and FOR SHARE keep every lock, but leave half of that table to other sessions.
#define KEY_LOCKS_MAX (WRITE_LOCKS_MAX + max_locks_per_xact * MaxBackends / 2)
// Tells these locks from the advisory locks of applications, which have 1 or 2 in this field.
#define KEY_LOCK_CLASS 0x4D54

typedef struct {
    uint64 hash;
    LOCKMODE mode;
    // Its rollback releases the lock.
    SubTransactionId subtransaction;
    // How many of the locks up to this one were taken by writes.
    int write_count;
} HeldLock;

static ExecutorStart_hook_type next_executor_start;
static Statement *statements;
static int64 last_statement;
static HeldLock *key_locks;
static int key_lock_count;
static SubTransactionId first_local_write = InvalidSubTransactionId;
static bool has_run_query;
bool has_imported_snapshot, is_cleaning_up;

static void release_statement(void *argument) {
    Statement *statement = argument;
    if (--statement->users > 0) return;
    for (Statement **link = &statements; *link; link = &(*link)->next) {
        if (*link != statement) continue;
        *link = statement->next;
        break;
    }
    martlet_end_statement(statement->id);
    pfree(statement);
}

// Executors that share a snapshot, such as a query and its stable functions, read one version.
Statement *statement_of(EState *estate) {
    MemoryContextCallback *callback =
        MemoryContextAlloc(estate->es_query_cxt, sizeof(MemoryContextCallback));
    Statement *statement = estate->es_snapshot ? statements : NULL;
    while (statement && statement->snapshot != estate->es_snapshot) statement = statement->next;
    if (!statement) {
        statement = MemoryContextAlloc(TopMemoryContext, sizeof(Statement));
        *statement = (Statement){.id = ++last_statement,
                                 .snapshot = estate->es_snapshot,
                                 .subtransaction = GetCurrentSubTransactionId(),
                                 .next = statements};
        statements = statement;
    }
    statement->users++;
    *callback = (MemoryContextCallback){.func = release_statement, .arg = statement};
    MemoryContextRegisterResetCallback(estate->es_query_cxt, callback);
    return statement;
}

static LOCKTAG tag_of(uint64 hash) {
    LOCKTAG tag;
    SET_LOCKTAG_ADVISORY(tag, MyDatabaseId, (uint32)(hash >> 32), (uint32)hash, KEY_LOCK_CLASS);
    return tag;
}

static KeyLock take_lock(uint64 hash, LOCKMODE mode, bool is_write, bool waits) {
    LOCKTAG tag = tag_of(hash);
    if (LockHeldByMe(&tag, mode)) return KEY_LOCKED;
    if (!key_locks)
        key_locks = MemoryContextAlloc(TopMemoryContext, sizeof(HeldLock) * KEY_LOCKS_MAX);
    int writes = key_lock_count ? key_locks[key_lock_count - 1].write_count : 0;
    bool is_full = key_lock_count == KEY_LOCKS_MAX;
    if (is_full && !is_write)
        ereport(ERROR, errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
                errmsg("the transaction locks more than %d rows", KEY_LOCKS_MAX),
                errhint("Lock fewer rows, or raise max_locks_per_transaction."));
    bool is_busy = LockAcquire(&tag, mode, false, true) == LOCKACQUIRE_NOT_AVAIL;
    if (is_busy && !waits) return KEY_BUSY;
    if (is_busy) LockAcquire(&tag, mode, false, false);
    if (is_full || (is_write && writes >= WRITE_LOCKS_MAX && !is_busy)) {
        LockRelease(&tag, mode, false);
        return KEY_OVER_BUDGET;
    }
    key_locks[key_lock_count++] =
        (HeldLock){hash, mode, GetCurrentSubTransactionId(), writes + is_write};
    return KEY_LOCKED;
}

KeyLock lock_key(uint64 hash, LockClauseStrength clause, bool waits) {
    bool is_write = clause == LCS_NONE;
    return take_lock(hash, is_write || clause > LCS_FORSHARE ? ExclusiveLock : ShareLock, is_write,
                     waits);
}

void lock_reference(uint64 hash, bool is_shared) {
    take_lock(hash, is_shared ? ShareLock : ExclusiveLock, true, true);
}

uint64 lock_key_early(uint64 hash) {
    int before = key_lock_count;
    if (hash) lock_key(hash, LCS_NONE, false);
    return key_lock_count > before ? hash : 0;
}

int count_key_locks(void) { return key_lock_count; }

void keep_key_locks(int count) {
    while (key_lock_count > count) {
        HeldLock *lock = &key_locks[--key_lock_count];
        LOCKTAG tag = tag_of(lock->hash);
        LockRelease(&tag, lock->mode, false);
    }
}

// History: (1) a transaction writes a local table and one in Martlet; (2) Martlet commits; (3) the
// local commit fails with 40001; (4) the client repeats the transaction, and Martlet has it twice.
static void refuse_both(void) {
    refuse("a transaction that writes both local tables and tables in Martlet",
           "Use two transactions, or a temporary table.");
}

void refuse_after_local_write(void) {
    if (first_local_write != InvalidSubTransactionId) refuse_both();
}

void note_local_rows(void) {
    if (martlet_has_writes()) refuse_both();
    if (first_local_write == InvalidSubTransactionId)
        first_local_write = GetCurrentSubTransactionId();
}

void note_local_write(Oid relation) {
    if (IsCatalogRelationOid(relation) || get_rel_relkind(relation) == RELKIND_VIEW ||
        get_rel_persistence(relation) == RELPERSISTENCE_TEMP || is_martlet_table(relation))
        return;
    note_local_rows();
}

// The first query of a transaction chooses its snapshot, even if it reads no table in Martlet. A
// session without an attached schema in its search path does not depend on a cluster in this way.
static void take_snapshot(const PlannedStmt *plan) {
    if (has_run_query || !IsolationUsesXactSnapshot() || !IsTransactionBlock() ||
        IsParallelWorker())
        return;
    has_run_query = true;
    ListCell *cell;
    foreach (cell, plan->relationOids)
        if (is_martlet_table(lfirst_oid(cell))) return;
    foreach (cell, fetch_search_path(false)) {
        const MartletCluster *cluster = schema_cluster(lfirst_oid(cell));
        if (!cluster) continue;
        require(martlet_take_snapshot(cluster));
        return;
    }
}

static void start_executor(QueryDesc *query, int flags) {
    take_snapshot(query->plannedstmt);
    if (!(flags & EXEC_FLAG_EXPLAIN_ONLY)) {
        ListCell *cell;
        foreach (cell, query->plannedstmt->resultRelations) {
            RangeTblEntry *entry = list_nth(query->plannedstmt->rtable, lfirst_int(cell) - 1);
            note_local_write(entry->relid);
        }
    }
    (next_executor_start ? next_executor_start : standard_ExecutorStart)(query, flags);
    // The query may read Martlet only through functions.
    statement_of(query->estate);
}

// An error would tell the client that its transaction has failed.
static void warn_of_leftovers(const char *message, const char *hint) {
    MartletError error;
    martlet_last_error(&error);
    // Even a warning would act on a pending cancellation.
    HOLD_INTERRUPTS();
    ereport(WARNING, errmsg("%s", message), error.message ? errdetail("%s", error.message) : 0,
            errhint("%s", hint));
    RESUME_INTERRUPTS();
}

// Runs after the locks of a transaction were released, so that no session waits for it.
static void clean_up(ResourceReleasePhase phase, bool is_commit UNUSED, bool is_top_level,
                     void *argument UNUSED) {
    if (phase != RESOURCE_RELEASE_AFTER_LOCKS || !is_top_level || proc_exit_inprogress) return;
    is_cleaning_up = true;
    bool is_done = martlet_end_migration();
    is_cleaning_up = false;
    if (is_done) return;
    QueryCancelPending = false;
    warn_of_leftovers("unused keys of a migration may remain in Martlet",
                      "They only take space. Run VACUUM for any table of the schema.");
}

static void end_transaction(XactEvent event, void *argument UNUSED) {
    switch (event) {
    case XACT_EVENT_PRE_COMMIT:
        if (!martlet_has_writes()) break;
        refuse_after_local_write();
        run_pending_checks(0, true);
        require(martlet_commit());
        if (!martlet_empty_marked_tables())
            warn_of_leftovers("the transaction has committed, but a table is still being emptied",
                              "Run CALL martlet.refresh(), then repeat the TRUNCATE.");
        // It is too late to cancel.
        QueryCancelPending = false;
        break;
    case XACT_EVENT_PRE_PREPARE:
        if (martlet_has_writes())
            refuse("PREPARE TRANSACTION", "Use COMMIT, which takes effect exactly once.");
        break;
    case XACT_EVENT_PARALLEL_PRE_COMMIT: break;
    default:
        martlet_end_transaction();
        forget_pending_checks();
        key_lock_count = 0;
        has_run_query = has_imported_snapshot = false;
        first_local_write = InvalidSubTransactionId;
        // An executor that has failed may be freed later, when its snapshot's address is reused.
        for (Statement *open = statements; open; open = open->next) open->snapshot = NULL;
    }
}

static void end_subtransaction(SubXactEvent event, SubTransactionId id,
                               SubTransactionId parent UNUSED, void *argument UNUSED) {
    if (event != SUBXACT_EVENT_ABORT_SUB) return;
    martlet_roll_back_subtransaction(id);
    roll_back_pending_checks(id);
    while (key_lock_count > 0 && key_locks[key_lock_count - 1].subtransaction >= id)
        key_lock_count--;
    if (first_local_write >= id) first_local_write = InvalidSubTransactionId;
    for (Statement *open = statements; open; open = open->next) {
        if (open->subtransaction >= id) open->snapshot = NULL;
        open->early_lock = 0;
    }
}

void install_transaction_hooks(void) {
    next_executor_start = ExecutorStart_hook;
    ExecutorStart_hook = start_executor;
    RegisterXactCallback(end_transaction, NULL);
    RegisterResourceReleaseCallback(clean_up, NULL);
    RegisterSubXactCallback(end_subtransaction, NULL);
}
