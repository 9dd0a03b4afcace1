// The kinds of actions in ALTER TABLE: which ones concern a description, and how they lock.
#include "references.h"

#include "commands/tablecmds.h"

// What an action sets, if that cannot change a result; otherwise NULL.
static const char *ignored_setting(const AlterTableCmd *action) {
    switch (action->subtype) {
    case AT_SetRelOptions:
    case AT_ResetRelOptions: return "the storage parameters of a table";
    case AT_SetStorage: return "STORAGE";
    case AT_SetCompression: return "COMPRESSION";
    case AT_SetTableSpace:
    case AT_SetAccessMethod: return "the tablespace and access method of a table";
    case AT_SetLogged:
    case AT_SetUnLogged: return "LOGGED and UNLOGGED";
    case AT_ClusterOn:
    case AT_DropCluster: return "CLUSTER";
    case AT_ReplicaIdentity: return "REPLICA IDENTITY";
    case AT_DisableRowSecurity:
    case AT_NoForceRowSecurity: return "turning off row level security, which no table has";
    default: return NULL;
    }
}

bool warn_of_ignored_setting(const AlterTableCmd *action) {
    const char *setting = ignored_setting(action);
    if (setting) ignore_clause(setting);
    return setting != NULL;
}

bool is_local_setting(const AlterTableCmd *action) {
    switch (action->subtype) {
    case AT_SetStatistics:
    case AT_SetOptions:
    case AT_ResetOptions:
    case AT_DropOids:
    case AT_EnableTrig:
    case AT_EnableAlwaysTrig:
    case AT_EnableReplicaTrig:
    case AT_EnableTrigAll:
    case AT_EnableTrigUser:
    case AT_DisableTrig:
    case AT_DisableTrigAll:
    case AT_DisableTrigUser: return true;
    default: return ignored_setting(action) != NULL;
    }
}

void refuse_inheritance(AlterTableStmt *statement) {
    ListCell *cell;
    foreach (cell, statement->cmds) {
        AlterTableCmd *action = lfirst(cell);
        RangeVar *other = action->subtype == AT_AddInherit        ? (RangeVar *)action->def
                          : action->subtype == AT_AttachPartition ?
                              ((PartitionCmd *)action->def)->name
                                                                  : NULL;
        if (other && is_martlet_table(RangeVarGetRelid(other, NoLock, true)))
            refuse("inheritance and partitions", "Use a view with UNION ALL.");
    }
}

// Each server has its own owners.
bool excludes_writers(AlterTableCmd *action) {
    return action->subtype != AT_ChangeOwner &&
           AlterTableGetLockLevel(list_make1(action)) >= ShareLock;
}

// VALIDATE CONSTRAINT takes the exclusive lock only after it has read the rows.
LOCKMODE lock_for(List *actions) {
    ListCell *cell;
    foreach (cell, actions) {
        AlterTableCmd *action = lfirst(cell);
        if (!is_local_setting(action) && action->subtype != AT_ValidateConstraint)
            return AccessExclusiveLock;
    }
    return AlterTableGetLockLevel(actions);
}
