// Builds an index in several transactions, so that other sessions can use its table meanwhile.
// VACUUM takes such steps too.
//
// A session whose description differs from the cluster's gets 40001. So both copies change in one
// transaction, under an exclusive lock that is held only for that moment.
#include "extension.h"

#include "storage/lmgr.h"
#include "storage/proc.h"
#include "utils/guc.h"
#include "utils/snapmgr.h"

// How long new queries wait behind the request for the lock. Each attempt doubles this.
#define FIRST_WAIT_MILLISECONDS 50
#define LIMITED_WAITS 8

typedef struct {
    Oid relation;
    const char *index;
    // The index that this one replaces when it is filled, or NULL.
    const char *original;
    int milliseconds;
} Step;

static void lock_in_time(void *argument) {
    const Step *step = argument;
    int level = NewGUCNestLevel();
    set_config_option("lock_timeout", psprintf("%d", step->milliseconds), PGC_USERSET,
                      PGC_S_SESSION, GUC_ACTION_SAVE, true, 0, false);
    LockRelationOid(step->relation, AccessExclusiveLock);
    AtEOXact_GUC(true, level);
}

void lock_when_idle(Oid relation) {
    if (ConditionalLockRelationOid(relation, AccessExclusiveLock)) return;
    LOCKTAG tag;
    SET_LOCKTAG_RELATION(tag, MyDatabaseId, relation);
    for (int attempt = 0; attempt < LIMITED_WAITS; attempt++) {
        Step step = {relation, .milliseconds = FIRST_WAIT_MILLISECONDS << attempt};
        if (LockTimeout > 0 && LockTimeout < step.milliseconds) break;
        WaitForLockers(tag, AccessExclusiveLock, false);
        ErrorData *error = try_step(lock_in_time, &step);
        if (!error) return;
        if (error->sqlerrcode != ERRCODE_LOCK_NOT_AVAILABLE) ReThrowError(error);
    }
    LockRelationOid(relation, AccessExclusiveLock);
}

// Commits, and begins a transaction whose lock only prevents other changes of the definition.
static void commit_step(Oid relation) {
    MemoryContext context = CurrentMemoryContext;
    LockRelId id = {relation, MyDatabaseId};
    LockRelationIdForSession(&id, ShareUpdateExclusiveLock);
    if (ActiveSnapshotSet()) PopActiveSnapshot();
    CommitTransactionCommand();
    StartTransactionCommand();
    MyXactFlags |= XACT_FLAGS_NEEDIMMEDIATECOMMIT;
    LockRelationOid(relation, ShareUpdateExclusiveLock);
    UnlockRelationIdForSession(&id, ShareUpdateExclusiveLock);
    MemoryContextSwitchTo(context);
}

static void change_index(const Step *step, MartletChangeKind kind) {
    MartletChange change = {.kind = kind, .name = step->index};
    if (kind == CHANGE_CONVERT_INDEX || kind == CHANGE_REPLACE_INDEX)
        change.name = step->original, change.new_name = step->index;
    if (kind != CHANGE_FILL_INDEX) lock_when_idle(step->relation);
    PushActiveSnapshot(GetTransactionSnapshot());
    change_table(step->relation, change);
    PopActiveSnapshot();
}

static void fill_and_finish(void *argument) {
    const Step *step = argument;
    change_index(step, CHANGE_FILL_INDEX);
    if (!path_named(read_table(step->relation), step->index)->is_ready)
        change_index(step, step->original ? CHANGE_REPLACE_INDEX : CHANGE_FINISH_INDEX);
}

static void drop_index(void *step) { change_index(step, CHANGE_DROP_INDEX); }

static void build(Step step, bool is_new) {
    commit_step(step.relation);
    ErrorData *error = try_step(fill_and_finish, &step);
    if (!error) return;
    ErrorData *second = is_new ? try_step(drop_index, &step) : NULL;
    if (second)
        ereport(WARNING, errmsg("the unfinished index \"%s\" remains", step.index),
                errdetail_internal("%s", second->message),
                errhint("Run REINDEX INDEX or DROP INDEX."));
    commit_step(step.relation);
    ReThrowError(error);
}

void build_in_steps(Oid relation, const char *index, bool is_new) {
    build((Step){relation, .index = index}, is_new);
}

void convert_in_steps(Oid relation, const char *index, const char *copy) {
    Step step = {relation, .index = copy, .original = index};
    commit_step(relation);
    change_index(&step, CHANGE_CONVERT_INDEX);
    if (path_named(read_table(relation), copy)) build(step, true);
}

// The end of each transaction deletes the unused keys, and so frees a prefix for the next step.
void vacuum_table(RangeVar *name, bool is_full) {
    Oid relation = lock_martlet_table(name, ShareUpdateExclusiveLock);
    if (!OidIsValid(relation)) return;
    change_table(relation, (MartletChange){.kind = CHANGE_SWEEP});
    commit_step(relation);
    for (int step = 0; is_full && !read_table(relation)->description.is_plain; step++) {
        lock_when_idle(relation);
        PushActiveSnapshot(GetTransactionSnapshot());
        change_table(relation,
                     (MartletChange){.kind = CHANGE_RESTORE_LAYOUT, .allows_steps = step == 0});
        commit_step(relation);
    }
}
