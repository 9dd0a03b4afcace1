// LOCK TABLE, which PostgreSQL refuses for a foreign table and skips for one in a view, and the
// locks of other statements. The modes that exclude writers also hold on other servers.
#include "extension.h"

#include "rewrite/rewriteHandler.h"
#include "storage/lmgr.h"

typedef struct {
    const LockStmt *statement;
    // The role whose privileges count, and the views that enclose the current relation.
    Oid user;
    List *views;
    // The tables in Martlet that have their local lock.
    List *tables;
} Locking;

void lock_on_all_servers(Oid relation) {
    if (is_martlet_table(relation))
        require(martlet_lock_table(read_table(relation)->description.id, false, true));
}

static void check_privileges(Oid relation, const Locking *locking) {
    LOCKMODE mode = locking->statement->mode;
    AclMode sufficient = ACL_UPDATE | ACL_DELETE | ACL_TRUNCATE;
#if PG_MAJORVERSION_NUM >= 17
    sufficient |= ACL_MAINTAIN | (mode <= RowExclusiveLock ? ACL_INSERT : 0);
    if (mode == AccessShareLock) sufficient |= ACL_SELECT;
#else
    if (mode == RowExclusiveLock) sufficient |= ACL_INSERT;
    if (mode == AccessShareLock) sufficient = ACL_SELECT;
#endif
    if (pg_class_aclcheck(relation, locking->user, sufficient) != ACLCHECK_OK)
        aclcheck_error(ACLCHECK_NO_PRIV, OBJECT_TABLE, get_rel_name(relation));
}

static void check_name(const RangeVar *name UNUSED, Oid relation, Oid old UNUSED, void *locking) {
    if (get_rel_relkind(relation)) check_privileges(relation, locking);
}

// Two SHARE locks exclude each other in the cluster. PostgreSQL has to see that wait, or it would
// miss a deadlock.
static LOCKMODE local_mode(const LockStmt *statement) {
    return statement->mode == ShareLock ? ShareRowExclusiveLock : statement->mode;
}

static void lock_view(Oid view, Locking *locking);

static bool lock_used_tables(Node *node, Locking *locking) {
    if (!node) return false;
    if (IsA(node, Query))
        return query_tree_walker((Query *)node, lock_used_tables, locking,
                                 QTW_EXAMINE_RTES_BEFORE | QTW_IGNORE_JOINALIASES);
    if (!IsA(node, RangeTblEntry)) return expression_tree_walker(node, lock_used_tables, locking);
    Oid relation = ((RangeTblEntry *)node)->relid;
    lock_view(relation, locking);
    if (!is_martlet_table(relation)) return false;
    check_privileges(relation, locking);
    if (!locking->statement->nowait)
        LockRelationOid(relation, local_mode(locking->statement));
    else if (!ConditionalLockRelationOid(relation, local_mode(locking->statement)))
        ereport(ERROR, errcode(ERRCODE_LOCK_NOT_AVAILABLE),
                errmsg("could not obtain lock on relation \"%s\"", get_rel_name(relation)));
    locking->tables = lappend_oid(locking->tables, relation);
    return false;
}

// PostgreSQL has locked the view itself, and the views and local tables in it.
static void lock_view(Oid oid, Locking *locking) {
    if (get_rel_relkind(oid) != RELKIND_VIEW || list_member_oid(locking->views, oid)) return;
    Relation view = table_open(oid, NoLock);
    Locking inner = *locking;
    inner.user = RelationHasSecurityInvoker(view) ? GetUserId() : view->rd_rel->relowner;
    inner.views = lappend_oid(list_copy(locking->views), oid);
    lock_used_tables((Node *)get_view_query(view), &inner);
    locking->tables = inner.tables;
    table_close(view, NoLock);
}

void handle_lock(const Command *command, const LockStmt *statement) {
    Locking locking = {statement, .user = GetUserId()};
    // PostgreSQL refuses even an empty list outside a transaction block or on a standby.
    LockStmt local = *statement;
    local.relations = NIL;
    run_locally(command, &local);
    ListCell *cell;
    foreach (cell, statement->relations) {
        RangeVar *name = lfirst(cell);
        Oid relation = RangeVarGetRelid(name, NoLock, true);
        if (is_martlet_table(relation))
            relation = RangeVarGetRelidExtended(name, local_mode(statement),
                                                statement->nowait ? RVR_NOWAIT : 0, check_name,
                                                &locking);
        // The name may have passed to another relation during the wait.
        if (is_martlet_table(relation)) {
            locking.tables = lappend_oid(locking.tables, relation);
            continue;
        }
        local.relations = list_make1(name);
        run_locally(command, &local);
        lock_view(RangeVarGetRelid(name, NoLock, false), &locking);
    }
    // The leases come last, because a session cannot renew one while it waits in PostgreSQL.
    foreach (cell, statement->mode >= ShareLock ? locking.tables : NIL)
        require(martlet_lock_table(read_table(lfirst_oid(cell))->description.id, true,
                                   !statement->nowait));
}
