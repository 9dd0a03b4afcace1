// Ties Martlet's transaction to PostgreSQL's: the commit, savepoints, the version that a statement
// reads, and the locks on keys.
#include "extension.h"

#include "catalog/catalog.h"
#include "storage/lock.h"

// The lock table of PostgreSQL has room for 64 locks per connection by default. Further keys are
// not locked, and a conflict on them fails the commit instead of waiting.
#define KEY_LOCKS_MAX 64
// Tells these locks from the advisory locks of applications, which have 1 or 2 in this field.
#define KEY_LOCK_CLASS 0x4D54

static ExecutorStart_hook_type next_executor_start;
static Statement *statements;
static int64 last_statement;
// The subtransaction in which each lock was taken. Its rollback releases the lock.
static SubTransactionId key_locks[KEY_LOCKS_MAX];
static int key_lock_count;
static SubTransactionId first_local_write = InvalidSubTransactionId;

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

KeyLock lock_key(uint64 hash, LOCKMODE mode, bool waits) {
    LOCKTAG tag = tag_of(hash);
    if (LockHeldByMe(&tag, mode)) return KEY_LOCKED;
    if (key_lock_count == KEY_LOCKS_MAX) return KEY_OVER_BUDGET;
    if (LockAcquire(&tag, mode, false, !waits) == LOCKACQUIRE_NOT_AVAIL) return KEY_BUSY;
    key_locks[key_lock_count++] = GetCurrentSubTransactionId();
    return KEY_LOCKED;
}

uint64 lock_key_early(uint64 hash) {
    LOCKTAG tag = tag_of(hash);
    if (hash == 0 || LockHeldByMe(&tag, ExclusiveLock)) return 0;
    return lock_key(hash, ExclusiveLock, false) == KEY_LOCKED ? hash : 0;
}

void unlock_last_key(uint64 hash) {
    LOCKTAG tag = tag_of(hash);
    if (LockRelease(&tag, ExclusiveLock, false)) key_lock_count--;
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

static void start_executor(QueryDesc *query, int flags) {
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

static void end_transaction(XactEvent event, void *argument UNUSED) {
    switch (event) {
    case XACT_EVENT_PRE_COMMIT:
        if (!martlet_has_writes()) break;
        refuse_after_local_write();
        require(martlet_commit());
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
        key_lock_count = 0;
        first_local_write = InvalidSubTransactionId;
        // An executor that has failed may be freed later, when its snapshot's address is reused.
        for (Statement *open = statements; open; open = open->next) open->snapshot = NULL;
    }
}

static void end_subtransaction(SubXactEvent event, SubTransactionId id,
                               SubTransactionId parent UNUSED, void *argument UNUSED) {
    if (event != SUBXACT_EVENT_ABORT_SUB) return;
    martlet_roll_back_subtransaction(id);
    while (key_lock_count > 0 && key_locks[key_lock_count - 1] >= id) key_lock_count--;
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
    RegisterSubXactCallback(end_subtransaction, NULL);
}
