// Sequences in attached schemas. The local sequence only supplies the name, the parameters and the
// privileges. It is kept exhausted, so a call that is not redirected fails and hands out no number.
#include "extension.h"

#include "access/htup_details.h"
#include "catalog/dependency.h"
#include "catalog/pg_sequence.h"
#include "commands/sequence.h"
#include "storage/lmgr.h"
#include "utils/hsearch.h"
#include "utils/syscache.h"

typedef struct {
    Oid oid;
    const MartletCluster *cluster;
    const char *schema, *name;
    FormData_pg_sequence parameters;
} Sequence;

// What currval returns.
typedef struct {
    Oid sequence;
    int64 value;
} LastValue;

static HTAB *last_values;
// The sequence of the last nextval, if it is in Martlet.
static Oid last_sequence;

// Returns false for a local sequence. Any one of the privileges suffices.
static bool open_sequence(Oid oid, AclMode privileges, Sequence *sequence) {
    Oid schema = get_rel_namespace(oid);
    sequence->cluster = schema_cluster(schema);
    if (!sequence->cluster) return false;
    LockRelationOid(oid, RowExclusiveLock);
    HeapTuple tuple = SearchSysCache1(SEQRELID, ObjectIdGetDatum(oid));
    if (!HeapTupleIsValid(tuple)) return false;
    sequence->parameters = *(Form_pg_sequence)GETSTRUCT(tuple);
    ReleaseSysCache(tuple);
    sequence->oid = oid;
    sequence->schema = get_namespace_name(schema);
    sequence->name = get_rel_name(oid);
    if (privileges && pg_class_aclcheck(oid, GetUserId(), privileges) != ACLCHECK_OK)
        aclcheck_error(ACLCHECK_NO_PRIV, OBJECT_SEQUENCE, sequence->name);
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
    Sequence sequence;
    if (!open_sequence(oid, checks_privileges ? ACL_USAGE | ACL_UPDATE : 0, &sequence)) {
        last_sequence = InvalidOid;
        return nextval_internal(oid, checks_privileges);
    }
    PreventCommandIfReadOnly("nextval()");
    int64_t position;
    require(martlet_sequence_next(sequence.cluster, sequence.schema, sequence.name,
                                  GetCurrentCommandId(false), &position));
    Form_pg_sequence parameters = &sequence.parameters;
    int128 value = parameters->seqstart + ((int128)position - 1) * parameters->seqincrement;
    if (value < parameters->seqmin || value > parameters->seqmax)
        ereport(ERROR, errcode(ERRCODE_SEQUENCE_GENERATOR_LIMIT_EXCEEDED),
                errmsg("nextval: reached the limit of sequence \"%s\"", sequence.name),
                errhint("Use a column of a larger type."));
    last_sequence = oid;
    return last_value(oid, HASH_ENTER)->value = value;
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
    Sequence sequence;
    if (!open_sequence(oid, ACL_SELECT | ACL_USAGE, &sequence))
        return DirectFunctionCall1(currval_oid, ObjectIdGetDatum(oid));
    LastValue *last = last_value(oid, HASH_FIND);
    if (!last)
        ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
                errmsg("currval of sequence \"%s\" is not yet defined in this session",
                       sequence.name));
    return Int64GetDatum(last->value);
}

PG_FUNCTION_INFO_V1(martlet_currval);
Datum martlet_currval(PG_FUNCTION_ARGS) { return current_value(PG_GETARG_OID(0)); }

PG_FUNCTION_INFO_V1(martlet_lastval);
Datum martlet_lastval(PG_FUNCTION_ARGS) {
    return OidIsValid(last_sequence) ? current_value(last_sequence) : lastval(fcinfo);
}

PG_FUNCTION_INFO_V1(martlet_setval);
Datum martlet_setval(PG_FUNCTION_ARGS) {
    Sequence sequence;
    if (!open_sequence(PG_GETARG_OID(0), ACL_UPDATE, &sequence))
        return PG_NARGS() == 2 ? setval_oid(fcinfo) : setval3_oid(fcinfo);
    PreventCommandIfReadOnly("setval()");
    int64 value = PG_GETARG_INT64(1);
    bool is_called = PG_NARGS() == 2 || PG_GETARG_BOOL(2);
    Form_pg_sequence parameters = &sequence.parameters;
    int128 distance = (int128)value - parameters->seqstart;
    int128 count = distance / parameters->seqincrement + is_called;
    if (value < parameters->seqmin || value > parameters->seqmax || count != (int64)count)
        ereport(ERROR, errcode(ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE),
                errmsg("setval: the value is out of bounds for sequence \"%s\"", sequence.name));
    if (distance % parameters->seqincrement != 0)
        refuse("setval between two values of a sequence",
               "Choose the start plus a multiple of the increment.");
    require(martlet_sequence_set(sequence.cluster, sequence.schema, sequence.name,
                                 GetCurrentCommandId(false), count));
    if (is_called) last_value(sequence.oid, HASH_ENTER)->value = value;
    PG_RETURN_INT64(value);
}

void exhaust_local_sequences(Oid relation) {
    ListCell *cell;
    foreach (cell, getOwnedSequences(relation)) {
        Sequence sequence;
        if (!open_sequence(lfirst_oid(cell), 0, &sequence)) continue;
        Form_pg_sequence parameters = &sequence.parameters;
        if (parameters->seqcycle) refuse("sequences with CYCLE", "Use a larger type instead.");
        int64 end = parameters->seqincrement > 0 ? parameters->seqmax : parameters->seqmin;
        DirectFunctionCall2(setval_oid, ObjectIdGetDatum(sequence.oid), Int64GetDatum(end));
    }
}
