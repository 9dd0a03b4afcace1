// The interface between the C layer, which talks to PostgreSQL, and Swift, which talks to Martlet.
//
// An ereport must never cross a Swift frame. So Swift calls only the martlet_host functions, which
// raise none, and reports its own errors by returning false. Objects are numbers, so a late use is
// an error and no crash. Results are allocated in PostgreSQL's current memory context.
#ifndef MARTLET_BRIDGE_H
#define MARTLET_BRIDGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

// Only clang has these annotations, which tell Swift that a pointer is never null.
#ifdef __swift__
#pragma clang assume_nonnull begin
#define NULLABLE _Nullable
#define NONNULL _Nonnull
#else
#define NULLABLE
#define NONNULL
#endif

typedef enum { CELL_NULL, CELL_INTEGER, CELL_BYTES } MartletCellKind;

// Bytes that Swift returns are followed by a zero byte.
typedef struct {
    MartletCellKind kind;
    int64_t integer;
    const char *NULLABLE bytes;
    size_t length;
} MartletCell;

typedef struct {
    const char *const NULLABLE *NULLABLE texts;
    int count;
} MartletTexts;

typedef struct {
    const char *NULLABLE state, *NULLABLE message, *NULLABLE detail, *NULLABLE hint;
    const char *NULLABLE constraint;
    // The table that has another description in the cluster.
    const char *NULLABLE stale_schema, *NULLABLE stale_table, *NULLABLE stale_text;
    // The schema, the table and the columns whose values the detail shows, or nothing.
    MartletTexts shown;
} MartletError;

// The options of an attached schema. A missing one is empty.
typedef struct {
    const char *urls, *token_file, *tls_ca;
} MartletCluster;

typedef enum { FOR_NO_CONSTRAINT, FOR_UNIQUE, FOR_PRIMARY_KEY } MartletConstraint;

// See IndexClauses. Only a partial index has a predicate, and only a declared one a method.
typedef struct {
    const char *NULLABLE predicate, *NULLABLE method;
    MartletTexts expressions, operator_classes, used_columns;
} MartletClauses;

// The row key, which may have no columns, or an index.
typedef struct {
    const char *name;
    int column_count;
    const int *columns;
    bool is_unique, is_ready;
    MartletConstraint constraint;
    MartletClauses clauses;
} MartletPath;

typedef struct {
    const char *name, *encoding;
    // Whether the nodes can compare and group its values.
    bool is_comparable;
} MartletColumn;

// The id is valid until the end of the transaction. The first path is the row key.
typedef struct {
    int64_t id;
    const char *name, *generation;
    // The id in the stored description, or an empty text.
    const char *identity;
    int column_count, path_count, foreign_key_count;
    const MartletColumn *columns;
    const MartletPath *paths;
    MartletTexts unenforced_keys;
    // Whether the keys and members have the names of the table and its columns.
    bool is_plain;
} MartletDescription;

// See ForeignKey. A new key has an empty id.
typedef struct {
    const char *id, *name, *child, *parent, *parent_key;
    MartletTexts columns, parent_columns, set_columns;
    char on_update, on_delete;
    bool is_full, is_deferrable, is_deferred, is_valid;
} MartletForeignKey;

// A foreign key with the ids of its tables.
typedef struct {
    const MartletForeignKey *key;
    int64_t child, parent;
} MartletLink;

// The values of several children in the columns of one foreign key.
typedef struct {
    MartletLink link;
    const MartletCell *NONNULL const *NONNULL values;
    int count;
} MartletReferences;

// The first concerns a value that a child has got, and the others one that a parent has lost.
typedef enum {
    CHECK_PARENT,
    CHECK_BEFORE_ACTION,
    CHECK_AFTER_ACTION,
    CHECK_NO_ACTION,
    CHECK_RESTRICT,
} MartletReferenceCheck;

// A scan, a writer or a loader. It ends with its statement at the latest.
typedef struct {
    int64_t statement, number;
} MartletRef;

typedef struct {
    MartletCell value;
    bool is_present, is_inclusive;
} MartletBound;

typedef struct {
    int path;
    uint32_t command;
    bool is_reverse;
    // Whether the rows are ordered by the text column that follows the selected values.
    bool sorts_text;
    // Whether the statement reads nothing else, and writes or even deletes each row of the scan.
    bool is_only_read, is_written, is_deleted;
    // How many rows the query probably needs, or 0.
    int limit;
    // The positions of the columns that are decoded.
    const int *columns;
    int column_count;
} MartletScanOptions;

// The key is only for messages.
typedef struct {
    const char *NULLABLE key;
    MartletCell *NULLABLE cells;
} MartletRow;

// Without an operation the rows are grouped by the column. A count of rows has the column -1.
typedef struct {
    const char *NULLABLE operation;
    int column;
} MartletAggregate;

// The cells of one group after the other, or none if the cluster has refused the aggregation.
typedef struct {
    MartletCell *NULLABLE cells;
    int count;
} MartletGroups;

typedef enum {
    ROW_UNCHANGED,
    ROW_CHANGED,
    ROW_DELETED,
    ROW_CHANGED_BY_THIS_COMMAND,
    ROW_CHANGED_BY_LATER_COMMAND,
    ROW_BUSY,
} MartletFreshness;

typedef enum {
    TAKE_NO_LOCK,
    TAKE_FOR_WRITE,
    TAKE_FOR_REMOVAL,
    TAKE_FOR_UPDATE,
    TAKE_FOR_NO_KEY_UPDATE,
    TAKE_FOR_SHARE,
    TAKE_FOR_KEY_SHARE,
} MartletRowLock;

