// Decides when a writing statement looks for the table locks of other servers; see WrittenTables.
//
// PostgreSQL waits for a table lock before the statement runs. Here that would cost a request, so
// the check is left to a later one wherever neither the statement nor its client can tell.
#include "writes.h"

#include "catalog/pg_foreign_data_wrapper.h"
#include "catalog/pg_proc.h"
#include "storage/sinval.h"
#include "tcop/pquery.h"
#include "utils/fmgroids.h"
#include "utils/inval.h"

// An invalidation of this catalog announces a lease. Every database has it, and plans rarely use
// it. Shared memory of the extension's own would need shared_preload_libraries.
#define LEASE_SIGNAL ForeignDataWrapperRelationId

// Whether a session of this server may have taken a lease since the last transaction of this one.
static bool has_seen_lease;

// The usual defaults of keys do not depend on the moment. A sequence either has a cached number or
// sends a request, which waits for the lock.
static bool depends_on_moment(Oid function, void *context UNUSED) {
    return func_volatile(function) == PROVOLATILE_VOLATILE && function != F_GEN_RANDOM_UUID &&
           function != own_function("nextval", (Oid[]){REGCLASSOID}, 1) &&
           function != own_function("next_identity", (Oid[]){REGCLASSOID, INTERNALOID}, 2);
}

bool has_dependent_call(Node *node, void *context) {
    if (!node) return false;
    if (IsA(node, Query)) return query_tree_walker((Query *)node, has_dependent_call, context, 0);
    return check_functions_in_node(node, depends_on_moment, context) ||
           expression_tree_walker(node, has_dependent_call, context);
}

bool may_notice_late_wait(PlannerInfo *root) {
    // A write in WITH ends only with its query, whose client may fetch the rows in parts.
    if (root->parent_root) return true;
    ListCell *cell;
    foreach (cell, lcons(root, list_copy(root->glob->subroots)))
        if (has_dependent_call((Node *)lfirst_node(PlannerInfo, cell)->parse, NULL)) return true;
    return false;
}

// The row triggers of UPDATE and DELETE run only after the request that has read their row.
bool has_early_trigger(const ModifyTableState *node) {
    const TriggerDesc *triggers = node->resultRelInfo->ri_TrigDesc;
    for (int i = 0; triggers && i < triggers->numtriggers; i++) {
        const Trigger *trigger = &triggers->triggers[i];
        int events = trigger->tgtype & events_of(node);
        if (!trigger->tgisinternal && events &&
            (TRIGGER_FOR_INSERT(events) || !TRIGGER_FOR_ROW(trigger->tgtype)))
            return true;
    }
    return false;
}

// History: (1) an insert reads the clock; (2) it waits for a lock, whose holder sums all rows up to
// a later time; (3) it commits a row that no sum contains. So such a statement waits first.
void begin_writing(const Table *table, bool waits_first) {
    require(martlet_begin_writing(table->description.id));
    if (waits_first) require(martlet_confirm_writing(false));
}

// Whether the commit follows this plan before the client gets a result or other code runs. A
// temporary table may have deferred triggers.
static bool is_commit_next(const PlannedStmt *plan) {
    if (IsTransactionBlock() || is_inside_utility_hook() ||
        MyXactFlags & XACT_FLAGS_ACCESSEDTEMPNAMESPACE)
        return false;
    // Only a simple query hides its portal. In the extended protocol a pipeline may go on.
    return ActivePortal && !ActivePortal->visible && ActivePortal->strategy == PORTAL_MULTI_QUERY &&
           list_length(ActivePortal->stmts) == 1 && linitial(ActivePortal->stmts) == plan;
}

// History: (1) B confirms a guard in advance; (2) A locks that table on the same server, and ends;
// (3) B inserts a row, and its commit fails although it has waited for A. So B reads the guard.
void end_writing(const EState *estate) {
    if (is_commit_next(estate->es_plannedstmt)) return;
    AcceptInvalidationMessages();
    require(martlet_confirm_writing(!has_seen_lease));
}

// The message is sent at once, because a rollback changes the version of the guards too.
void martlet_host_announce_lease(void) {
    SharedInvalidationMessage message = {
        .rc = {.id = SHAREDINVALRELCACHE_ID, .dbId = InvalidOid, .relId = LEASE_SIGNAL}};
    SendSharedInvalidMessages(&message, 1);
}

// PostgreSQL names no relation if the session has missed messages.
static void note_lease(Datum argument UNUSED, Oid relation) {
    has_seen_lease |= relation == LEASE_SIGNAL || !OidIsValid(relation);
}

static void forget_leases(XactEvent event, void *argument UNUSED) {
    if (event == XACT_EVENT_COMMIT || event == XACT_EVENT_ABORT) has_seen_lease = false;
}

void install_lease_hooks(void) {
    CacheRegisterRelcacheCallback(note_lease, 0);
    RegisterXactCallback(forget_leases, NULL);
}
