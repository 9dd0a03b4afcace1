// Changes of local objects on which tables in Martlet depend: types, functions, collations and the
// like. PostgreSQL assumes that a foreign table stores nothing, and lets all of them pass. Here
// each is refused, or carried out on the descriptions and rows when its statement ends.
#include "imports.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "catalog/dependency.h"
#include "catalog/objectaccess.h"
#include "catalog/pg_attrdef.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_depend.h"
#include "parser/parse_type.h"
#include "storage/ipc.h"
#include "storage/lmgr.h"
#include "utils/fmgroids.h"
#include "utils/syscache.h"

Effects *effects;
static object_access_hook_type next_access;

// The relation of a column, a default or a check.
static Oid relation_of(ObjectAddress object) {
    if (object.classId == RelationRelationId && object.objectSubId > 0) return object.objectId;
    if (object.classId == AttrDefaultRelationId)
        return GetAttrDefaultColumnAddress(object.objectId).objectId;
    if (object.classId != ConstraintRelationId) return InvalidOid;
    return GetSysCacheOid1(CONSTROID, Anum_pg_constraint_conrelid, object.objectId);
}

static ObjectAddress type_address(Oid type) { return (ObjectAddress){TypeRelationId, type, 0}; }

// The type itself, or that of a field or of a domain's check.
static Oid type_of(ObjectAddress object) {
    if (object.classId == TypeRelationId) return object.objectId;
    if (object.classId == RelationRelationId) return get_rel_type_id(object.objectId);
    if (object.classId != ConstraintRelationId) return InvalidOid;
    return GetSysCacheOid1(CONSTROID, Anum_pg_constraint_contypid, object.objectId);
}

// Adds the tables that use an object, also through arrays, domains, ranges and row types.
static List *add_users(List *tables, ObjectAddress object, ObjectAddresses *seen, List **types) {
    check_stack_depth();
    if (object_address_present(&object, seen)) return tables;
    add_exact_object_address(&object, seen);
    if (OidIsValid(type_of(object))) *types = list_append_unique_oid(*types, type_of(object));
    ScanKeyData keys[2];
    ScanKeyInit(&keys[0], Anum_pg_depend_refclassid, BTEqualStrategyNumber, F_OIDEQ,
                object.classId);
    ScanKeyInit(&keys[1], Anum_pg_depend_refobjid, BTEqualStrategyNumber, F_OIDEQ, object.objectId);
    Relation catalog = table_open(DependRelationId, AccessShareLock);
    SysScanDesc scan = systable_beginscan(catalog, DependReferenceIndexId, true, NULL, 2, keys);
    for (HeapTuple tuple; HeapTupleIsValid(tuple = systable_getnext(scan));) {
        Form_pg_depend link = (Form_pg_depend)GETSTRUCT(tuple);
        ObjectAddress user = {link->classid, link->objid, link->objsubid};
        if (user.objectSubId > 0 && !is_martlet_table(user.objectId))
            user = type_address(get_rel_type_id(user.objectId));
        Oid relation = relation_of(user);
        tables = is_martlet_table(relation) ? list_append_unique_oid(tables, relation)
                                            : add_users(tables, user, seen, types);
    }
    systable_endscan(scan);
    table_close(catalog, AccessShareLock);
    return tables;
}

static List *users_of(ObjectAddress object) {
    return add_users(NIL, object, new_object_addresses(), &(List *){NIL});
}

List *users_of_type(Oid type, List **types) {
    return add_users(NIL, type_address(type), new_object_addresses(), types);
}

static void note_changed_type(Oid type) {
    List *tables = users_of(type_address(type));
    effects->retyped = list_concat_unique_oid(effects->retyped, tables);
    effects->tables = list_concat_unique_oid(effects->tables, tables);
}

static void validate_table(void *relation) { validate_rows(*(Oid *)relation); }

static bool has_unreadable_rows(Oid relation) {
    ErrorData *error = try_step(validate_table, &relation);
    if (error && ERRCODE_TO_CATEGORY(error->sqlerrcode) != ERRCODE_DATA_EXCEPTION)
        ReThrowError(error);
    return error != NULL;
}

// Rows contain the labels of an enum, and the fields of a row type by their positions.
static void require_unaffected_rows(Oid relation, Node *statement) {
    if (!is_martlet_table(relation)) return;
    if (IsA(statement, AlterEnumStmt) ? has_unreadable_rows(relation) : has_rows(relation))
        refuse(psprintf("this change of a type whose values table \"%s\" stores",
                        get_rel_name(relation)),
               "Create a new type, and convert the column with ALTER TABLE ... TYPE ... USING.");
}

static bool changes_a_type(Node *statement) {
    ListCell *cell;
    foreach (cell, IsA(statement, AlterTableStmt) ? ((AlterTableStmt *)statement)->cmds : NIL)
        if (lfirst_node(AlterTableCmd, cell)->subtype == AT_AlterColumnType) return true;
    return false;
}

static void note_drop(ObjectAddress object) {
    if (object.classId == TriggerRelationId) note_dropped_trigger(object.objectId);
    Oid relation = relation_of(object);
    if (is_martlet_table(relation))
        effects->tables = list_append_unique_oid(effects->tables, relation);
    effects->drops_column |= is_martlet_table(relation) && object.objectSubId > 0;
    if (object.classId != RelationRelationId || object.objectSubId != 0) return;
    MartletSequence *sequence = open_sequence(object.objectId, 0);
    if (sequence) {
        effects->dropped_sequences = lappend(effects->dropped_sequences, sequence);
        relation = table_of_sequence(object.objectId);
        if (OidIsValid(relation)) effects->tables = lappend_oid(effects->tables, relation);
    }
    if (IsA(effects->statement, DropOwnedStmt) && (sequence || is_martlet_table(object.objectId)))
        refuse(psprintf("DROP OWNED for the owner of \"%s\"", get_rel_name(object.objectId)),
               "Use REASSIGN OWNED, or drop it by its name.");
}

