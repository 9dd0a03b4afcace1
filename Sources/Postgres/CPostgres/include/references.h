// What the files for foreign keys share; see docs/dev/foreign-keys.md.
#ifndef MARTLET_REFERENCES_H
#define MARTLET_REFERENCES_H

#include "extension.h"

#include "catalog/pg_trigger.h"

#pragma GCC visibility push(hidden)

// A foreign key with its tables.
typedef struct {
    const MartletForeignKey *key;
    const Table *child, *parent;
    MartletLink ids;
} Link;

// Checks whose parents are locked and found together: as many as a step of a transaction takes.
#define CHECKS_AT_ONCE 1000

// The values that a row of a table has in the columns of the foreign key with an id.
typedef struct {
    Oid relation;
    const char *key;
    const MartletCell *values;
} Reference;

// Links.c
// The keys from and to a table.
List *foreign_keys_of(const MartletDescription *table);
bool is_child(const Table *table, const MartletForeignKey *key);
bool is_parent(const Table *table, const MartletForeignKey *key);
// A key from the table, or NULL.
MartletForeignKey *foreign_key_named(const Table *table, const char *name);
MartletForeignKey *foreign_key_with_id(const Table *table, const char *id);
// The same as `is_valid`, but also for a key from the description of its parent.
bool is_validated(Oid child, const MartletForeignKey *key);
bool has_unenforced_key(const Table *table, const char *name);
// The table itself for a key that refers to it, and InvalidOid for a table that is missing.
Oid other_table(const Table *table, const MartletForeignKey *key);
Table *open_table_by_oid(Oid relation);
Link *open_link(const Table *table, const MartletForeignKey *key);
const Column *column_named(const Table *table, const char *name);
// The operator that compares two columns, or InvalidOid if they cannot form a foreign key.
Oid equality_of(Oid left_type, Oid right_type);
// Carries the keys that have changed since `old` into their other tables and into pg_constraint.
void share_foreign_keys(const Table *old);
// Adds the names of the tables that a reload needs because their common keys changed.
List *names_to_reload(Oid schema, List *names, const MartletDescription *stored, int count);
bool has_name(List *names, const char *name);

// Definitions.c
// Like change_table, but changes no other table.
void change_description(const Table *table, MartletChange change);

// Actions.c
// Whether an action leaves the description as it is.
bool is_local_setting(const AlterTableCmd *action);
// Warns and returns true if the action sets something that Martlet ignores.
bool warn_of_ignored_setting(const AlterTableCmd *action);
// A local table must not become the parent or the child of one in Martlet.
void refuse_inheritance(AlterTableStmt *statement);
bool excludes_writers(AlterTableCmd *action);
LOCKMODE lock_for(List *actions);

// Likes.c. The first function returns the clauses that the second one completes in the new table.
List *expand_likes(CreateStmt *statement, bool is_in_martlet);
void complete_likes(const Command *command, List *likes, Oid relation);

// ForeignKeys.c. A Boolean result is false if the table has no such foreign key.
void add_foreign_key(Oid relation, Constraint *constraint);
void alter_foreign_key(Oid relation, Node *definition);
bool validate_foreign_key(Oid relation, const char *name);
bool rename_foreign_key(Oid relation, const char *name, const char *new_name);
// The relation may be either table of the key.
void drop_foreign_key(Oid relation, const MartletForeignKey *key);
void drop_dependent_keys(Oid relation, const MartletPath *index, DropBehavior behavior);
// The lists contain numbers of columns.
void follow_new_types(Oid relation, List *retyped, List *rewritten);

// ForeignKeyCopies.c
void copy_foreign_keys(Oid relation);
// Precedes the import of a new description, which may reuse the names.
void drop_obsolete_copies(Oid relation, const MartletDescription *new);
// Drops the copies on which an action of ALTER TABLE would fail, or without an action all.
void drop_obstructing_foreign_keys(Oid relation, const AlterTableCmd *action);
// NULL for every other constraint. The tables have no columns.
Link *link_of_copy(Oid constraint);
void update_reference_triggers(Oid relation);

// References.c
void check_reference(const Link *link, const MartletCell *values, MartletReferenceCheck check);
pg_attribute_noreturn() void report_orphan(const Link *link, const MartletCell *values);
bool has_user_trigger(Relation relation, int timing, int events);
// The values that a written row has to find in the parent, or NULL. An insertion has no old row.
const MartletCell *new_reference(const Table *table, const MartletForeignKey *key,
                                 TupleTableSlot *old, TupleTableSlot *new);
// Locks and finds the parents of references, with few requests for each foreign key. Only before a
// commit does this include the deferred keys.
void hold_parents(List *references, bool commits);
// The trigger for new children, or NULL.
Trigger *child_trigger(TriggerDesc *triggers);
// Turns off the trigger for new children in a statement. Returns whether it would have fired.
bool replace_child_trigger(TriggerDesc *triggers);
// Makes the checks of a new row pending.
void postpone_references(const Table *table, TupleTableSlot *row);

// ExpectedChecks.c. NULL stands for a statement that locks no parents ahead.
typedef struct ExpectedChecks ExpectedChecks;
ExpectedChecks *expect_checks(ResultRelInfo *target, const Table *table, int events);
void expect_row(ExpectedChecks *expected, TupleTableSlot *old, TupleTableSlot *new);
// Precedes the checks of each row.
void prepare_next_row(ExpectedChecks *expected);

// PendingChecks.c
bool is_deferred(const MartletForeignKey *key);
void postpone_check(Oid relation, const MartletForeignKey *key, const MartletCell *values,
                    MartletReferenceCheck kind);
int count_pending_checks(void);
// Runs the checks from a position on. Only before a commit does this include the deferred ones.
void run_pending_checks(int first, bool commits);
void require_no_pending_checks(Oid relation, const char *statement);
void roll_back_pending_checks(SubTransactionId subtransaction);
void forget_pending_checks(void);
bool handle_set_constraints(const Command *command, ConstraintsSetStmt *statement);

#pragma GCC visibility pop
#endif
