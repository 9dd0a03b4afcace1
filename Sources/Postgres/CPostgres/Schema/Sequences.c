// Sequences in attached schemas. The local sequence only supplies the name, the parameters and the
// privileges. It is kept exhausted, so a call that is not redirected fails and hands out no number.
#include "imports.h"

#include "access/htup_details.h"
#include "catalog/dependency.h"
#include "catalog/pg_authid.h"
#include "catalog/pg_sequence.h"
#include "commands/defrem.h"
#include "commands/sequence.h"
#include "commands/tablecmds.h"
#include "funcapi.h"
#include "storage/bufmgr.h"
#include "storage/lmgr.h"
#include "utils/hsearch.h"
#include "utils/syscache.h"

// What currval returns.
typedef struct {
    Oid sequence;
    int64 value;
} LastValue;

static HTAB *last_values;
// The sequence of the last nextval, if it is in Martlet.
static Oid last_sequence;

bool is_martlet_sequence(Oid oid) {
    return get_rel_relkind(oid) == RELKIND_SEQUENCE && schema_cluster(get_rel_namespace(oid));
}

MartletSequence *open_sequence(Oid oid, AclMode privileges) {
    if (!is_martlet_sequence(oid)) return NULL;
    Relation relation = table_open(oid, RowExclusiveLock);
    if (privileges && pg_class_aclcheck(oid, GetUserId(), privileges) != ACLCHECK_OK)
        aclcheck_error(ACLCHECK_NO_PRIV, OBJECT_SEQUENCE, get_rel_name(oid));
    HeapTuple tuple = SearchSysCache1(SEQRELID, ObjectIdGetDatum(oid));
    if (!HeapTupleIsValid(tuple)) elog(ERROR, "cache lookup failed for sequence %u", oid);
    Form_pg_sequence form = (Form_pg_sequence)GETSTRUCT(tuple);
    MartletSequence *sequence = palloc(sizeof(MartletSequence));
    *sequence = (MartletSequence){.cluster = schema_cluster(RelationGetNamespace(relation)),
                                  .schema = get_namespace_name(RelationGetNamespace(relation)),
                                  .name = get_rel_name(oid),
                                  .table = "",
                                  .id = "",
                                  .width = get_typlen(form->seqtypid),
                                  .start = form->seqstart,
                                  .increment = form->seqincrement,
                                  .min = form->seqmin,
                                  .max = form->seqmax,
                                  .cache = form->seqcache,
                                  .statement = outermost_statement(),
                                  .value = form->seqstart};
    ReleaseSysCache(tuple);
    // Each change exhausts the local sequence again, which all sessions see in its page.
    Buffer buffer = ReadBuffer(relation, 0);
    LockBuffer(buffer, BUFFER_LOCK_SHARE);
    sequence->epoch = BufferGetLSNAtomic(buffer) + file_number_of(relation);
    UnlockReleaseBuffer(buffer);
    table_close(relation, NoLock);
    return sequence;
}

void use_sequence(MartletSequence *sequence, MartletSequenceUse use) {
    require(martlet_use_sequence(sequence, use, GetCurrentCommandId(false)));
}

Oid table_of_sequence(Oid oid) {
    Oid table;
    int32 column;
    bool is_owned = sequenceIsOwned(oid, DEPENDENCY_AUTO, &table, &column) ||
                    sequenceIsOwned(oid, DEPENDENCY_INTERNAL, &table, &column);
    return is_owned ? table : InvalidOid;
}

void exhaust_local_sequence(Oid oid) {
    MartletSequence *sequence = open_sequence(oid, 0);
    // A role that refreshes a schema need not have privileges on its sequences.
    Oid user;
    int context;
    GetUserIdAndSecContext(&user, &context);
    SetUserIdAndSecContext(BOOTSTRAP_SUPERUSERID, context | SECURITY_LOCAL_USERID_CHANGE);
    DirectFunctionCall2(setval_oid, ObjectIdGetDatum(oid),
                        Int64GetDatum(sequence->increment > 0 ? sequence->max : sequence->min));
    SetUserIdAndSecContext(user, context);
}

static void store_sequence(Oid oid, MartletSequence *sequence, MartletSequenceUse use) {
    Oid table = table_of_sequence(oid);
    if (OidIsValid(table)) sequence->table = get_rel_name(table);
    use_sequence(sequence, use);
    if (use == SEQUENCE_CREATE) set_label(SEQUENCE_ID, oid, sequence->id);
    if (use != SEQUENCE_CHANGE_OWNER) exhaust_local_sequence(oid);
}

