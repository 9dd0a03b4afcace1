// Keeps a server from writing a table without the triggers that another server has given it.
//
// Triggers and their functions stay local, so a description has only their names. The first server
// that creates, renames or drops one changes that list, and the others find their work done.
#include "imports.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "commands/extension.h"
#include "commands/tablecmds.h"
#include "commands/trigger.h"
#include "storage/lmgr.h"
#include "utils/fmgroids.h"

typedef struct {
    Oid relation;
    // One of them may be NULL.
    const char *removed, *added;
} TriggerChange;

List *trigger_changes;

static bool names_trigger(const Table *table, const char *name) {
    MartletTexts names = table->description.triggers;
    for (int i = 0; i < names.count; i++)
        if (strcmp(names.texts[i], name) == 0) return true;
    return false;
}

static bool has_trigger(const TriggerDesc *triggers, const char *name) {
    for (int i = 0; triggers && i < triggers->numtriggers; i++)
        if (strcmp(triggers->triggers[i].tgname, name) == 0) return true;
    return false;
}

void require_triggers(Relation relation, const Table *table) {
    MartletTexts names = table->description.triggers;
    for (int i = 0; i < names.count; i++) {
        if (has_trigger(relation->trigdesc, names.texts[i])) continue;
        // Another server may have dropped the trigger since the last refresh.
        require(martlet_require_current(table->description.id));
        ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
                errmsg("this server lacks trigger \"%s\" of table \"%s\"", names.texts[i],
                       table->description.name),
                errhint("Run its CREATE TRIGGER on this server too. If no server needs it any "
                        "more, run DROP TRIGGER."));
    }
}

static void note_change(Oid relation, const char *removed, const char *added) {
    if (!is_martlet_table(relation)) return;
    TriggerChange *change = palloc(sizeof(TriggerChange));
    *change = (TriggerChange){relation, removed, added};
    trigger_changes = lappend(trigger_changes, change);
}

void note_dropped_trigger(Oid oid) {
    ScanKeyData key;
    ScanKeyInit(&key, Anum_pg_trigger_oid, BTEqualStrategyNumber, F_OIDEQ, oid);
    Relation catalog = table_open(TriggerRelationId, AccessShareLock);
    SysScanDesc scan = systable_beginscan(catalog, TriggerOidIndexId, true, NULL, 1, &key);
    HeapTuple tuple = systable_getnext(scan);
    Form_pg_trigger trigger = tuple ? (Form_pg_trigger)GETSTRUCT(tuple) : NULL;
    if (trigger && !trigger->tgisinternal)
        note_change(trigger->tgrelid, pstrdup(NameStr(trigger->tgname)), NULL);
    systable_endscan(scan);
    table_close(catalog, AccessShareLock);
}

// What the update of the extension loads in this way must not become a part of the extension.
static void load_newest(Oid relation) {
    const bool was_creating = creating_extension;
    creating_extension = false;
    PG_TRY();
    {
        refresh(get_rel_namespace(relation), relation);
    }
    PG_FINALLY();
    {
        creating_extension = was_creating;
    }
    PG_END_TRY();
}

// History: (1) a script creates a trigger on A, which changes the description; (2) it creates the
// trigger on B, whose table is now outdated. So B loads the table, instead of returning 40001.
static void share_change(const TriggerChange *change) {
    Oid relation = change->relation;
    if (is_martlet_table(relation) &&
        !martlet_require_current(read_table(relation)->description.id))
        load_newest(relation);
    // The triggers of a dropped table need no change.
    if (!is_martlet_table(relation)) return;
    const Table *table = read_table(relation);
    if (!(change->removed && names_trigger(table, change->removed)) &&
        !(change->added && !names_trigger(table, change->added)))
        return;
    LockRelationOid(relation, AccessExclusiveLock);
    Relation opened = table_open(relation, NoLock);
    CheckTableNotInUse(opened, "change");
    table_close(opened, NoLock);
    change_table(relation, (MartletChange){.kind = CHANGE_TRIGGER,
                                           .name = change->removed,
                                           .new_name = change->added});
}

void share_trigger_changes(void) {
    if (trigger_changes) CommandCounterIncrement();
    ListCell *cell;
    foreach (cell, trigger_changes) share_change(lfirst(cell));
}

bool handle_create_trigger(const Command *command, CreateTrigStmt *statement) {
    // This error has the SQLSTATE of PostgreSQL's own refusal, and adds a hint.
    if (PG_MAJORVERSION_NUM < 17 && TRIGGER_FOR_TRUNCATE(statement->events) &&
        is_martlet_table(RangeVarGetRelid(statement->relation, NoLock, true)))
        ereport(ERROR, errcode(ERRCODE_WRONG_OBJECT_TYPE),
                errmsg("PostgreSQL %d allows no TRUNCATE trigger on a table in Martlet",
                       PG_MAJORVERSION_NUM),
                errhint("Use PostgreSQL 17 or later. Or omit TRUNCATE from the trigger, and empty "
                        "the table with DELETE."));
    run_locally(command, statement);
    Oid relation = RangeVarGetRelid(statement->relation, NoLock, true);
    lock_on_all_servers(relation);
    note_change(relation, NULL, statement->trigname);
    return true;
}

bool handle_rename_trigger(const Command *command, RenameStmt *statement) {
    if (statement->renameType != OBJECT_TRIGGER) return false;
    run_locally(command, statement);
    note_change(RangeVarGetRelid(statement->relation, NoLock, true), statement->subname,
                statement->newname);
    return true;
}

// PostgreSQL runs the statement unless only the description has the trigger.
bool handle_drop_trigger(DropStmt *statement) {
    if (statement->removeType != OBJECT_TRIGGER) return false;
    List *path = linitial(statement->objects);
    const char *name = strVal(llast(path));
    RangeVar *table = makeRangeVarFromNameList(list_delete_last(list_copy(path)));
    Oid relation = RangeVarGetRelid(table, NoLock, true);
    if (!is_martlet_table(relation) || OidIsValid(get_trigger_oid(relation, name, true)) ||
        !names_trigger(read_table(relation), name))
        return false;
    note_change(lock_martlet_table(table, AccessExclusiveLock), name, NULL);
    return true;
}

// Names the triggers that were created before version 1.6.
PG_FUNCTION_INFO_V1(martlet_share_triggers);
Datum martlet_share_triggers(PG_FUNCTION_ARGS) {
    Oid oid = PG_GETARG_OID(0);
    PreventCommandIfReadOnly("martlet.share_triggers");
    if (!has_privs_of_role(GetUserId(), owner_of(oid)))
        aclcheck_error(ACLCHECK_NOT_OWNER, OBJECT_TABLE, get_rel_name(oid));
    Relation relation = table_open(oid, ShareRowExclusiveLock);
    const TriggerDesc *triggers = CopyTriggerDesc(relation->trigdesc);
    table_close(relation, NoLock);
    for (int i = 0; triggers && i < triggers->numtriggers; i++)
        if (!triggers->triggers[i].tgisinternal)
            share_change(&(TriggerChange){oid, .added = triggers->triggers[i].tgname});
    PG_RETURN_VOID();
}
