// The mirrors of row locks in PostgreSQL's lock table; see MirrorLocks.
//
// A session waits here while its request waits in the cluster, which may answer first, as for a
// deadlock. Only an error ends a wait of PostgreSQL early. So a timer watches the socket and
// cancels the wait, and that error is caught.
#include "extension.h"

#include <poll.h>

#include "storage/ipc.h"
#include "storage/lock.h"
#include "storage/proc.h"
#include "utils/resowner.h"
#include "utils/timeout.h"
#include "utils/timestamp.h"
#include "utils/wait_event.h"

// Tells these locks from the advisory locks of applications, which have 1 or 2 in this field.
#define KEY_LOCK_CLASS 0x4D54
// How often the timer looks. The cluster needs as long to find a deadlock.
#define WATCH_MILLISECONDS 20
// How long the cluster may take to resolve a deadlock first. It searches every 200 ms.
#define CLUSTER_DEADLOCK_MILLISECONDS 500

static TimeoutId watch_timer = MAX_TIMEOUTS;
static volatile int watched_socket;
static volatile TimestampTz wait_end;
static volatile sig_atomic_t has_cancelled;
static ErrorData *lock_error;

static LOCKTAG tag_of(uint64 hash) {
    LOCKTAG tag;
    SET_LOCKTAG_ADVISORY(tag, MyDatabaseId, (uint32)(hash >> 32), (uint32)hash, KEY_LOCK_CLASS);
    return tag;
}

// The modes with which PostgreSQL queues for its own rows, by the numbers of LockStrength.
static LOCKMODE mode_of(int strength) {
    static const LOCKMODE modes[] = {AccessShareLock, RowShareLock, ExclusiveLock,
                                     AccessExclusiveLock};
    return modes[strength];
}

static bool has_response(int milliseconds) {
    struct pollfd state = {.fd = watched_socket, .events = POLLIN};
    return poll(&state, 1, milliseconds) > 0;
}

// Runs in a signal handler, which then sets the latch.
static void watch_wait(void) {
    // A terminated waiter exits with this timer running, and gives up MyProc on its way.
    if (proc_exit_inprogress) return;
    if (has_cancelled || QueryCancelPending || MyProc->waitStatus != PROC_WAIT_STATUS_WAITING)
        return;
    if (has_response(0) || GetCurrentTimestamp() >= wait_end)
        has_cancelled = QueryCancelPending = InterruptPending = true;
}

static void wait_for_lock(const LOCKTAG *tag, LOCKMODE mode, int milliseconds) {
    if (watch_timer == MAX_TIMEOUTS) watch_timer = RegisterTimeout(USER_TIMEOUT, watch_wait);
    TimestampTz now = GetCurrentTimestamp();
    wait_end = milliseconds < 0 ? DT_NOEND : TimestampTzPlusMilliseconds(now, milliseconds);
    enable_timeout_every(watch_timer, TimestampTzPlusMilliseconds(now, WATCH_MILLISECONDS),
                         WATCH_MILLISECONDS);
    LockAcquire(tag, mode, false, false);
    disable_timeout(watch_timer, false);
}

static bool only_ends_wait(const ErrorData *error) {
    return has_cancelled && error->message_id &&
           strcmp(error->message_id, "canceling statement due to user request") == 0;
}

// The locks belong to the whole transaction, because RowLocks follows the savepoints.
static bool acquire(uint64 hash, int strength, int milliseconds, bool *is_taken) {
    LOCKTAG tag = tag_of(hash);
    MemoryContext context = CurrentMemoryContext;
    ResourceOwner owner = CurrentResourceOwner;
    CurrentResourceOwner = TopTransactionResourceOwner;
    has_cancelled = false;
    lock_error = NULL;
    PG_TRY();
    {
        if (LockAcquire(&tag, mode_of(strength), false, true) == LOCKACQUIRE_NOT_AVAIL &&
            milliseconds != 0)
            wait_for_lock(&tag, mode_of(strength), milliseconds);
        CHECK_FOR_INTERRUPTS();
    }
    PG_CATCH();
    {
        if (watch_timer != MAX_TIMEOUTS) disable_timeout(watch_timer, false);
        LockErrorCleanup();
        MemoryContextSwitchTo(context);
        lock_error = CopyErrorData();
        FlushErrorState();
        if (only_ends_wait(lock_error)) FreeErrorData(take_lock_error());
    }
    PG_END_TRY();
    CurrentResourceOwner = owner;
    *is_taken = LockHeldByMe(&tag, mode_of(strength));
    if (lock_error && *is_taken) martlet_host_unlock(hash, strength);
    return !lock_error;
}

// History: (1) two sessions share a row, and both update it; (2) the cluster ends one, which has
// not left PostgreSQL's queue yet; (3) PostgreSQL ends the other. So the cluster decides first.
bool martlet_host_lock(uint64_t hash, int strength, int milliseconds, int socket,
                       bool *is_taken) {
    watched_socket = socket;
    if (acquire(hash, strength, milliseconds, is_taken)) return true;
    if (lock_error->sqlerrcode != ERRCODE_T_R_DEADLOCK_DETECTED) return false;
    if (has_cancelled) QueryCancelPending = false;
    ErrorData *deadlock = take_lock_error();
    for (int left = CLUSTER_DEADLOCK_MILLISECONDS; left > 0; left -= WATCH_MILLISECONDS) {
        bool is_answered = has_response(WATCH_MILLISECONDS);
        if (!acquire(hash, strength, 0, is_taken)) return false;
        if (is_answered || *is_taken) return true;
    }
    lock_error = deadlock;
    return false;
}

void martlet_host_unlock(uint64_t hash, int strength) {
    LOCKTAG tag = tag_of(hash);
    ResourceOwner owner = CurrentResourceOwner;
    CurrentResourceOwner = TopTransactionResourceOwner;
    LockRelease(&tag, mode_of(strength), false);
    CurrentResourceOwner = owner;
}

bool martlet_host_is_excluded(uint64_t hash, int strength) {
    LOCKTAG tag = tag_of(hash);
    int holders;
    pfree(GetLockConflicts(&tag, mode_of(strength), &holders));
    return holders > 0;
}

// Half of the lock table is left to other sessions.
int martlet_host_lock_capacity(void) { return max_locks_per_xact * MaxBackends / 2; }

void martlet_host_report_wait(bool is_waiting) {
    if (is_waiting)
        pgstat_report_wait_start(PG_WAIT_LOCK | LOCKTAG_TUPLE);
    else
        pgstat_report_wait_end();
}

void martlet_host_report_table_wait(void) {
    pgstat_report_wait_start(PG_WAIT_LOCK | LOCKTAG_RELATION);
}

ErrorData *take_lock_error(void) {
    ErrorData *error = lock_error;
    lock_error = NULL;
    return error;
}
