// The triggers of foreign keys: they check references, and run actions such as CASCADE.
#include "references.h"

#include "commands/trigger.h"
#include "executor/spi.h"

static MartletCell *values_in(const Table *table, MartletTexts names, TupleTableSlot *row) {
    MartletCell *values = palloc(sizeof(MartletCell) * names.count);
    for (int i = 0; i < names.count; i++) {
        const Column *column = column_named(table, names.texts[i]);
        bool is_null;
        Datum value = slot_getattr(row, column->number, &is_null);
        values[i] = cell_of(column, value, is_null);
    }
    return copy_cells(values, names.count);
}

static int count_nulls(const MartletForeignKey *key, const MartletCell *values) {
    int count = 0;
    for (int i = 0; i < key->columns.count; i++) count += values[i].kind == CELL_NULL;
    return count;
}

// As in PostgreSQL, a parent that changes from 1.0 to 1.00 passes that on to its children.
static bool are_identical(const MartletForeignKey *key, const MartletCell *old,
                          const MartletCell *new) {
    for (int i = 0; i < key->columns.count; i++)
        if (old[i].kind != new[i].kind || old[i].integer != new[i].integer ||
            old[i].length != new[i].length ||
            (old[i].length > 0 && memcmp(old[i].bytes, new[i].bytes, old[i].length) != 0))
            return false;
    return true;
}

// Such as `Key (a, b)=(1, 2)`, or only `Key` for a role that may not select the columns.
static const char *describe_key(const Table *table, MartletTexts names, const MartletCell *values) {
    if (!may_select_columns(table->oid, names)) return "Key";
    StringInfo left = makeStringInfo(), right = makeStringInfo();
    for (int i = 0; i < names.count; i++) {
        const Column *column = column_named(table, names.texts[i]);
        Oid output;
        bool is_varlena;
        getTypeOutputInfo(column->type, &output, &is_varlena);
        appendStringInfo(left, "%s%s", i ? ", " : "", names.texts[i]);
        appendStringInfo(right, "%s%s", i ? ", " : "",
                         OidOutputFunctionCall(output, datum_of(column, &values[i])));
    }
    return psprintf("Key (%s)=(%s)", left->data, right->data);
}

void report_orphan(const Link *link, const MartletCell *values) {
    const MartletForeignKey *key = link->key;
    const char *detail =
        count_nulls(key, values) > 0
            ? "MATCH FULL does not allow mixing of null and nonnull key values."
            : psprintf("%s is not present in table \"%s\".",
                       describe_key(link->child, key->columns, values), key->parent);
    Relation child = table_open(link->child->oid, NoLock);
    ereport(ERROR, errcode(ERRCODE_FOREIGN_KEY_VIOLATION),
            errmsg("insert or update on table \"%s\" violates foreign key constraint \"%s\"",
                   key->child, key->name),
            errdetail_internal("%s", detail), errtableconstraint(child, key->name));
    pg_unreachable();
}

static void report_child(const Link *link, const MartletCell *values, bool is_restricted) {
    const MartletForeignKey *key = link->key;
    const char *described = describe_key(link->parent, key->parent_columns, values);
    Relation child = table_open(link->child->oid, NoLock);
    if (is_restricted && PG_MAJORVERSION_NUM >= 18)
        ereport(ERROR, errcode(ERRCODE_RESTRICT_VIOLATION),
                errmsg("update or delete on table \"%s\" violates RESTRICT setting of foreign key "
                       "constraint \"%s\" on table \"%s\"",
                       key->parent, key->name, key->child),
                errdetail("%s is referenced from table \"%s\".", described, key->child),
                errtableconstraint(child, key->name));
    ereport(ERROR, errcode(ERRCODE_FOREIGN_KEY_VIOLATION),
            errmsg("update or delete on table \"%s\" violates foreign key constraint \"%s\" on "
                   "table \"%s\"",
                   key->parent, key->name, key->child),
            errdetail("%s is still referenced from table \"%s\".", described, key->child),
            errtableconstraint(child, key->name));
}

void check_reference(const Link *link, const MartletCell *values, MartletReferenceCheck check) {
    bool holds;
    require(martlet_check_reference(&link->ids, values, check, &holds));
    if (holds) return;
    if (check == CHECK_PARENT) report_orphan(link, values);
    report_child(link, values, check == CHECK_RESTRICT);
}

