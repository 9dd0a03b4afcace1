// The C layer calls the functions of PostgreSQL 15. These macros adapt the calls to 17 and 18.
// Each follows the header that declares its function.
#ifndef MARTLET_VERSIONS_H
#define MARTLET_VERSIONS_H

#include "postgres.h"

#if PG_MAJORVERSION_NUM != 15 && PG_MAJORVERSION_NUM != 17 && PG_MAJORVERSION_NUM != 18
#error "The extension needs PostgreSQL 15, 17 or 18. Set PG_CONFIG to the pg_config of one."
#endif

#if PG_MAJORVERSION_NUM >= 17
#include "catalog/pg_constraint.h"
#include "catalog/pg_namespace.h"
#include "executor/executor.h"
#include "optimizer/pathnode.h"
#include "optimizer/paths.h"
#include "parser/parse_relation.h"
#include "storage/lock.h"
#include "utils/guc.h"
#include "utils/selfuncs.h"

#define LockHeldByMe(tag, mode) LockHeldByMe(tag, mode, false)
#define pg_namespace_ownercheck(schema, role) object_ownercheck(NamespaceRelationId, schema, role)
#define pg_namespace_aclcheck(...) object_aclcheck(NamespaceRelationId, __VA_ARGS__)
#define pg_proc_aclcheck(...) object_aclcheck(ProcedureRelationId, __VA_ARGS__)
#define build_expression_pathkey(root, expression, nullable, ...) \
    build_expression_pathkey(root, expression, __VA_ARGS__)
#define create_foreignscan_path(root, rel, target, rows, startup, total, keys, outer, local, own) \
    create_foreignscan_path(root, rel, target, PATH_ROWS(rows), startup, total, keys, outer, \
                            local, NIL, own)
#define create_foreign_upper_path(root, rel, target, rows, startup, total, keys, local, own) \
    create_foreign_upper_path(root, rel, target, PATH_ROWS(rows), startup, total, keys, local, \
                              NIL, own)
#define estimate_list_length(root, array) estimate_array_length(root, array)
#define file_number_of(relation) ((relation)->rd_locator.relNumber)
#define selected_columns(estate, entry) \
    (getRTEPermissionInfo((estate)->es_rteperminfos, entry)->selectedCols)
#define queried_columns(query, entry) \
    (getRTEPermissionInfo((query)->rteperminfos, entry)->selectedCols)
#define Anum_pg_database_daticulocale Anum_pg_database_datlocale
// GROUP BY without the columns that the planner has found redundant.
#define grouping_of(root) ((root)->processed_groupClause)
#else
#define estimate_list_length(root, array) estimate_array_length(array)
#define file_number_of(relation) ((relation)->rd_node.relNode)
#define selected_columns(estate, entry) ((entry)->selectedCols)
#define queried_columns(query, entry) ((entry)->selectedCols)
#define grouping_of(root) ((root)->parse->groupClause)
#define TransactionTimeoutPending false
#endif

#if PG_MAJORVERSION_NUM >= 18
#define run_before_update_triggers(...) ExecBRUpdateTriggers(__VA_ARGS__, NULL, NULL, false)
#elif PG_MAJORVERSION_NUM == 17
#define run_before_update_triggers(...) ExecBRUpdateTriggers(__VA_ARGS__, NULL, NULL)
#else
#define run_before_update_triggers(...) ExecBRUpdateTriggers(__VA_ARGS__, NULL)
#endif

#if PG_MAJORVERSION_NUM >= 18
#include "commands/explain_format.h"
#include "commands/explain_state.h"

#define lc_collate_is_c(oid) (OidIsValid(oid) && pg_newlocale_from_collation(oid)->collate_is_c)
#define pg_attribute_noreturn() pg_noreturn
#define ExecutorRun(query, direction, count, once) ExecutorRun(query, direction, count)
#define EXECUTE_ONCE(argument)
#define compiled_checks(target) ((target)->ri_CheckConstraintExprs)
// A path also has a number of disabled nodes.
#define PATH_ROWS(rows) rows, 0
#define is_descending(key) ((key)->pk_cmptype == COMPARE_GT)
// A constraint is also enforced, and has no period.
#define create_internal_constraint(name, schema, type, is_deferrable, is_deferred, ...) \
    CreateConstraintEntry(name, schema, type, is_deferrable, is_deferred, true, __VA_ARGS__, \
                          NULL, NULL, NULL, true, 0, true, false, true)
#else
// The last argument of the hook for ExecutorRun.
#define EXECUTE_ONCE(argument) , argument
#define PATH_ROWS(rows) rows
#define compiled_checks(target) ((target)->ri_ConstraintExprs)
#define is_descending(key) ((key)->pk_strategy == BTGreaterStrategyNumber)
#define create_internal_constraint(...) \
    CreateConstraintEntry(__VA_ARGS__, NULL, NULL, NULL, true, 0, true, true)
#endif

#endif