// The hook runs before the new name becomes visible, so the old texts can still be parsed.
static void note_new_name(ObjectAddress object) {
    ListCell *cell;
    List *tables = add_users(NIL, object, new_object_addresses(), &effects->types);
    foreach (cell, list_difference_oid(tables, effects->tables)) {
        effects->tables = lappend_oid(effects->tables, lfirst_oid(cell));
        // handle_rename does this for the table's own columns.
        if (lfirst_oid(cell) != object.objectId)
            effects->indexes = list_concat(effects->indexes, parse_indexes(lfirst_oid(cell)));
    }
}

static void note_type(ObjectAccessType access, ObjectAddress object) {
    Node *statement = effects->statement;
    Oid type = type_of(object);
    // Each server has its own owners.
    if (!OidIsValid(type) || IsA(statement, ReassignOwnedStmt)) return;
    effects->types = list_append_unique_oid(effects->types, type);
    if (object.classId != TypeRelationId) return;
    bool is_moved = IsA(statement, AlterObjectSchemaStmt);
    MartletTypeChange *drop = access == OAT_DROP || is_moved ? drop_of_type(type) : NULL;
    if (!drop) return;
    effects->dropped_types = lappend(effects->dropped_types, drop);
    effects->drops_loaded_type |= label_of(TYPE_IS_LOADED, type) != NULL;
    if (is_moved) effects->moved_type = type;
}

static void note_access(ObjectAccessType access, Oid class, Oid oid, int column, void *argument) {
    if (next_access) next_access(access, class, oid, column, argument);
    // An exit drops temporary tables while `effects` still points at the aborted statement.
    if (proc_exit_inprogress || !effects || is_importing || access > OAT_POST_ALTER) return;
    Node *statement = effects->statement;
    ObjectAddress object = {class, oid, column};
    MemoryContext outer = MemoryContextSwitchTo(effects->memory);
    if (class == RelationRelationId && column > 0 &&
        (access != OAT_POST_ALTER || changes_a_type(statement)))
        note_changed_type(get_rel_type_id(oid));
    note_type(access, object);
    if (access == OAT_DROP) note_drop(object);
    // An internal deletion only replaces the copy of a key.
    if (access == OAT_DROP && class == ConstraintRelationId &&
        !(((ObjectAccessDrop *)argument)->dropflags & PERFORM_DELETION_INTERNAL)) {
        Link *link = link_of_copy(oid);
        if (link) effects->dropped_keys = lappend(effects->dropped_keys, link);
    }
    if (access == OAT_POST_ALTER && IsA(statement, AlterEnumStmt) &&
        ((AlterEnumStmt *)statement)->oldVal) {
        note_new_name(object);
        note_changed_type(oid);
    }
    if (access == OAT_POST_ALTER &&
        (IsA(statement, RenameStmt) || IsA(statement, AlterObjectSchemaStmt)))
        note_new_name(object);
    MemoryContextSwitchTo(outer);
}

// The subtypes are ADD CONSTRAINT, SET NOT NULL and VALIDATE CONSTRAINT.
static void validate_domain(AlterDomainStmt *statement) {
    if (!strchr("COV", statement->subtype)) return;
    if (statement->subtype == 'C' && castNode(Constraint, statement->def)->skip_validation) return;
    CommandCounterIncrement();
    Oid type = typenameTypeId(NULL, makeTypeNameFromNameList(statement->typeName));
    ListCell *cell;
    foreach (cell, users_of(type_address(type))) {
        LockRelationOid(lfirst_oid(cell), ShareLock);
        validate_rows(lfirst_oid(cell));
    }
}

void apply_effects(const Effects *noted, Oid handled) {
    if (is_importing) return;
    List *types = share_types(noted);
    if (IsA(noted->statement, AlterDomainStmt))
        validate_domain((AlterDomainStmt *)noted->statement);
    ListCell *cell;
    if (noted->dropped_keys || noted->restarted) CommandCounterIncrement();
    foreach (cell, noted->restarted) restart_sequences(lfirst_oid(cell));
    foreach (cell, noted->dropped_keys) {
        const Link *link = lfirst(cell);
        Oid survivor = is_martlet_table(link->child->oid) ? link->child->oid : link->parent->oid;
        if (is_martlet_table(survivor)) drop_foreign_key(survivor, link->key);
    }
    foreach (cell, noted->dropped_sequences) {
        MartletSequence *sequence = lfirst(cell);
        // DROP SERVER and DROP EXTENSION only detach a schema.
        if (is_martlet_server(sequence->schema)) use_sequence(sequence, SEQUENCE_DROP);
    }
    foreach (cell, noted->tables) {
        CommandCounterIncrement();
        if (lfirst_oid(cell) != handled) share_catalog(lfirst_oid(cell));
    }
    reword_indexes(noted->indexes);
    foreach (cell, noted->retyped) require_unaffected_rows(lfirst_oid(cell), noted->statement);
    announce_types(types);
}

void install_dependency_hook(void) {
    next_access = object_access_hook;
    object_access_hook = note_access;
}
