// Ties Martlet's transaction to PostgreSQL's: the commit, savepoints, the version that a statement
// reads, and the end of its locks.
//
// A backend that is terminated while it waits for a lock exits on top of Swift's frames. So an exit
// only releases table locks, and only without such frames. Row locks end with their connection.
#include "writes.h"

#include "access/parallel.h"
#include "catalog/catalog.h"
#include "parser/parsetree.h"
#include "storage/ipc.h"
#include "utils/resowner.h"

static ExecutorStart_hook_type next_executor_start;
static ExecutorRun_hook_type next_executor_run;
static ExecutorFinish_hook_type next_executor_finish;
static Statement *statements;
static int64 last_statement;
static SubTransactionId first_local_write = InvalidSubTransactionId;
static bool has_run_query;
bool has_imported_snapshot, has_imported_enum_values, is_cleaning_up;

static void release_statement(void *argument) {
    Statement *statement = argument;
    if (proc_exit_inprogress || --statement->users > 0) return;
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
                                 .command_start = GetCurrentStatementStartTimestamp(),
                                 .next = statements};
        statements = statement;
    }
    statement->users++;
    *callback = (MemoryContextCallback){.func = release_statement, .arg = statement};
    MemoryContextRegisterResetCallback(estate->es_query_cxt, callback);
    return statement;
}

int64 outermost_statement(void) {
    int64 id = 0;
    for (Statement *open = statements; open; open = open->next)
        if (open->command_start == GetCurrentStatementStartTimestamp()) id = open->id;
    return id;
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
    if (martlet_has_writes() && !martlet_writes_only_types()) refuse_both();
    if (first_local_write == InvalidSubTransactionId)
        first_local_write = GetCurrentSubTransactionId();
}

void note_local_write(Oid relation) {
    // A rollback would remove the values, and leave them in the indexes of a local table.
    if (has_imported_enum_values && !is_martlet_table(relation))
        ereport(ERROR, errcode(ERRCODE_UNSAFE_NEW_ENUM_VALUE_USAGE),
                errmsg("a transaction that has loaded new enum values cannot write local tables"),
                errhint("Commit after CALL martlet.refresh()."));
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
        if (!cluster || cluster->copied_schema) continue;
        require(martlet_take_snapshot(cluster));
        return;
    }
}

static List *written_relations(const PlannedStmt *plan) {
    List *relations = NIL;
    ListCell *cell;
    foreach (cell, plan->resultRelations)
        relations = lappend_oid(relations, rt_fetch(lfirst_int(cell), plan->rtable)->relid);
    return relations;
}

static void start_executor(QueryDesc *query, int flags) {
    take_snapshot(query->plannedstmt);
    ListCell *cell;
    foreach (cell, flags & EXEC_FLAG_EXPLAIN_ONLY ? NIL : written_relations(query->plannedstmt))
        note_local_write(lfirst_oid(cell));
    (next_executor_start ? next_executor_start : standard_ExecutorStart)(query, flags);
    // The query may read Martlet only through functions.
    statement_of(query->estate);
    if (!(flags & EXEC_FLAG_EXPLAIN_ONLY)) prepare_locking_clause(query);
}

static void run_executor(QueryDesc *query, ScanDirection direction,
                         uint64 count EXECUTE_ONCE(bool once)) {
    MemoryContext context = CurrentMemoryContext;
    note_fetch(query->estate, count);
    PG_TRY();
    {
        (next_executor_run ? next_executor_run : standard_ExecutorRun)(query, direction,
                                                                       count EXECUTE_ONCE(once));
    }
    PG_CATCH();
    {
        MemoryContextSwitchTo(context);
        rethrow_unless_outdated(written_relations(query->plannedstmt), context);
    }
    PG_END_TRY();
}

