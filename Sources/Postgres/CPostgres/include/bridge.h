// The interface between the C layer, which talks to PostgreSQL, and Swift, which talks to Martlet.
//
// An ereport must never cross a Swift frame. So Swift calls only the martlet_host functions, which
// raise none, and reports its own errors by returning false. Objects are numbers, so a late use is
// an error and no crash. Results are allocated in PostgreSQL's current memory context.
#ifndef MARTLET_BRIDGE_H
#define MARTLET_BRIDGE_H

#include "records.h"

#ifdef __swift__
#pragma clang assume_nonnull begin
#endif

// What Swift asks of PostgreSQL.
void *NULLABLE martlet_host_allocate(size_t size);
bool martlet_host_allows_file(size_t size);
bool martlet_host_is_interrupted(void);
int martlet_host_timeout_milliseconds(void);
int martlet_host_lock_timeout_milliseconds(void);
int martlet_host_isolation(void); // 0: read committed, 1: repeatable read, 2: serializable
uint32_t martlet_host_subtransaction(void);
// Waits for a time or until the socket is readable; -1 leaves either out. After an error it returns
// false, and the caller fails with 57014.
bool martlet_host_lock(uint64_t hash, int strength, int milliseconds, int socket, bool *is_taken);
void martlet_host_unlock(uint64_t hash, int strength);
bool martlet_host_is_excluded(uint64_t hash, int strength);
int martlet_host_lock_capacity(void);
void martlet_host_announce_lease(void);
// The result is valid until the next call. It reports an error like martlet_host_lock.
bool martlet_host_evaluate(const MartletFormula *formula, const MartletCell *cells, int count,
                           MartletCell *result);
// Shows a wait in the cluster in pg_stat_activity.
void martlet_host_report_wait(bool is_waiting);
void martlet_host_report_table_wait(void);

// The session and its transaction.
void martlet_last_error(MartletError *error);
bool martlet_check_urls(const MartletCluster *cluster);
// Whether a Swift frame is on the stack.
bool martlet_is_running(void);
bool martlet_has_writes(void);
bool martlet_commit(void);
bool martlet_empty_marked_tables(void);
// Returns false if the ids of all tables have become invalid.
bool martlet_end_transaction(void);
bool martlet_fill_defaults(void);
bool martlet_end_migration(void);
void martlet_roll_back_subtransaction(uint32_t subtransaction);
bool martlet_roll_back_locks(uint32_t subtransaction);
void martlet_release_locks(void);
// See TableLocks. The subtransaction 0 releases all.
bool martlet_lock_table(int64_t table, bool is_strict, bool waits);
// See WrittenTables.
bool martlet_begin_writing(int64_t table);
bool martlet_confirm_writing(bool trusts_advance);
bool martlet_has_strict_table_lock(void);
bool martlet_has_strict_row_lock(void);
bool martlet_release_table_locks(uint32_t subtransaction);
bool martlet_take_snapshot(const MartletCluster *cluster);
bool martlet_fix_statement(int64_t statement, int64_t table);
void martlet_end_statement(int64_t statement);

// Tables. A change returns the new description.
bool martlet_describe(const MartletCluster *cluster, const char *schema, const char *text,
                      MartletDescription *description);
// In all lists, `unreadable` has a name and a problem for each object that cannot be parsed.
bool martlet_list_tables(const MartletCluster *cluster, const char *schema,
                         MartletTexts *descriptions, MartletTexts *unreadable);
bool martlet_create_table(const MartletCluster *cluster, const char *schema, const char *name,
                          const char *catalog, uint32_t command,
                          const char *NULLABLE *NONNULL text);
bool martlet_change_table(int64_t table, const MartletChange *change, uint32_t command,
                          const char *NULLABLE *NONNULL text);
// Fails with 40001 if the cluster has another description.
bool martlet_require_current(int64_t table);
bool martlet_estimate_rows(int64_t table, int64_t *rows);
bool martlet_measure(int64_t table, int path, const MartletSelection *selection, int limit,
                     bool weighs_rest, MartletMeasure *result);
// Returns a key and a problem for each difference.
bool martlet_check_table(int64_t table, MartletTexts *differences);

// Foreign keys; see TableLink. A reference has one cell for each column of its key.
bool martlet_list_foreign_keys(int64_t table, MartletForeignKey *NULLABLE *NONNULL keys);
bool martlet_has_foreign_key(int64_t table, const MartletForeignKey *key, bool *has_equal_key);
bool martlet_hold_parents(const MartletReferences *groups, int count);
bool martlet_check_reference(const MartletLink *link, const MartletCell *values,
                             MartletReferenceCheck check, bool *holds);