bool handle_discard(const Command *command, DiscardStmt *statement) {
    if (statement->target != DISCARD_ALL && statement->target != DISCARD_SEQUENCES) return false;
    // PostgreSQL refuses DISCARD ALL inside a transaction block, and then keeps everything.
    run_locally(command, statement);
    martlet_forget_sequences();
    hash_destroy(last_values);
    last_values = NULL;
    last_sequence = InvalidOid;
    return true;
}

static LastValue *last_value(Oid sequence, HASHACTION action) {
    if (!last_values) {
        HASHCTL control = {.keysize = sizeof(Oid), .entrysize = sizeof(LastValue)};
        last_values = hash_create("Martlet sequences", 16, &control, HASH_ELEM | HASH_BLOBS);
    }
    return hash_search(last_values, &sequence, action, NULL);
}

static int64 next_value(Oid oid, bool checks_privileges) {
    MartletSequence *sequence = open_sequence(oid, checks_privileges ? ACL_USAGE | ACL_UPDATE : 0);
    if (!sequence) {
        int64 value = nextval_internal(oid, checks_privileges);
        last_sequence = InvalidOid;
        return value;
    }
    PreventCommandIfReadOnly("nextval()");
    use_sequence(sequence, SEQUENCE_NEXT);
    last_sequence = oid;
    return last_value(oid, HASH_ENTER)->value = sequence->value;
}

PG_FUNCTION_INFO_V1(martlet_nextval);
Datum martlet_nextval(PG_FUNCTION_ARGS) { PG_RETURN_INT64(next_value(PG_GETARG_OID(0), true)); }

// An identity column needs no privilege on its sequence. SQL cannot call this function, because its
// second argument has the type internal.
PG_FUNCTION_INFO_V1(martlet_next_identity);
Datum martlet_next_identity(PG_FUNCTION_ARGS) {
    PG_RETURN_INT64(next_value(PG_GETARG_OID(0), false));
}

static Datum current_value(Oid oid) {
    if (!open_sequence(oid, ACL_SELECT | ACL_USAGE))
        return DirectFunctionCall1(currval_oid, ObjectIdGetDatum(oid));
    LastValue *last = last_value(oid, HASH_FIND);
    if (!last)
        ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
                errmsg("currval of sequence \"%s\" is not yet defined in this session",
                       get_rel_name(oid)));
    return Int64GetDatum(last->value);
}

PG_FUNCTION_INFO_V1(martlet_currval);
Datum martlet_currval(PG_FUNCTION_ARGS) { return current_value(PG_GETARG_OID(0)); }

PG_FUNCTION_INFO_V1(martlet_lastval);
Datum martlet_lastval(PG_FUNCTION_ARGS) {
    if (OidIsValid(last_sequence) && !get_rel_relkind(last_sequence))
        ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
                errmsg("lastval is not yet defined in this session"),
                errhint("Its sequence was dropped. Call nextval first."));
    return OidIsValid(last_sequence) ? current_value(last_sequence) : lastval(fcinfo);
}

PG_FUNCTION_INFO_V1(martlet_setval);
Datum martlet_setval(PG_FUNCTION_ARGS) {
    Oid oid = PG_GETARG_OID(0);
    MartletSequence *sequence = open_sequence(oid, ACL_UPDATE);
    if (!sequence) return PG_NARGS() == 2 ? setval_oid(fcinfo) : setval3_oid(fcinfo);
    PreventCommandIfReadOnly("setval()");
    if (is_restoring(get_rel_namespace(oid))) {
        ereport(WARNING, errmsg("sequence \"%s\" keeps its value in Martlet", sequence->name),
                errhint("To set it, run CALL martlet.attach(schema, url) first."));
        PG_RETURN_NULL();
    }
    sequence->value = PG_GETARG_INT64(1);
    sequence->is_called = PG_NARGS() == 2 || PG_GETARG_BOOL(2);
    // Two calls at once would conflict on the definition.
    LockRelationOid(oid, ShareUpdateExclusiveLock);
    store_sequence(oid, sequence, SEQUENCE_SET);
    UnlockRelationOid(oid, ShareUpdateExclusiveLock);
    if (sequence->is_called) last_value(oid, HASH_ENTER)->value = sequence->value;
    PG_RETURN_INT64(sequence->value);
}

