// The order in which a path returns its rows.
#include "plans.h"

#include "optimizer/paths.h"
#include "utils/pg_locale.h"
#include "utils/typcache.h"

bool is_ordered(const Column *column) {
    return column->encoding == AS_INTEGER || column->encoding == AS_DATE ||
           column->encoding == AS_TIMESTAMP || column->type == UUIDOID;
}

Var *variable_of(RelOptInfo *rel, const Column *column) {
    Oid table = ((Table *)rel->fdw_private)->oid, type, collation;
    int32 modifier;
    get_atttypetypmodcoll(table, column->number, &type, &modifier, &collation);
    return makeVar(rel->relid, column->number, type, modifier, collation, 0);
}

// Keys do not sort like their text; see TextOrderScan. That scan has no bounds, so it would look up
// all rows before the first one that a comparison selects.
static bool can_sort_text(PlannerInfo *root, RelOptInfo *rel, const Column *column) {
    if (column->encoding != AS_TEXT || !lc_collate_is_c(column->collation)) return false;
    Condition found;
    ListCell *cell;
    foreach (cell, rel->baserestrictinfo)
        if (is_comparison(root, rel, lfirst(cell), column, &found) &&
            found.strategy != TEST_NOT_EQUAL)
            return false;
    return true;
}

List *order_of(PlannerInfo *root, RelOptInfo *rel, Access *access) {
    Table *table = rel->fdw_private;
    const MartletPath *path = &table->description.paths[access->path];
    List *keys = NIL;
    int before_text = INT_MAX;
    for (int i = 0; i < path->column_count; i++) {
        const Column *column = &table->columns[path->columns[i]];
        if (i < list_length(access->values) && i != access->list_position) continue;
        if (column->expression) break;
        if (i == list_length(access->values) && can_sort_text(root, rel, column))
            before_text = list_length(keys);
        else if (!is_ordered(column))
            break;
        Var *var = variable_of(rel, column);
        TypeCacheEntry *cache = lookup_type_cache(column->type,
            TYPECACHE_LT_OPR | TYPECACHE_GT_OPR);
        Oid operator = access->is_reverse ? cache->gt_opr : cache->lt_opr;
        List *key = build_expression_pathkey(root, (Expr *)var, NULL, operator, rel->relids, false);
        if (key == NIL) break;
        if (!EC_MUST_BE_REDUNDANT(((PathKey *)linitial(key))->pk_eclass))
            keys = list_concat_unique_ptr(keys, key);
    }
    keys = truncate_useless_pathkeys(root, rel, keys);
    access->sorts_text = list_length(keys) > before_text;
    return keys;
}