typedef enum {
    CHANGE_COLUMNS,          // catalog, and for a renamed column name and new_name
    CHANGE_ADD_INDEX,        // name, columns, constraint, clauses, and the Booleans
    CHANGE_FILL_INDEX,       // name
    CHANGE_FINISH_INDEX,     // name
    CHANGE_DROP_INDEX,       // name
    CHANGE_REWORD_INDEX,     // name, clauses
    CHANGE_REINDEX,          // name, or none for all
    CHANGE_PUT_FOREIGN_KEY,  // key
    CHANGE_DROP_FOREIGN_KEY, // key
    CHANGE_ADD_UNENFORCED,   // name
    CHANGE_DROP_UNENFORCED,  // name
    CHANGE_RENAME_KEY,       // name, new_name
    CHANGE_RENAME,           // name
    CHANGE_INITIAL_VALUE,    // value
    CHANGE_RESTORE_LAYOUT,   // allows_steps
    CHANGE_TYPES,
    CHANGE_SWEEP,
    CHANGE_WATCH_ROWS,
    CHANGE_TRUNCATE,
    CHANGE_TRUNCATE_AND_RESTART,
    CHANGE_DROP,
} MartletChangeKind;

typedef struct {
    MartletChangeKind kind;
    const char *NULLABLE catalog, *NULLABLE name, *NULLABLE new_name;
    const char *const NULLABLE *NULLABLE columns;
    int column_count;
    bool is_unique, allows_steps, is_concurrent;
    MartletConstraint constraint;
    const MartletForeignKey *NULLABLE key;
    MartletCell value;
    MartletClauses clauses;
} MartletChange;

// See SequenceDefinition and Sequences. The last two members are the state that is read or written.
typedef struct {
    const MartletCluster *cluster;
    const char *schema, *name, *table, *id;
    int64_t width, start, increment, min, max;
    // The cache and the statement are 0 if there is none.
    int64_t cache;
    uint64_t epoch;
    int64_t statement;
    int64_t value;
    bool is_called;
} MartletSequence;

typedef enum {
    SEQUENCE_NEXT,
    SEQUENCE_READ,
    SEQUENCE_SET,
    SEQUENCE_CREATE,
    SEQUENCE_READ_FOR_CHANGE,
    SEQUENCE_CHANGE,
    SEQUENCE_DROP,
} MartletSequenceUse;

// See TypeRecord.
typedef struct {
    const char *id, *name, *text;
} MartletType;

// With a definition, it replaces the record, which a new type lacks. Otherwise it drops the type,
// or only uses it. `is_changed` stays false if another server has already made the change.
typedef struct {
    const MartletCluster *cluster;
    const char *schema, *NULLABLE record, *NULLABLE definition;
    bool is_rename, is_drop, is_changed;
} MartletTypeChange;

// What the cluster has under the name of a type. The record of a local type may be outdated.
typedef struct {
    const char *NULLABLE record;
    bool is_local;
} MartletTypeName;

// The first two are a part of the transaction.
typedef enum { MARK_SHARED, MARK_LOCAL, MARK_LOCAL_AT_ONCE } MartletTypeMark;

#define NO_HANDLE (-1)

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
// Evaluates the predicate of an index. It reports an error like martlet_host_lock.
bool martlet_host_test_row(const char *schema, const char *table, const char *predicate,
                           const MartletCell *cells, int count, bool *is_true);
// Shows a wait in the cluster in pg_stat_activity.
void martlet_host_report_wait(bool is_waiting);

// The session and its transaction.
void martlet_last_error(MartletError *error);
bool martlet_check_urls(const char *urls);
// Whether a Swift frame is on the stack.
bool martlet_is_running(void);
bool martlet_has_writes(void);
bool martlet_commit(void);
bool martlet_empty_marked_tables(void);
void martlet_end_transaction(void);
bool martlet_end_migration(void);
void martlet_roll_back_subtransaction(uint32_t subtransaction);
bool martlet_roll_back_locks(uint32_t subtransaction);
void martlet_release_locks(void);
// See TableLocks. The subtransaction 0 releases all.
bool martlet_lock_table(int64_t table, bool is_strict, bool waits);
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
bool martlet_estimate_rows(int64_t table, int64_t *rows);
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
bool martlet_list_sequences(const MartletCluster *cluster, const char *schema,
                            MartletSequence *NULLABLE *NONNULL sequences, int *count,
                            MartletTexts *unreadable);

// Scans. At the end, a row has no cells. A handle names a row within its statement.
bool martlet_scan_open(int64_t statement, int64_t table, const MartletScanOptions *options,
                       MartletRef *scan);
bool martlet_scan_select(MartletRef scan, const MartletCell *values, int count, MartletBound lower,
                         MartletBound upper);
bool martlet_scan_filter(MartletRef scan, int column, const char *operation,
                         const MartletCell *values, int count, bool needs_whole_rows);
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
bool martlet_writer_find_conflict(MartletRef writer, const int *arbiters, int count, bool updates,
                                  int64_t *handle);
bool martlet_writer_apply(MartletRef writer);
bool martlet_writer_finish(MartletRef writer, bool commits);
// A newer row gets a new handle, because a join may offer the old one again.
bool martlet_row_refresh(MartletRef writer, int64_t *handle, MartletRowLock lock, bool waits,
                         MartletFreshness *freshness);
bool martlet_rows_lock_ahead(MartletRef writer, const int64_t *handles, int count, bool deletes);
// Leaves the search for duplicates to the commit.
bool martlet_writer_postpone_checks(MartletRef writer);
bool martlet_row_hold(MartletRef writer, int64_t handle, MartletRowLock lock);
bool martlet_row_read(MartletRef writer, int64_t handle, MartletRow *row);

#ifdef __swift__
#pragma clang assume_nonnull end
#endif
#endif