bool martlet_find_orphan(const MartletLink *link, bool is_rewritten,
                         MartletCell *NULLABLE *NONNULL values);
// Makes the newest writer of a table report its duplicates now.
bool martlet_check_new_keys(int64_t table);

// Types. The definitions are the newest texts of all tables and types.
bool martlet_writes_only_types(void);
bool martlet_read_type(const char *record, MartletType *type);
bool martlet_list_types(const MartletCluster *cluster, const char *schema, MartletTexts *records,
                        MartletTexts *unreadable);
// The names of the types that each server has for itself.
bool martlet_list_local_types(const MartletCluster *cluster, const char *schema,
                              MartletTexts *names);
bool martlet_find_type(const MartletCluster *cluster, const char *schema, const char *name,
                       MartletTypeName *result);
bool martlet_mark_type(const MartletCluster *cluster, const char *schema, const char *name,
                       MartletTypeMark mark);
bool martlet_list_definitions(const MartletCluster *cluster, const char *schema,
                              MartletTexts *texts);
bool martlet_change_type(MartletTypeChange *change, uint32_t command);

// Sequences.
bool martlet_use_sequence(MartletSequence *sequence, MartletSequenceUse use, uint32_t command);
void martlet_forget_sequences(void);
bool martlet_list_sequences(const MartletCluster *cluster, const char *schema,
                            MartletSequence *NULLABLE *NONNULL sequences, int *count,
                            MartletTexts *unreadable);

// Scans. At the end, a row has no cells. A handle names a row within its statement.
bool martlet_scan_open(int64_t statement, int64_t table, const MartletScanOptions *options,
                       MartletRef *scan);
bool martlet_scan_select(MartletRef scan, const MartletSelection *selection);
bool martlet_scan_read_ahead(MartletRef scan);
bool martlet_scan_filter(MartletRef scan, int column, const char *operation,
                         const MartletCell *values, int count, bool needs_whole_rows);
bool martlet_scan_note_equality(MartletRef scan, int column, const MartletCell *value);
bool martlet_scan_aggregate(MartletRef scan, const MartletAggregate *outputs, int count,
                            MartletGroups *groups);
bool martlet_scan_next(MartletRef scan, MartletRow *row);
bool martlet_scan_keep(MartletRef scan, int64_t *handle);
bool martlet_scan_count(MartletRef scan, int64_t *count);
void martlet_close(MartletRef object);

// Loaders; see TableLoader. A new row may stem from the last one of a scan.
bool martlet_loader_open(int64_t statement, int64_t table, MartletRef *loader);
bool martlet_loader_add(MartletRef loader, const MartletCell *cells,
                        const MartletRef *NULLABLE scan);
bool martlet_loader_finish(MartletRef loader, uint32_t command, const char *NULLABLE *NONNULL text);

// Writers; see TableWriter.
bool martlet_writer_open(int64_t statement, int64_t table, uint32_t command, MartletRef *writer);
void martlet_note_storing_statement(void);
bool martlet_writer_prepare(MartletRef writer, const MartletCell *NULLABLE cells, int64_t handle);
// See ConflictFinder.
bool martlet_writer_expect_conflicts(MartletRef writer, const int *arbiters, int count,
                                     bool updates);
bool martlet_writer_foresee_conflicts(MartletRef writer,
                                      const MartletCell *NONNULL const *NONNULL rows, int count,
                                      int *covered);
bool martlet_writer_find_conflict(MartletRef writer, int64_t *handle);
bool martlet_writer_apply(MartletRef writer);
bool martlet_writer_finish(MartletRef writer, bool commits);
// A newer row gets a new handle, because a join may offer the old one again.
bool martlet_row_refresh(MartletRef writer, int64_t *handle, MartletRowLock lock, bool waits,
                         MartletFreshness *freshness);
bool martlet_rows_lock_ahead(MartletRef writer, const int64_t *handles, int count, bool deletes);
// Each table has `count` rows. `covered` says how many come before the first that may have to wait.
bool martlet_rows_lock_selected(const MartletSelectedRows *tables, int table_count, int count,
                                int *covered);
// Leaves the search for duplicates to the commit.
bool martlet_writer_postpone_checks(MartletRef writer);
// Says that a COPY is going to commit in parts, or that it has ended before the first one.
bool martlet_writer_expect_parts(MartletRef writer, bool has_parts);
bool martlet_row_hold(MartletRef writer, int64_t handle, MartletRowLock lock);
bool martlet_row_read(MartletRef writer, int64_t handle, MartletRow *row);

#ifdef __swift__
#pragma clang assume_nonnull end
#endif
#endif
