// Replaces calls of PostgreSQL's own functions that would not know about Martlet: those for
// sequences (Sequences.c), and the one that prints a constraint (Constraints.c).
#include "extension.h"

#include "access/htup_details.h"
#include "catalog/pg_proc.h"
#include "parser/parse_coerce.h"
#include "utils/fmgroids.h"
#include "utils/syscache.h"

// InvalidOid while the extension is being created or dropped.
static Oid own_function(const char *name, const Oid *types, int count) {
    return GetSysCacheOid3(PROCNAMEARGSNSP, Anum_pg_proc_oid, CStringGetDatum(name),
                           PointerGetDatum(buildoidvector(types, count)),
                           ObjectIdGetDatum(get_namespace_oid("martlet", true)));
}

static Oid replacement_of(Node *node) {
    static const Oid types[] = {REGCLASSOID, INT8OID, BOOLOID};
    static const Oid identity[] = {REGCLASSOID, INTERNALOID};
    static const Oid constraint[] = {OIDOID, BOOLOID};
    if (IsA(node, NextValueExpr)) return own_function("next_identity", identity, 2);
    switch (IsA(node, FuncExpr) ? ((FuncExpr *)node)->funcid : InvalidOid) {
    case F_NEXTVAL: return own_function("nextval", types, 1);
    case F_CURRVAL: return own_function("currval", types, 1);
    case F_LASTVAL: return own_function("lastval", types, 0);
    case F_SETVAL_REGCLASS_INT8: return own_function("setval", types, 2);
    case F_SETVAL_REGCLASS_INT8_BOOL: return own_function("setval", types, 3);
    case F_PG_GET_CONSTRAINTDEF_OID: return own_function("pg_get_constraintdef", constraint, 1);
    case F_PG_GET_CONSTRAINTDEF_OID_BOOL:
        return own_function("pg_get_constraintdef", constraint, 2);
    default: return InvalidOid;
    }
}

static bool has_replacement(Node *node, void *context) {
    if (!node) return false;
    if (IsA(node, Query)) return query_tree_walker((Query *)node, has_replacement, context, 0);
    return OidIsValid(replacement_of(node)) ||
           expression_tree_walker(node, has_replacement, context);
}

static Node *redirect(Node *node, void *context) {
    if (!node) return NULL;
    if (IsA(node, Query)) return (Node *)query_tree_mutator((Query *)node, redirect, context, 0);
    node = expression_tree_mutator(node, redirect, context);
    Oid function = replacement_of(node);
    if (!OidIsValid(function)) return node;
    if (IsA(node, FuncExpr)) {
        ((FuncExpr *)node)->funcid = function;
        return node;
    }
    NextValueExpr *identity = (NextValueExpr *)node;
    Const *sequence = makeConst(REGCLASSOID, -1, InvalidOid, sizeof(Oid),
                                ObjectIdGetDatum(identity->seqid), false, true);
    FuncExpr *call =
        makeFuncExpr(function, INT8OID, list_make2(sequence, makeNullConst(INTERNALOID, -1, 0)),
                     InvalidOid, InvalidOid, COERCE_EXPLICIT_CALL);
    return coerce_to_target_type(NULL, (Node *)call, INT8OID, identity->typeId, -1,
                                 COERCION_ASSIGNMENT, COERCE_IMPLICIT_CAST, -1);
}

Node *redirect_functions(Node *node) {
    return has_replacement(node, NULL) ? redirect(node, NULL) : node;
}
