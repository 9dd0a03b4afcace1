// Finds foreign keys and their tables, and keeps the two descriptions of each key equal.
#include "references.h"

#include "access/stratnum.h"
#include "commands/tablecmds.h"
#include "storage/lmgr.h"
#include "utils/typcache.h"

List *foreign_keys_of(const MartletDescription *table) {
    if (table->foreign_key_count == 0) return NIL;
    MartletForeignKey *keys;
    require(martlet_list_foreign_keys(table->id, &keys));
    List *list = NIL;
    for (int i = 0; i < table->foreign_key_count; i++) list = lappend(list, &keys[i]);
    return list;
}

bool is_child(const Table *table, const MartletForeignKey *key) {
    return strcmp(key->child, table->description.name) == 0;
}

bool is_parent(const Table *table, const MartletForeignKey *key) {
    return strcmp(key->parent, table->description.name) == 0;
}

MartletForeignKey *foreign_key_named(const Table *table, const char *name) {
    ListCell *cell;
    foreach (cell, foreign_keys_of(&table->description)) {
        MartletForeignKey *key = lfirst(cell);
        if (is_child(table, key) && strcmp(key->name, name) == 0) return key;
    }
    return NULL;
}

MartletForeignKey *foreign_key_with_id(const Table *table, const char *id) {
    ListCell *cell;
    foreach (cell, foreign_keys_of(&table->description))
        if (strcmp(((MartletForeignKey *)lfirst(cell))->id, id) == 0) return lfirst(cell);
    return NULL;
}

bool is_validated(Oid child, const MartletForeignKey *key) {
    const MartletForeignKey *own = foreign_key_with_id(read_table(child), key->id);
    return own && own->is_valid;
}

bool has_unenforced_key(const Table *table, const char *name) {
    MartletTexts names = table->description.unenforced_keys;
    for (int i = 0; i < names.count; i++)
        if (strcmp(names.texts[i], name) == 0) return true;
    return false;
}

// A lock on either table keeps the name of the other, because a new name changes both.
Oid other_table(const Table *table, const MartletForeignKey *key) {
    Oid other = get_relname_relid(is_child(table, key) ? key->parent : key->child,
                                  get_rel_namespace(table->oid));
    return is_martlet_table(other) ? other : InvalidOid;
}

Table *open_table_by_oid(Oid oid) {
    Relation relation = table_open(oid, RowShareLock);
    Table *table = open_table(relation);
    table_close(relation, NoLock);
    return table;
}

static pg_attribute_noreturn() void report_missing(const Table *table, const char *name) {
    ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
            errmsg("a foreign key of table \"%s\" names \"%s\", which does not exist",
                   table->description.name, name),
            errhint("Run CALL martlet.refresh()."));
    pg_unreachable();
}

Link *open_link(const Table *table, const MartletForeignKey *key) {
    Oid oid = other_table(table, key);
    bool starts_here = is_child(table, key);
    if (!OidIsValid(oid)) report_missing(table, starts_here ? key->parent : key->child);
    const Table *other = oid == table->oid ? table : open_table_by_oid(oid);
    const Table *child = starts_here ? table : other, *parent = starts_here ? other : table;
    Link *link = palloc(sizeof(Link));
    *link = (Link){key, child, parent, {key, child->description.id, parent->description.id}};
    return link;
}

const Column *column_named(const Table *table, const char *name) {
    for (int i = 0; i < table->description.column_count; i++)
        if (strcmp(table->description.columns[i].name, name) == 0) return &table->columns[i];
    report_missing(table, name);
}

Oid equality_of(Oid left_type, Oid right_type) {
    TypeCacheEntry *left = lookup_type_cache(getBaseType(left_type), TYPECACHE_BTREE_OPFAMILY);
    TypeCacheEntry *right = lookup_type_cache(getBaseType(right_type), TYPECACHE_BTREE_OPFAMILY);
    if (IsPolymorphicType(left->btree_opintype) && left != right) return InvalidOid;
    return get_opfamily_member(left->btree_opf, left->btree_opintype, right->btree_opintype,
                               BTEqualStrategyNumber);
}

static bool has_equal_key(const MartletDescription *table, const MartletForeignKey *key) {
    bool is_found = false;
    if (table) require(martlet_has_foreign_key(table->id, key, &is_found));
    return is_found;
}

// The keys of one description that another one, which may be NULL, lacks or has in another form.
static List *keys_only_in(const MartletDescription *table, const MartletDescription *other) {
    List *keys = table ? foreign_keys_of(table) : NIL;
    ListCell *cell;
    foreach (cell, keys)
        if (has_equal_key(other, lfirst(cell))) keys = foreach_delete_current(keys, cell);
    return keys;
}

static void tell_other_table(const Table *table, const MartletForeignKey *key,
                             MartletChangeKind kind) {
    Oid other = other_table(table, key);
    if (!OidIsValid(other) || other == table->oid) return;
    LockRelationOid(other, AccessExclusiveLock);
    // A running statement would miss a new key, or look for a trigger that is gone.
    Relation relation = table_open(other, NoLock);
    CheckTableNotInUse(relation, "change");
    table_close(relation, NoLock);
    change_description(read_table(other), (MartletChange){.kind = kind, .key = key});
}

void share_foreign_keys(const Table *old) {
    Table *new = read_table(old->oid);
    List *gone = keys_only_in(&old->description, &new->description);
    List *changed = keys_only_in(&new->description, &old->description);
    ListCell *cell;
    foreach (cell, gone)
        if (!foreign_key_with_id(new, ((MartletForeignKey *)lfirst(cell))->id))
            tell_other_table(old, lfirst(cell), CHANGE_DROP_FOREIGN_KEY);
    foreach (cell, changed) tell_other_table(new, lfirst(cell), CHANGE_PUT_FOREIGN_KEY);
    if (gone || changed) copy_foreign_keys(old->oid);
}

bool has_name(List *names, const char *name) {
    return name && list_member(names, makeString(pstrdup(name)));
}

static List *add_name(List *names, const char *name) {
    return list_append_unique(names, makeString(pstrdup(name)));
}

List *names_to_reload(Oid schema, List *names, const MartletDescription *stored, int count) {
    ListCell *cell;
    for (int next = 0; next < list_length(names); next++) {
        const char *name = strVal(list_nth(names, next));
        Oid relation = get_relname_relid(name, schema);
        const MartletDescription *new = NULL;
        const MartletDescription *old =
            is_martlet_table(relation) ? &read_table(relation)->description : NULL;
        for (int i = 0; i < count; i++)
            if (strcmp(stored[i].name, name) == 0) new = &stored[i];
        foreach (cell, list_concat(keys_only_in(old, new), keys_only_in(new, old))) {
            const MartletForeignKey *key = lfirst(cell);
            names = add_name(add_name(names, key->child), key->parent);
        }
    }
    return names;
}