// This step runs the AFTER triggers, and the writes in WITH whose rows the query has not read.
static void finish_executor(QueryDesc *query) {
    MemoryContext context = CurrentMemoryContext;
    PG_TRY();
    {
        (next_executor_finish ? next_executor_finish : standard_ExecutorFinish)(query);
    }
    PG_CATCH();
    {
        MemoryContextSwitchTo(context);
        rethrow_unless_outdated(written_relations(query->plannedstmt), context);
    }
    PG_END_TRY();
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

static void fill_defaults(void) {
    is_cleaning_up = true;
    bool is_done = martlet_fill_defaults();
    is_cleaning_up = false;
    if (is_done) return;
    QueryCancelPending = false;
    warn_of_leftovers("stored rows may still lack the default of a new column",
                      "SQL is not affected. Run VACUUM for the table before a client increments "
                      "that column through HTTP.");
}

// Runs after the locks of a transaction were released, so that no session waits for it.
static void clean_up(ResourceReleasePhase phase, bool is_commit, bool is_top_level,
                     void *argument UNUSED) {
    if (phase != RESOURCE_RELEASE_AFTER_LOCKS || !is_top_level || proc_exit_inprogress) return;
    if (is_commit && fills_defaults) fill_defaults();
    is_cleaning_up = true;
    bool is_done = martlet_end_migration();
    is_cleaning_up = false;
    if (is_done) return;
    QueryCancelPending = false;
    warn_of_leftovers("unused keys of a migration may remain in Martlet",
                      "They only take space. Run VACUUM for any table of the schema.");
}

// Runs before PostgreSQL releases its own locks, so that their next holder finds the tables free.
static void release_table_locks(SubTransactionId first) {
    is_cleaning_up = true;
    bool is_done = martlet_release_table_locks(first);
    is_cleaning_up = false;
    if (is_done) return;
    QueryCancelPending = false;
    warn_of_leftovers("a table may remain locked in Martlet",
                      "Wait until the lock expires, at most two minutes.");
}

static void end_transaction(XactEvent event, void *argument UNUSED) {
    if (proc_exit_inprogress) {
        if (!martlet_is_running()) release_table_locks(InvalidSubTransactionId);
        return;
    }
    switch (event) {
    case XACT_EVENT_PRE_COMMIT:
        if (!martlet_has_writes()) {
            if (martlet_has_strict_table_lock() || martlet_has_strict_row_lock())
                require(martlet_commit());
            break;
        }
        if (first_local_write != InvalidSubTransactionId) note_local_rows();
        run_pending_checks(0, true);
        require(martlet_commit());
        if (!martlet_empty_marked_tables())
            warn_of_leftovers("the transaction has committed, but a table is still being emptied",
                              "Run CALL martlet.refresh(), then repeat the TRUNCATE.");
        // It is too late to cancel.
        QueryCancelPending = false;
        break;
    case XACT_EVENT_PRE_PREPARE:
        if (martlet_has_writes() || martlet_has_strict_table_lock())
            refuse("PREPARE TRANSACTION", "Use COMMIT, which takes effect exactly once.");
        break;
    case XACT_EVENT_PARALLEL_PRE_COMMIT: break;
    default:
        martlet_release_locks();
        release_table_locks(InvalidSubTransactionId);
        if (!martlet_end_transaction()) forget_tables();
        forget_pending_checks();
        forget_predicates();
        has_run_query = has_imported_snapshot = has_imported_enum_values = false;
        first_local_write = InvalidSubTransactionId;
        // An executor that has failed may be freed later, when its snapshot's address is reused.
        for (Statement *open = statements; open; open = open->next) open->snapshot = NULL;
    }
}

static void roll_back_locks(SubTransactionId id) {
    is_cleaning_up = true;
    bool is_done = martlet_roll_back_locks(id);
    is_cleaning_up = false;
    if (!is_done)
        warn_of_leftovers("the transaction has lost its row locks in Martlet",
                          "Repeat the transaction if its commit fails.");
}

static void end_subtransaction(SubXactEvent event, SubTransactionId id,
                               SubTransactionId parent UNUSED, void *argument UNUSED) {
    if (proc_exit_inprogress || event != SUBXACT_EVENT_ABORT_SUB) return;
    martlet_roll_back_subtransaction(id);
    roll_back_pending_checks(id);
    forget_predicates();
    roll_back_locks(id);
    release_table_locks(id);
    if (first_local_write >= id) first_local_write = InvalidSubTransactionId;
    for (Statement *open = statements; open; open = open->next)
        if (open->subtransaction >= id) open->snapshot = NULL;
}

void install_transaction_hooks(void) {
    next_executor_start = ExecutorStart_hook;
    ExecutorStart_hook = start_executor;
    next_executor_run = ExecutorRun_hook;
    ExecutorRun_hook = run_executor;
    next_executor_finish = ExecutorFinish_hook;
    ExecutorFinish_hook = finish_executor;
    RegisterXactCallback(end_transaction, NULL);
    RegisterResourceReleaseCallback(clean_up, NULL);
    RegisterSubXactCallback(end_subtransaction, NULL);
}