PG_FUNCTION_INFO_V1(martlet_sequence_last_value);
Datum martlet_sequence_last_value(PG_FUNCTION_ARGS) {
    // Since PostgreSQL 18, the view pg_sequences leaves this check to the function.
    if (PG_MAJORVERSION_NUM >= 18 && is_martlet_sequence(PG_GETARG_OID(0)) &&
        pg_class_aclcheck(PG_GETARG_OID(0), GetUserId(), ACL_SELECT | ACL_USAGE) != ACLCHECK_OK)
        PG_RETURN_NULL();
    MartletSequence *sequence = open_sequence(PG_GETARG_OID(0), ACL_SELECT | ACL_USAGE);
    if (!sequence) return pg_sequence_last_value(fcinfo);
    use_sequence(sequence, SEQUENCE_READ);
    if (!sequence->is_called) PG_RETURN_NULL();
    PG_RETURN_INT64(sequence->value);
}

// The row of SELECT * FROM sequence. SQL cannot call this function. The query checks privileges.
PG_FUNCTION_INFO_V1(martlet_sequence_row);
Datum martlet_sequence_row(PG_FUNCTION_ARGS) {
    MartletSequence *sequence = open_sequence(PG_GETARG_OID(0), 0);
    TupleDesc columns;
    if (!sequence || get_call_result_type(fcinfo, NULL, &columns) != TYPEFUNC_COMPOSITE)
        elog(ERROR, "relation %u is no sequence in Martlet", PG_GETARG_OID(0));
    use_sequence(sequence, SEQUENCE_READ);
    Datum values[] = {Int64GetDatum(sequence->value), 0, BoolGetDatum(sequence->is_called)};
    return HeapTupleGetDatum(heap_form_tuple(BlessTupleDesc(columns), values, (bool[3]){0}));
}

static DefElem *find_option(List *options, const char *name) {
    ListCell *cell;
    foreach (cell, options)
        if (strcmp(lfirst_node(DefElem, cell)->defname, name) == 0) return lfirst(cell);
    return NULL;
}

void require_no_sequence(Oid table, const char *name) {
    ListCell *cell;
    foreach (cell, getOwnedSequences(table)) {
        int32 column;
        if (sequenceIsOwned(lfirst_oid(cell), DEPENDENCY_AUTO, &table, &column) &&
            column == get_attnum(table, name))
            refuse("a column that owns two sequences",
                   psprintf("Drop sequence \"%s\" first, or make it OWNED BY NONE.",
                            get_rel_name(lfirst_oid(cell))));
    }
}

// A description has room for one sequence of each column.
static void share_owner(Oid table) {
    List *columns = NIL;
    ListCell *cell;
    if (!OidIsValid(table)) return;
    foreach (cell, getOwnedSequences(table)) {
        int32 column;
        if (!sequenceIsOwned(lfirst_oid(cell), DEPENDENCY_AUTO, &table, &column))
            sequenceIsOwned(lfirst_oid(cell), DEPENDENCY_INTERNAL, &table, &column);
        if (list_member_int(columns, column))
            refuse("a column that owns two sequences", "Drop one, or make it OWNED BY NONE.");
        columns = lappend_int(columns, column);
    }
    share_catalog(table);
}

// Stores a sequence that PostgreSQL has just created or altered.
static void share_sequence(Oid oid, List *options, bool is_called, MartletSequenceUse use) {
    DefElem *cycle = find_option(options, "cycle"), *restart = find_option(options, "restart");
    if (cycle && defGetBoolean(cycle)) refuse("sequences with CYCLE", "Use a larger type instead.");
    refuse_after_local_write();
    MartletSequence *sequence = open_sequence(oid, 0);
    if (restart && restart->arg) sequence->value = defGetInt64(restart);
    sequence->is_called = is_called;
    if (use == SEQUENCE_CHANGE && !find_option(options, "cache")) sequence->cache = 0;
    store_sequence(oid, sequence, use);
}

bool handle_create_sequence(const Command *command, CreateSeqStmt *statement) {
    if (!is_created_in_martlet(statement->sequence)) return false;
    Oid schema = RangeVarGetCreationNamespace(statement->sequence);
    // PostgreSQL reports an existing relation, or skips it.
    if (OidIsValid(get_relname_relid(statement->sequence->relname, schema))) return false;
    if (statement->sequence->relpersistence == RELPERSISTENCE_UNLOGGED) ignore_clause("UNLOGGED");
    statement->sequence->relpersistence = RELPERSISTENCE_PERMANENT;
    run_locally(command, statement);
    Oid oid = get_relname_relid(statement->sequence->relname, schema);
    share_sequence(oid, statement->options, false, SEQUENCE_CREATE);
    if (command->context != PROCESS_UTILITY_SUBCOMMAND) share_owner(table_of_sequence(oid));
    return true;
}

