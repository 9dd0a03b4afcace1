// What the files that write rows share.
#ifndef MARTLET_WRITES_H
#define MARTLET_WRITES_H

#include "references.h"

#pragma GCC visibility push(hidden)

typedef struct Candidates Candidates;

typedef struct {
    Table *table;
    MartletRef ref;
    ModifyTableState *node;
    // The source of the rows of an UPDATE, DELETE or upsert, and the handle of the last locked row.
    Candidates *candidates;
    int64_t claimed;
    AttrNumber handle_column;
    // Whether ON CONFLICT has a path in which it looks for conflicts.
    bool is_upsert;
    // Whether the table has an AFTER INSERT row trigger. An upsert hides it from an updated row.
    bool has_insert_trigger;
    // The row that an INSERT returns.
    TupleTableSlot *returned;
    // The rows after which COPY commits, and how many it has written.
    int64 batch_size, copied;
    // Whether a COPY checks references in place of their trigger, and its first pending check.
    bool checks_references;
    int first_check;
    ExpectedChecks *expected;
} Writer;

// Writes.c
// The bits of the trigger types that a statement fires. An upsert may have two.
int events_of(const ModifyTableState *node);
// The writer of the statement whose rows a plan produces.
Writer *writer_above(PlanState *source);
// The slot owns its values afterwards.
void read_row(Writer *writer, int64 handle, TupleTableSlot *slot);
// The lock that a statement takes for the rows of an entry of its range table, if any.
MartletRowLock lock_of_rows(const EState *estate, Index entry);
MartletRowLock lock_of_clause(const ExecRowMark *mark);
// The writer that locks the rows of one table for a FOR clause.
Writer *writer_of_mark(EState *estate, ExecRowMark *mark);
// The handle that a row of a plan has in this column.
int64 handle_in(TupleTableSlot *slot, AttrNumber column);
// A row that is skipped because it is locked counts as deleted.
MartletFreshness lock_row(Writer *writer, int64_t *handle, MartletRowLock lock,
                          LockWaitPolicy policy);
// A trigger or an expression may have changed the row since it was locked.
bool is_still_writable(Writer *writer, int64_t handle);
// Inserts without a handle, and deletes without a slot.
void write_row(Writer *writer, TupleTableSlot *slot, int64 handle);

// Upserts.c
void begin_upsert(Writer *writer, List *arbiters, bool runs_ahead);
// Returns the given slot after an insertion, another one after an update, and otherwise NULL.
TupleTableSlot *upsert(Writer *writer, TupleTableSlot *slot);

// Candidates.c
// Locks a prefix of the given rows, and returns its length. The last call has no rows.
typedef int LockAhead(void *owner, TupleTableSlot **slots, int count);
// Whether no expression of a statement can tell that its plan runs ahead of its writes.
bool may_run_ahead(PlannerInfo *root);
bool has_locking_clause(const PlannedStmt *whole);
// The plan stays in step with the writes unless `runs_ahead` is set and the triggers allow it.
Candidates *open_candidates(Writer *writer, LockAhead *lock_ahead, bool runs_ahead);
// The same for the source of a FOR clause.
Candidates *open_selected_candidates(PlanState *source, LockAhead *lock_ahead, void *owner);
// The caller is going to take at least `wanted` rows, if the plan has them.
TupleTableSlot *next_candidate(Candidates *rows, int wanted);

// SelectedRows.c
// Call the first function after the start of an executor, and the second before each of its runs.
void prepare_locking_clause(QueryDesc *query);
void note_fetch(const EState *estate, uint64 count);

// PlainTriggers.c
// Whether the triggers that run between the rows of a statement only compute values for their row.
bool has_only_plain_triggers(const ModifyTableState *node);

// Arrivals.c
// Whether a query calls a volatile function other than the usual defaults of keys.
bool has_dependent_call(Node *node, void *context);
// Whether a write could tell that it waits for a table lock only at its first request.
bool may_notice_late_wait(PlannerInfo *root);
bool has_early_trigger(const ModifyTableState *node);
void begin_writing(const Table *table, bool waits_first);
void end_writing(const EState *estate);

#pragma GCC visibility pop
#endif
