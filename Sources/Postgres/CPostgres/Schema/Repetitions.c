// A script may change a type on every server. Its statement is skipped if this server has loaded
// that change and still has its result. Skipped or not, the statement uses up the loaded change, so
// a second one gets PostgreSQL's error. See docs/dev/catalogs.md.
#include "imports.h"

#include <float.h>

#include "access/htup_details.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_enum.h"
#include "commands/extension.h"
#include "parser/parse_type.h"
#include "utils/catcache.h"
#include "utils/resowner.h"
#include "utils/syscache.h"

typedef struct {
    // `type` is InvalidOid if no type has the name.
    Oid schema, type;
    const char *name;
} Target;

static Oid type_named(Oid schema, const char *name) {
    return GetSysCacheOid2(TYPENAMENSP, Anum_pg_type_oid, CStringGetDatum(name), schema);
}

static List *names_of(const RangeVar *name) {
    List *names = list_make1(makeString(name->relname));
    if (name->schemaname) names = lcons(makeString(name->schemaname), names);
    return name->catalogname ? lcons(makeString(name->catalogname), names) : names;
}

static bool may_change(Target target) {
    if (!OidIsValid(target.type))
        return DatumGetBool(DirectFunctionCall2(has_schema_privilege_id, target.schema,
                                                CStringGetTextDatum("CREATE")));
    Oid owner = GetSysCacheOid1(TYPEOID, Anum_pg_type_typowner, target.type);
    return has_privs_of_role(GetUserId(), owner);
}

// Finds a type of an attached schema that the user may change, or the schema that has lost it.
static bool find_target(List *names, Target *target) {
    char *given, *name;
    DeconstructQualifiedName(names, &given, &name);
    *target = (Target){.name = name};
    List *path = given ? list_make1_oid(LookupExplicitNamespace(given, true))
                       : fetch_search_path(true);
    ListCell *cell;
    foreach (cell, path) {
        Oid schema = lfirst_oid(cell);
        bool is_attached = schema_cluster(schema);
        if (is_attached) await_loaded_changes(schema);
        if (OidIsValid(type_named(schema, name))) {
            *target = (Target){schema, type_named(schema, name), name};
            return is_attached && may_change(*target);
        }
        if (is_attached && !OidIsValid(target->schema) &&
            has_loaded_change((LoadedChange){schema, .type = name}))
            target->schema = schema;
    }
    return OidIsValid(target->schema) && may_change(*target);
}

static bool take(Target target, const char *action, const char *name, const char *new_name) {
    return take_loaded_change((LoadedChange){target.schema, target.name, action, name, new_name});
}

static bool was_added(Target target, const char *name) {
    return has_loaded_change((LoadedChange){target.schema, target.name, "add", name, NULL});
}

// A value, a field or a check.
static bool has_member(Target target, const char *name) {
    return SearchSysCacheExists2(ENUMTYPOIDNAME, target.type, CStringGetDatum(name)) ||
           get_attnum(get_typ_typrelid(target.type), name) != InvalidAttrNumber ||
           OidIsValid(get_domain_constraint_oid(target.type, name, true));
}

static bool skip(Target target) {
    ereport(NOTICE, errmsg("another server has already made this change of type \"%s\", skipping",
                           target.name));
    return true;
}

static char *trial_name(void) { return psprintf("martlet_trial_%d", MyProcPid); }

// Runs a statement only locally, asks a query about a type, and rolls the statement back.
static const char *after_trial(const Command *command, void *statement, Target target,
                               const char *query) {
    MemoryContext context = CurrentMemoryContext;
    ResourceOwner owner = CurrentResourceOwner;
    const char *volatile answer = NULL;
    ErrorData *volatile error = NULL;
    BeginInternalSubTransaction(NULL);
    MemoryContextSwitchTo(context);
    is_importing = true;
    PG_TRY();
    {
        run_locally(command, statement);
        answer = query_catalog(query, type_named(target.schema, target.name));
    }
    PG_CATCH();
    {
        MemoryContextSwitchTo(context);
        error = CopyErrorData();
        FlushErrorState();
    }
    PG_END_TRY();
    is_importing = false;
    RollbackAndReleaseCurrentSubTransaction();
    MemoryContextSwitchTo(context);
    CurrentResourceOwner = owner;
    if (error) ReThrowError(error);
    return answer;
}