static void change_parameters(const Command *command, AlterSeqStmt *statement, Oid oid) {
    MartletSequence *old = open_sequence(oid, 0);
    use_sequence(old, SEQUENCE_READ_FOR_CHANGE);
    bool restarts = find_option(statement->options, "restart");
    // PostgreSQL compares new limits with this value, and not with that of the exhausted sequence.
    Node *value = (Node *)makeFloat(psprintf(INT64_FORMAT, old->value));
    if (!restarts)
        statement->options = lcons(makeDefElem("restart", value, -1), statement->options);
    run_locally(command, statement);
    share_sequence(oid, statement->options, old->is_called && !restarts, SEQUENCE_CHANGE);
}

bool handle_alter_sequence(const Command *command, AlterSeqStmt *statement) {
    if (!is_martlet_sequence(RangeVarGetRelid(statement->sequence, NoLock, true))) return false;
    Oid oid = RangeVarGetRelidExtended(statement->sequence, ShareRowExclusiveLock, 0,
                                       RangeVarCallbackOwnsRelation, NULL);
    if (!is_martlet_sequence(oid)) return false;
    Oid old_table = table_of_sequence(oid);
    // Every other clause makes PostgreSQL copy the sequence, and a rollback discards that copy.
    bool sets_only_owner =
        list_length(statement->options) == 1 && find_option(statement->options, "owned_by");
    bool is_part = command->context == PROCESS_UTILITY_SUBCOMMAND;
    if (sets_only_owner && !is_part) {
        run_locally(command, statement);
        share_sequence(oid, NIL, false, SEQUENCE_CHANGE_OWNER);
    } else {
        change_parameters(command, statement, oid);
    }
    if (is_part) return true;
    share_owner(old_table);
    share_owner(table_of_sequence(oid));
    return true;
}

// Other servers recognize a renamed sequence by its id. The descriptions of the tables that use it
// are updated as a side effect.
bool handle_rename_sequence(const Command *command, RenameStmt *statement) {
    if (statement->subname ||
        !is_martlet_sequence(RangeVarGetRelid(statement->relation, NoLock, true)))
        return false;
    PreventCommandIfReadOnly("a change of a sequence");
    Oid oid = RangeVarGetRelidExtended(statement->relation, AccessExclusiveLock, 0,
                                       RangeVarCallbackOwnsRelation, NULL);
    MartletSequence *sequence = open_sequence(oid, 0);
    if (!sequence) return false;
    if (is_name_in_use(get_rel_namespace(oid), statement->newname))
        ereport(ERROR, errcode(ERRCODE_DUPLICATE_TABLE),
                errmsg("relation \"%s\" already exists", statement->newname),
                errhint("Choose another name."));
    refuse_after_local_write();
    Oid table = table_of_sequence(oid);
    if (OidIsValid(table)) sequence->table = get_rel_name(table);
    use_sequence(sequence, SEQUENCE_READ_FOR_CHANGE);
    sequence->new_name = statement->newname;
    use_sequence(sequence, SEQUENCE_RENAME);
    run_locally(command, statement);
    share_owner(table);
    return true;
}

// pg_dump reads sequences with this function since PostgreSQL 18.
PG_FUNCTION_INFO_V1(martlet_sequence_data);
Datum martlet_sequence_data(PG_FUNCTION_ARGS UNUSED) {
#if PG_MAJORVERSION_NUM >= 18
    Oid oid = PG_GETARG_OID(0);
    if (!is_martlet_sequence(oid) || pg_class_aclcheck(oid, GetUserId(), ACL_SELECT) != ACLCHECK_OK)
        return pg_get_sequence_data(fcinfo);
    MartletSequence *sequence = open_sequence(oid, ACL_SELECT);
    use_sequence(sequence, SEQUENCE_READ);
    TupleDesc columns;
    get_call_result_type(fcinfo, NULL, &columns);
    Datum values[] = {Int64GetDatum(sequence->value), BoolGetDatum(sequence->is_called)};
    return HeapTupleGetDatum(heap_form_tuple(BlessTupleDesc(columns), values, (bool[2]){0}));
#else
    refuse("pg_get_sequence_data before PostgreSQL 18", "Select from the sequence.");
#endif
}

void restart_sequences(Oid table) {
    ListCell *cell;
    foreach (cell, getOwnedSequences(table))
        share_sequence(lfirst_oid(cell), NIL, false, SEQUENCE_CHANGE);
}