void hold_parents(List *references, bool commits) {
    int total = list_length(references), count = 0, taken = 0;
    if (total < 2) return;
    const MartletCell **values = palloc(sizeof(MartletCell *) * total);
    MartletReferences *groups = palloc(sizeof(MartletReferences) * total);
    for (List *rest = list_copy(references); rest;) {
        const Reference *model = linitial(rest);
        int first = taken;
        ListCell *cell;
        foreach (cell, rest) {
            const Reference *reference = lfirst(cell);
            if (strcmp(reference->key, model->key) != 0) continue;
            values[taken++] = reference->values;
            rest = foreach_delete_current(rest, cell);
        }
        if (!is_martlet_table(model->relation)) continue;
        Table *table = open_table_by_oid(model->relation);
        const MartletForeignKey *key = foreign_key_with_id(table, model->key);
        if (key && (commits || !is_deferred(key)))
            groups[count++] =
                (MartletReferences){open_link(table, key)->ids, values + first, taken - first};
    }
    require(martlet_hold_parents(groups, count));
}

const MartletCell *new_reference(const Table *table, const MartletForeignKey *key,
                                 TupleTableSlot *old, TupleTableSlot *new) {
    if (!is_child(table, key)) return NULL;
    MartletCell *values = values_in(table, key->columns, new);
    int nulls = count_nulls(key, values);
    if (nulls == key->columns.count || (nulls > 0 && !key->is_full)) return NULL;
    if (old && nulls == 0 && are_identical(key, values_in(table, key->columns, old), values))
        return NULL;
    return values;
}

static void check_child(const Table *table, TupleTableSlot *old, TupleTableSlot *new,
                        bool postpones) {
    ListCell *cell;
    foreach (cell, foreign_keys_of(&table->description)) {
        const MartletForeignKey *key = lfirst(cell);
        const MartletCell *values = new_reference(table, key, old, new);
        if (!values) continue;
        if (postpones || is_deferred(key))
            postpone_check(table->oid, key, values, CHECK_PARENT);
        else
            check_reference(open_link(table, key), values, CHECK_PARENT);
    }
}

void postpone_references(const Table *table, TupleTableSlot *row) {
    check_child(table, NULL, row, true);
}

// Its parameters are the old values of the parent, and then the new ones.
static const char *statement_for(const Link *link, char action, bool is_update) {
    const MartletForeignKey *key = link->key;
    bool deletes = action == FKCONSTR_ACTION_CASCADE && !is_update;
    StringInfo text = makeStringInfo();
    const char *schema = get_namespace_name(get_rel_namespace(link->child->oid));
    appendStringInfo(text, "%s ONLY %s", deletes ? "DELETE FROM" : "UPDATE",
                     quote_qualified_identifier(schema, key->child));
    MartletTexts set = !is_update && key->set_columns.count > 0 ? key->set_columns : key->columns;
    for (int i = 0; i < set.count && !deletes; i++)
        appendStringInfo(text, "%s %s = %s", i ? "," : " SET", quote_identifier(set.texts[i]),
                         action == FKCONSTR_ACTION_CASCADE   ? psprintf("$%d", set.count + i + 1)
                         : action == FKCONSTR_ACTION_SETNULL ? "NULL"
                                                             : "DEFAULT");
    for (int i = 0; i < key->columns.count; i++) {
        const char *name = key->columns.texts[i];
        Oid parent = column_named(link->parent, key->parent_columns.texts[i])->type;
        Oid child = column_named(link->child, name)->type;
        // The types and the schema of the operator are explicit, so the search path has no effect.
        appendStringInfoString(text, i ? " AND " : " WHERE ");
        generate_operator_clause(
            text, psprintf("$%d", i + 1), parent, equality_of(parent, child),
            psprintf("%s::%s", quote_identifier(name),
                     format_type_extended(child, -1,
                                          FORMAT_TYPE_FORCE_QUALIFY | FORMAT_TYPE_TYPEMOD_GIVEN)),
            child);
    }
    return text->data;
}

// As in PostgreSQL, an action runs as the owner of the child. Its AFTER triggers join those of the
// outer statement, so a long chain of cascades does not recurse.
static void run_action(const Link *link, char action, const MartletCell *old,
                       const MartletCell *new) {
    int width = link->key->columns.count, count = new ? 2 * width : width;
    Oid types[2 * INDEX_MAX_KEYS];
    Datum values[2 * INDEX_MAX_KEYS];
    char nulls[2 * INDEX_MAX_KEYS];
    for (int i = 0; i < count; i++) {
        const char *name = link->key->parent_columns.texts[i % width];
        const Column *column = column_named(link->parent, name);
        const MartletCell *cell = i < width ? &old[i] : &new[i - width];
        types[i] = column->type;
        nulls[i] = cell->kind == CELL_NULL ? 'n' : ' ';
        values[i] = cell->kind == CELL_NULL ? 0 : datum_of(column, cell);
    }
    const char *statement = statement_for(link, action, new != NULL);
    Oid user;
    int context;
    GetUserIdAndSecContext(&user, &context);
    SetUserIdAndSecContext(owner_of(link->child->oid), context | SECURITY_LOCAL_USERID_CHANGE);
    SPI_connect();
    SPIPlanPtr plan = SPI_prepare(statement, count, types);
    if (!plan || SPI_execute_snapshot(plan, values, nulls, InvalidSnapshot, InvalidSnapshot, false,
                                      false, 0) < 0)
        elog(ERROR, "cannot run %s", statement);
    SPI_finish();
    SetUserIdAndSecContext(user, context);
}

