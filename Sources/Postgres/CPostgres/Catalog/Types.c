// Stores the enums, row types and domains of attached schemas in the cluster, when the statement
// that has changed them ends. See docs/dev/catalogs.md.
#include "imports.h"

#include "commands/extension.h"
#include "parser/parse_type.h"
#include "storage/lmgr.h"
#include "utils/syscache.h"
#include "utils/typcache.h"

typedef struct {
    // InvalidOid for a type that was dropped.
    Oid type;
    const char *schema, *old_record;
} ChangedType;

static Oid schema_of(Oid type) { return GetSysCacheOid1(TYPEOID, Anum_pg_type_typnamespace, type); }

static List *add_types(List *types, Oid type) {
    check_stack_depth();
    if (type < FirstNormalObjectId || list_member_oid(types, type)) return types;
    types = add_types(lappend_oid(types, type), get_element_type(type));
    types = add_types(types, GetSysCacheOid1(TYPEOID, Anum_pg_type_typbasetype, type));
    if (get_typtype(type) != TYPTYPE_COMPOSITE) return types;
    TupleDesc fields = lookup_rowtype_tupdesc_copy(type, -1);
    for (int i = 0; i < fields->natts; i++)
        types = add_types(types, TupleDescAttr(fields, i)->atttypid);
    return types;
}

List *types_in(Oid type) { return add_types(NIL, type); }

// NULL outside attached schemas.
static MartletTypeChange *change_of(Oid type) {
    const MartletCluster *cluster = schema_cluster(schema_of(type));
    if (!cluster) return NULL;
    MartletTypeChange *change = palloc(sizeof(MartletTypeChange));
    *change = (MartletTypeChange){cluster, get_namespace_name(schema_of(type)),
                                  .record = label_of(TypeRelationId, type)};
    return change;
}

static void send_change(MartletTypeChange *change) {
    require(martlet_change_type(change, GetCurrentCommandId(true)));
}

void use_types_in(Oid type) {
    ListCell *cell;
    foreach (cell, types_in(type))
        if (schema_of(lfirst_oid(cell)) == schema_of(type))
            send_change(change_of(lfirst_oid(cell)));
}

MartletTypeChange *drop_of_type(Oid type) {
    MartletTypeChange *change = change_of(type);
    if (change) change->is_drop = true;
    return change && change->record ? change : NULL;
}

bool is_shareable(Oid type) {
    return get_typtype(type) == TYPTYPE_ENUM || get_typtype(type) == TYPTYPE_DOMAIN ||
           get_rel_relkind(get_typ_typrelid(type)) == RELKIND_COMPOSITE_TYPE;
}

static List *add_change(List *changes, ChangedType change) {
    return lappend(changes, memcpy(palloc(sizeof(change)), &change, sizeof(change)));
}

List *share_types(const Effects *noted) {
    if (!noted->types && !noted->dropped_types && !IsA(noted->statement, AlterDomainStmt))
        return NIL;
    CommandCounterIncrement();
    if (creating_extension || IsBinaryUpgrade || !has_version_1_2()) return NIL;
    if (OidIsValid(noted->moved_type)) set_label(TypeRelationId, noted->moved_type, NULL);
    Node *statement = noted->statement;
    List *types = noted->types;
    // PostgreSQL reports a new check before it is visible, and not as a change of its domain.
    if (IsA(statement, AlterDomainStmt)) {
        TypeName *name = makeTypeNameFromNameList(((AlterDomainStmt *)statement)->typeName);
        types = list_make1_oid(typenameTypeId(NULL, name));
    }
    List *changes = NIL, *outdated = NIL;
    ListCell *cell;
    foreach (cell, noted->dropped_types) {
        MartletTypeChange *drop = lfirst(cell);
        send_change(drop);
        if (drop->is_changed)
            changes = add_change(changes, (ChangedType){InvalidOid, drop->schema, drop->record});
    }
    foreach (cell, types) {
        Oid type = lfirst_oid(cell);
        MartletTypeChange *change = is_shareable(type) ? change_of(type) : NULL;
        if (!change) continue;
        const char *old = change->record;
        change->definition = query_catalog("SELECT martlet.type_definition($1)", type);
        change->is_rename = IsA(statement, RenameStmt) || IsA(statement, AlterEnumStmt);
        send_change(change);
        set_label(TypeRelationId, type, change->record);
        if (change->is_changed)
            changes = add_change(changes, (ChangedType){type, change->schema, old});
        else if (!old || strcmp(old, change->record) != 0)
            outdated = list_concat_unique_oid(outdated, users_of_type(type, &(List *){NIL}));
    }
    // Another server has made the same change, and has given these tables new descriptions.
    foreach (cell, outdated)
        if (is_martlet_table(lfirst_oid(cell)))
            refresh(get_rel_namespace(lfirst_oid(cell)), lfirst_oid(cell));
    return changes;
}

// Whether a description or record has the qualified name of a type, and not only a longer one.
static bool names_type(const char *text, const char *schema, const char *name) {
    const char *full = quote_qualified_identifier(schema, name);
    if (strchr(full, '"')) return mentions(text, name);
    for (const char *at = text; (at = strstr(at, full)); at++)
        if (!isalnum((unsigned char)at[strlen(full)]) && at[strlen(full)] != '_') return true;
    return false;
}

// History: (1) B creates a table with a type; (2) A does not know it, and drops the type or checks
// only its own tables. So A has to know all users first.
static void require_known_users(const char *schema_name, List *records) {
    Oid schema = get_namespace_oid(schema_name, false);
    List *known = NIL;
    ListCell *cell;
    foreach (cell, tables_in_schema(schema))
        known = lappend(known, makeString(pstrdup(stored_description(lfirst_oid(cell)))));
    foreach (cell, shared_types_in(schema))
        known = lappend(known, makeString(pstrdup(label_of(TypeRelationId, lfirst_oid(cell)))));
    MartletTexts stored;
    require(martlet_list_definitions(schema_cluster(schema), schema_name, &stored));
    foreach (cell, records) {
        if (!lfirst(cell)) continue;
        MartletType type;
        require(martlet_read_type(lfirst(cell), &type));
        for (int i = 0; i < stored.count; i++)
            if (names_type(stored.texts[i], schema_name, type.name) &&
                !has_name(known, stored.texts[i]))
                ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
                        errmsg("type \"%s\" has a user that this server has not loaded", type.name),
                        errhint("Run CALL martlet.refresh(), then repeat the statement."));
    }
}

void announce_types(List *changes) {
    List *tables = NIL;
    ListCell *cell, *user;
    foreach (cell, changes) {
        const ChangedType *change = lfirst(cell);
        List *types = NIL, *records = list_make1((char *)change->old_record);
        if (OidIsValid(change->type)) {
            use_types_in(change->type);
            tables = list_concat_unique_oid(tables, users_of_type(change->type, &types));
        }
        foreach (user, types)
            records = lappend(records, (char *)label_of(TypeRelationId, lfirst_oid(user)));
        if (change->old_record) require_known_users(change->schema, records);
    }
    foreach (cell, tables) {
        LockRelationOid(lfirst_oid(cell), AccessExclusiveLock);
        if (is_martlet_table(lfirst_oid(cell)))
            change_table(lfirst_oid(cell), (MartletChange){.kind = CHANGE_TYPES});
    }
}
