// The order in which a path returns its rows. Each element can have either direction, and its NULLs
// at either end; see OrderedScan.
#include "plans.h"

#include "optimizer/paths.h"
#include "utils/pg_locale.h"
#include "utils/typcache.h"

bool is_ordered(const Column *column) {
    return column->encoding == AS_INTEGER || column->encoding == AS_DATE ||
           column->encoding == AS_TIMESTAMP || column->encoding == AS_BOOLEAN ||
           column->type == UUIDOID || column->type == MACADDROID || column->is_sorted_number;
}

bool sorts_as_text(const Column *column, Oid collation) {
    if (column->encoding == AS_BYTES || column->type == TIMEOID) return true;
    return (column->encoding == AS_TEXT || column->encoding == AS_PADDED) &&
           lc_collate_is_c(collation);
}

uint32 unordered_elements(const Table *table, int number) {
    const MartletPath *path = &table->description.paths[number];
    uint32 elements = 0;
    for (int i = 0; i < path->column_count; i++)
        if (!is_ordered(&table->columns[path->columns[i]])) elements |= 1u << i;
    return elements;
}

Var *variable_of(RelOptInfo *rel, const Column *column) {
    Oid table = ((Table *)rel->fdw_private)->oid, type, collation;
    int32 modifier;
    get_atttypetypmodcoll(table, column->number, &type, &modifier, &collation);
    return makeVar(rel->relid, column->number, type, modifier, collation, 0);
}

static Expr *expression_of(RelOptInfo *rel, const Column *column) {
    return column->expression ? (Expr *)column->expression : (Expr *)variable_of(rel, column);
}

static bool has_one_value(const Access *access, int element) {
    return element < access->equal_count && !((KeyTest *)list_nth(access->tests, element))->is_list;
}

List *ascending_order(PlannerInfo *root, RelOptInfo *rel, const Access *access) {
    Table *table = rel->fdw_private;
    const MartletPath *path = &table->description.paths[access->path];
    List *keys = NIL;
    for (int i = 0; has_useful_pathkeys(root, rel) && i < path->column_count; i++) {
        if (has_one_value(access, i)) continue;
        const Column *column = &table->columns[path->columns[i]];
        Oid less = lookup_type_cache(column->type, TYPECACHE_LT_OPR)->lt_opr;
        List *key = build_expression_pathkey(root, expression_of(rel, column), NULL, less,
                                             rel->relids, false);
        if (key == NIL) break;
        if (!EC_MUST_BE_REDUNDANT(((PathKey *)linitial(key))->pk_eclass))
            keys = list_concat_unique_ptr(keys, key);
    }
    return truncate_useless_pathkeys(root, rel, keys);
}

static bool sorts_by(RelOptInfo *rel, const PathKey *key, const Column *column) {
    return (is_ordered(column) || sorts_as_text(column, key->pk_eclass->ec_collation)) &&
           key->pk_opfamily ==
               lookup_type_cache(column->type, TYPECACHE_BTREE_OPFAMILY)->btree_opf &&
           find_ec_member_matching_expr(key->pk_eclass, expression_of(rel, column), rel->relids);
}

List *order_by(RelOptInfo *rel, Access *access, List *wanted) {
    Table *table = rel->fdw_private;
    const MartletPath *path = &table->description.paths[access->path];
    MartletOrder order = {0};
    List *keys = NIL;
    for (int i = 0; i < path->column_count && list_length(keys) < list_length(wanted); i++) {
        const Column *column = &table->columns[path->columns[i]];
        PathKey *key = list_nth(wanted, list_length(keys));
        bool matches = sorts_by(rel, key, column), is_fixed = has_one_value(access, i);
        if (!matches && !is_fixed) break;
        if (matches) keys = lappend(keys, key);
        if (is_fixed) continue;
        if (order.count == 0) access->is_reverse = is_descending(key);
        // The fixed elements before this one take its direction.
        uint32 elements = (UINT32_MAX >> (31 - i)) & (UINT32_MAX << order.count);
        if (is_descending(key)) order.descending |= elements, order.nulls_first |= elements;
        if (key->pk_nulls_first != is_descending(key) && !column->is_not_null)
            order.nulls_first ^= 1u << i;
        if (!is_ordered(column)) order.text |= 1u << i;
        order.count = i + 1;
    }
    uint32 of_keys = access->is_reverse ? UINT32_MAX >> (32 - order.count) : 0;
    if (order.text || order.descending != of_keys || order.nulls_first != of_keys)
        access->order = order;
    return keys;
}