static bool repeats_creation(const Command *command, Node *statement, List *names) {
    char *name;
    Oid schema = QualifiedNameGetCreationNamespace(names, &name);
    if (!schema_cluster(schema)) return false;
    await_loaded_changes(schema);
    Target target = {schema, type_named(schema, name), name};
    if (!take(target, "create type", NULL, NULL)) return false;
    take(target, "add", NULL, NULL);
    if (!is_shareable(target.type)) return false;
    RangeVar *free_name = makeRangeVar(get_namespace_name(schema), trial_name(), -1);
    Node *trial = copyObject(statement);
    switch (nodeTag(trial)) {
    case T_CreateEnumStmt: ((CreateEnumStmt *)trial)->typeName = names_of(free_name); break;
    case T_CreateDomainStmt: ((CreateDomainStmt *)trial)->domainname = names_of(free_name); break;
    default: ((CompositeTypeStmt *)trial)->typevar = free_name;
    }
    const char *query = psprintf("SELECT martlet.is_same_type($1, '%u')", target.type);
    return *after_trial(command, trial, (Target){schema, .name = trial_name()}, query) == 't' &&
           skip(target);
}

static float4 place_of(Target target, const char *value) {
    HeapTuple tuple = SearchSysCacheCopy2(ENUMTYPOIDNAME, target.type, CStringGetDatum(value));
    if (!tuple) elog(ERROR, "cache lookup failed for enum value %s", value);
    return ((Form_pg_enum)GETSTRUCT(tuple))->enumsortorder;
}

// Only values whose statements are still to come may separate it from its neighbour or the end.
static bool is_in_place(Target target, const AlterEnumStmt *statement) {
    const char *neighbour = statement->newValNeighbor;
    if (!has_member(target, statement->newVal) || (neighbour && !has_member(target, neighbour)))
        return false;
    bool is_after = neighbour && statement->newValIsAfter;
    float4 own = place_of(target, statement->newVal);
    float4 other = neighbour ? place_of(target, neighbour) : FLT_MAX;
    float4 low = is_after ? other : own, high = is_after ? own : other;
    bool fits = low < high;
    CatCList *values = SearchSysCacheList1(ENUMTYPOIDNAME, target.type);
    for (int i = 0; fits && i < values->n_members; i++) {
        Form_pg_enum value = (Form_pg_enum)GETSTRUCT(&values->members[i]->tuple);
        if (low < value->enumsortorder && value->enumsortorder < high)
            fits = was_added(target, NameStr(value->enumlabel));
    }
    ReleaseSysCacheList(values);
    return fits;
}

static bool repeats_member_rename(Target target, const char *old, const char *new) {
    if (!take(target, "rename", old, new)) return false;
    if (has_member(target, old) || !has_member(target, new)) return false;
    // Checks have no ids, so their renames are also noted as a drop and an addition.
    take(target, "drop", old, NULL);
    take(target, "add", new, NULL);
    return skip(target);
}

static bool find_kind(List *names, char kind, Target *target) {
    return find_target(names, target) && get_typtype(target->type) == kind;
}

static bool repeats_enum_change(const AlterEnumStmt *statement) {
    Target target;
    if (!find_kind(statement->typeName, TYPTYPE_ENUM, &target)) return false;
    if (statement->oldVal)
        return repeats_member_rename(target, statement->oldVal, statement->newVal);
    return take(target, "add", statement->newVal, NULL) && is_in_place(target, statement) &&
           skip(target);
}

// PostgreSQL would accept a check without a name, and each server would add one more copy.
static bool repeats_check(const Command *command, AlterDomainStmt *statement, Target target) {
    const Constraint *check = castNode(Constraint, statement->def);
    const char *name = check->conname;
    if (check->contype != CONSTR_CHECK || !was_added(target, name)) return false;
    AlterDomainStmt *trial = copyObject(statement);
    ((Constraint *)trial->def)->conname = trial_name();
    ((Constraint *)trial->def)->skip_validation = true;
    const char *query = psprintf("SELECT martlet.equal_check($1, '%s', %s, %s)", trial_name(),
                                 name ? quote_literal_cstr(name) : "NULL",
                                 check->skip_validation ? "false" : "true");
    const char *found = after_trial(command, trial, target, query);
    return take(target, "add", name ? name : found, NULL) && *found;
}

static bool repeats_member_drop(Target target, const char *name) {
    return take(target, "drop", name, NULL) && !has_member(target, name);
}