bool has_user_trigger(Relation relation, int timing, int events) {
    for (int i = 0; relation->trigdesc && i < relation->trigdesc->numtriggers; i++) {
        const Trigger *trigger = &relation->trigdesc->triggers[i];
        if (!trigger->tgisinternal && TRIGGER_FOR_ROW(trigger->tgtype) &&
            (trigger->tgtype & TRIGGER_TYPE_TIMING_MASK) == timing && trigger->tgtype & events)
            return true;
    }
    return false;
}

// A default may be the removed value, a column may round a new value to it, and a trigger may keep
// its row as it is.
static bool may_leave_children(const Link *link, char action, bool is_update) {
    bool cascades = action == FKCONSTR_ACTION_CASCADE;
    if (action == FKCONSTR_ACTION_SETDEFAULT || (cascades && is_update)) return true;
    Relation child = table_open(link->child->oid, NoLock);
    bool has_trigger = has_user_trigger(child, TRIGGER_TYPE_BEFORE,
                                        cascades ? TRIGGER_TYPE_DELETE : TRIGGER_TYPE_UPDATE);
    table_close(child, NoLock);
    return has_trigger;
}

static void follow_parent(const Table *table, const MartletForeignKey *key, TupleTableSlot *old_row,
                          TupleTableSlot *new_row) {
    MartletCell *old = values_in(table, key->parent_columns, old_row);
    MartletCell *new = new_row ? values_in(table, key->parent_columns, new_row) : NULL;
    if (count_nulls(key, old) > 0 || (new && are_identical(key, old, new))) return;
    Link *link = open_link(table, key);
    char action = new ? key->on_update : key->on_delete;
    if (action == FKCONSTR_ACTION_NOACTION && is_deferred(key)) {
        postpone_check(table->oid, key, old, CHECK_NO_ACTION);
    } else if (action == FKCONSTR_ACTION_NOACTION) {
        check_reference(link, old, CHECK_NO_ACTION);
    } else if (action == FKCONSTR_ACTION_RESTRICT) {
        check_reference(link, old, CHECK_RESTRICT);
    } else {
        check_reference(link, old, CHECK_BEFORE_ACTION);
        run_action(link, action, old, new);
        if (may_leave_children(link, action, new != NULL))
            check_reference(link, old, CHECK_AFTER_ACTION);
    }
}

PG_FUNCTION_INFO_V1(martlet_enforce_foreign_keys);
Datum martlet_enforce_foreign_keys(PG_FUNCTION_ARGS) {
    TriggerData *event = (TriggerData *)fcinfo->context;
    if (!CALLED_AS_TRIGGER(fcinfo) || !event->tg_trigger->tgisinternal)
        refuse("calling martlet.enforce_foreign_keys", "Use ALTER TABLE ... ADD FOREIGN KEY.");
    Table *table = open_table(event->tg_relation);
    // PostgreSQL reports a duplicate before a missing parent. A changed key waits for its sharers.
    require(martlet_check_new_keys(table->description.id));
    TupleTableSlot *first = event->tg_trigslot;
    TupleTableSlot *second = TRIGGER_FIRED_BY_UPDATE(event->tg_event) ? event->tg_newslot : NULL;
    if (TRIGGER_FOR_INSERT(event->tg_trigger->tgtype)) {
        prepare_next_row(fcinfo->flinfo->fn_extra);
        check_child(table, second ? first : NULL, second ? second : first, false);
    } else {
        ListCell *cell;
        foreach (cell, foreign_keys_of(&table->description))
            if (is_parent(table, lfirst(cell))) follow_parent(table, lfirst(cell), first, second);
    }
    return PointerGetDatum(NULL);
}

Trigger *child_trigger(TriggerDesc *triggers) {
    for (int i = 0; triggers && i < triggers->numtriggers; i++) {
        Trigger *trigger = &triggers->triggers[i];
        if (trigger->tgisinternal && TRIGGER_FOR_INSERT(trigger->tgtype)) return trigger;
    }
    return NULL;
}

bool replace_child_trigger(TriggerDesc *triggers) {
    Trigger *trigger = child_trigger(triggers);
    if (!trigger) return false;
    bool is_enabled = trigger->tgenabled != TRIGGER_DISABLED;
    trigger->tgenabled = TRIGGER_DISABLED;
    return is_enabled && SessionReplicationRole != SESSION_REPLICATION_ROLE_REPLICA;
}
