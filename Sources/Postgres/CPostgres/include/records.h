// The values that the functions of bridge.h pass between the C layer and Swift.
#ifndef MARTLET_RECORDS_H
#define MARTLET_RECORDS_H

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
    // Its name, if this database is only a copy of the one that has attached it.
    const char *NULLABLE copied_schema;
} MartletCluster;

typedef enum { FOR_NO_CONSTRAINT, FOR_UNIQUE, FOR_PRIMARY_KEY } MartletConstraint;

// See IndexClauses. Only a partial index has a predicate, and only a declared one a method.
// Only a unique index on expressions has encodings. Its path has no columns.
typedef struct {
    const char *NULLABLE predicate, *NULLABLE method, *NULLABLE locale;
    MartletTexts expressions, operator_classes, encodings, used_columns;
    bool has_equal_nulls;
} MartletClauses;

// The predicate or an expression of an index, as it is stored.
typedef struct {
    const char *schema, *table, *index, *text;
    bool is_predicate;
} MartletFormula;

// The row key, which may have no columns, or an index.
typedef struct {
    const char *name;
    int column_count;
    const int *columns;
    bool is_unique, is_ready;
    // See Table.Path.
    bool sorts_numbers, has_null_rows, is_outdated;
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
    MartletPath *paths;
    MartletTexts unenforced_keys, unvalidated_checks, triggers;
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

// The first five are the strategies of a B-tree.
typedef enum {
    TEST_LESS = 1,
    TEST_AT_MOST,
    TEST_EQUAL,
    TEST_AT_LEAST,
    TEST_GREATER,
    TEST_NOT_EQUAL,
    TEST_IN,
    TEST_PREFIX,
    TEST_NULL,
    TEST_NOT_NULL,
    TEST_BETWEEN,
    TEST_PAIRED,
} MartletTest;

// See KeyCondition. It has `count` alternatives of `width` values each.
typedef struct {
    int element;
    MartletTest test;
    const MartletCell *NULLABLE values;
    int width, count;
} MartletKeyCondition;

// See KeySelection.
typedef struct {
    const MartletKeyCondition *NULLABLE conditions;
    int count;
    uint32_t unordered;
} MartletSelection;

// See KeyOrder. Each of the first `count` elements of the path has a bit in the other members.
typedef struct {
    int count;
    uint32_t descending, nulls_first, text;
} MartletOrder;

// The size of a selection: the entries that were counted, and the share of the path that lies in
// ranges too long to count, or 0.
typedef struct {
    bool is_known, is_complete;
    double counted, share;
} MartletMeasure;

typedef enum {
    TAKE_NO_LOCK,
    TAKE_FOR_WRITE,
    TAKE_FOR_REMOVAL,
    TAKE_FOR_UPDATE,
    TAKE_FOR_NO_KEY_UPDATE,
    TAKE_FOR_SHARE,
    TAKE_FOR_KEY_SHARE,
} MartletRowLock;

// See SelectedRows: the next rows of one table of a FOR clause.
typedef struct {
    MartletRef writer;
    const int64_t *handles;
    MartletRowLock lock;
    bool skips_busy_rows;
} MartletSelectedRows;

typedef struct {
    int path;
    uint32_t command;
    bool is_reverse;
    // It has no elements if the order of the keys suffices.
    MartletOrder order;
    // The number of a scan of the statement that has read ahead for this one, or 0.
    int64_t leader;
    // Whether the statement reads nothing else, and the lock that it then takes for each row.
    bool is_only_read;
    MartletRowLock lock;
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
    CHANGE_COLUMNS,          // catalog, and for a renamed column name and new_name
    CHANGE_ADD_INDEX,        // name, columns, constraint, clauses, and the Booleans
    CHANGE_ADOPT_INDEX,      // name, constraint
    CHANGE_FILL_INDEX,       // name
    CHANGE_FINISH_INDEX,     // name
    CHANGE_CONVERT_INDEX,    // name, and new_name for its copy
    CHANGE_REPLACE_INDEX,    // the same
    CHANGE_DROP_INDEX,       // name
    CHANGE_REWORD_INDEX,     // name, clauses
    CHANGE_REINDEX,          // name, or none for all
    CHANGE_PUT_FOREIGN_KEY,  // key
    CHANGE_DROP_FOREIGN_KEY, // key
    CHANGE_ADD_UNENFORCED,   // name
    CHANGE_DROP_UNENFORCED,  // name
    CHANGE_RENAME_KEY,       // name, new_name
    CHANGE_TRIGGER,          // the name that is removed, the new_name that is added, or both
    CHANGE_RENAME,           // name
    CHANGE_INITIAL_VALUE,    // value
    CHANGE_RESTORE_LAYOUT,   // allows_steps
    CHANGE_TYPES,
    CHANGE_SWEEP,
    CHANGE_WATCH_ROWS,
    CHANGE_WATCH_CHECKS,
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
    const char *schema, *name, *table, *id, *NULLABLE new_name;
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
    SEQUENCE_CHANGE_OWNER,
    SEQUENCE_RENAME,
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

#ifdef __swift__
#pragma clang assume_nonnull end
#endif
#endif