// The subtypes are ADD CONSTRAINT and DROP CONSTRAINT. PostgreSQL can repeat all others.
static bool repeats_domain_change(const Command *command, AlterDomainStmt *statement) {
    Target target;
    return strchr("CX", statement->subtype) &&
           find_kind(statement->typeName, TYPTYPE_DOMAIN, &target) &&
           (statement->subtype == 'C' ? repeats_check(command, statement, target)
                                      : repeats_member_drop(target, statement->name)) &&
           skip(target);
}

static bool repeats_field(Target target, ColumnDef *field) {
    if (!take(target, "add", field->colname, NULL) || !has_member(target, field->colname))
        return false;
    Oid relation = get_typ_typrelid(target.type), type, wanted, collation;
    int32 modifier, wanted_modifier;
    get_atttypetypmodcoll(relation, get_attnum(relation, field->colname), &type, &modifier,
                          &collation);
    typenameTypeIdAndMod(NULL, field->typeName, &wanted, &wanted_modifier);
    return type == wanted && modifier == wanted_modifier &&
           collation == GetColumnDefCollation(NULL, field, wanted);
}

static bool repeats_row_change(const AlterTableStmt *statement) {
    Target target;
    if (statement->objtype != OBJECT_TYPE ||
        !find_kind(names_of(statement->relation), TYPTYPE_COMPOSITE, &target))
        return false;
    bool repeats_all = true;
    ListCell *cell;
    foreach (cell, statement->cmds) {
        const AlterTableCmd *step = lfirst(cell);
        if (step->subtype == AT_AddColumn)
            repeats_all &= repeats_field(target, (ColumnDef *)step->def);
        else
            repeats_all &= step->subtype == AT_DropColumn &&
                           repeats_member_drop(target, step->name);
    }
    return repeats_all && skip(target);
}

static bool repeats_rename(const RenameStmt *statement) {
    Target target;
    switch (statement->renameType) {
    case OBJECT_TYPE:
    case OBJECT_DOMAIN:
        return find_target((List *)statement->object, &target) &&
               take(target, "rename type", statement->newname, NULL) && !OidIsValid(target.type) &&
               OidIsValid(type_named(target.schema, statement->newname)) && skip(target);
    case OBJECT_DOMCONSTRAINT:
        return find_kind((List *)statement->object, TYPTYPE_DOMAIN, &target) &&
               repeats_member_rename(target, statement->subname, statement->newname);
    case OBJECT_ATTRIBUTE:
        return find_kind(names_of(statement->relation), TYPTYPE_COMPOSITE, &target) &&
               repeats_member_rename(target, statement->subname, statement->newname);
    default: return false;
    }
}

static bool handle_drop(const Command *command, DropStmt *statement) {
    if (statement->removeType != OBJECT_TYPE && statement->removeType != OBJECT_DOMAIN)
        return false;
    DropStmt *rest = copyObject(statement);
    ListCell *cell;
    foreach (cell, rest->objects) {
        Target target;
        if (find_target(lfirst_node(TypeName, cell)->names, &target) &&
            take(target, "drop type", NULL, NULL) && !OidIsValid(target.type) && skip(target))
            rest->objects = foreach_delete_current(rest->objects, cell);
    }
    if (rest->objects) run_locally(command, rest);
    return true;
}

bool handle_repetition(const Command *command, Node *statement) {
    if (XactReadOnly || creating_extension || IsInParallelMode()) return false;
    switch (nodeTag(statement)) {
    case T_CreateEnumStmt:
        return repeats_creation(command, statement, ((CreateEnumStmt *)statement)->typeName);
    case T_CreateDomainStmt:
        return repeats_creation(command, statement, ((CreateDomainStmt *)statement)->domainname);
    case T_CompositeTypeStmt:
        return repeats_creation(command, statement,
                                names_of(((CompositeTypeStmt *)statement)->typevar));
    case T_AlterEnumStmt: return repeats_enum_change((AlterEnumStmt *)statement);
    case T_AlterDomainStmt: return repeats_domain_change(command, (AlterDomainStmt *)statement);
    case T_AlterTableStmt: return repeats_row_change((AlterTableStmt *)statement);
    case T_RenameStmt: return repeats_rename((RenameStmt *)statement);
    case T_DropStmt: return handle_drop(command, (DropStmt *)statement);
    default: return false;
    }
}
