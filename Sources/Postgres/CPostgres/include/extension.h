// What the files of the C layer share. The layer owns all callbacks of PostgreSQL, converts its
// values and plans, and leaves everything that concerns Martlet to Swift (bridge.h).
#ifndef MARTLET_EXTENSION_H
#define MARTLET_EXTENSION_H

#include "postgres.h"

#include "access/table.h"
#include "access/xact.h"
#include "catalog/namespace.h"
#include "catalog/pg_type.h"
#include "executor/executor.h"
#include "foreign/fdwapi.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "tcop/utility.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "bridge.h"
#include "versions.h"

#define UNUSED __attribute__((unused))

// No name below may collide with one of PostgreSQL or of another extension.
#pragma GCC visibility push(hidden)

// Module.c
typedef enum { DUMP_ROWS, DUMP_DEFINITIONS } DumpContent;
extern int batch_rows, dump_content;
extern bool pushes_down, allows_unenforced_keys, fills_defaults;

// Errors.c
// Raises the error of a function of the bridge that has returned false.
void require(bool succeeded);
pg_attribute_noreturn() void refuse(const char *what, const char *hint);
// Warns of a clause that cannot change a result.
void ignore_clause(const char *what);
bool may_select_columns(Oid table, MartletTexts columns);
// Runs a function in a subtransaction, and returns its error or NULL.
ErrorData *try_step(void (*step)(void *), void *argument);

// Values.c. The order is that of `encoding_names`.
typedef enum {
    AS_INTEGER,
    AS_BOOLEAN,
    AS_DATE,
    AS_TIMESTAMP,
    AS_DECIMAL,
    AS_FLOAT32,
    AS_FLOAT64,
    AS_TEXT,
    AS_PADDED,
    AS_BYTES,
    AS_JSON,
    AS_LABEL,
    AS_OTHER,
} Encoding;

// The type of a column of a domain is the base type.
typedef struct {
    AttrNumber number;
    Encoding encoding;
    Oid type, collation;
    int32 modifier;
    bool is_not_null;
    // Only for the planner: the expression of an index that this stands for. It has no number.
    Node *expression;
    // Only for the planner: this stands for a number in an index that sorts numbers.
    bool is_sorted_number;
} Column;

// Its columns are in the order of the description.
typedef struct {
    Oid oid;
    const char *text;
    MartletDescription description;
    Column *columns;
    // Only for the planner: the conditions of each partial path, and what Statistics.c has asked.
    List **predicates, *measures;
} Table;

extern const char *const encoding_names[];
// Sets the styles of dates and the like. Returns the level for AtEOXact_GUC. An error restores the
// settings too.
int fix_settings(void);
Encoding encoding_of(Oid type, Oid collation);
MartletCell cell_of(const Column *column, Datum value, bool is_null);
// A value of a condition has the encoding of its column, but may have another type.
MartletCell condition_cell(Oid type, Datum value, bool is_null);
Datum datum_of(const Column *column, const MartletCell *cell);
MartletCell *cells_of(const Table *table, TupleTableSlot *slot);
// The copy is one allocation. Its bytes are followed by a zero, as `datum_of` needs them.
MartletCell *copy_cells(const MartletCell *cells, int count);
void fill_slot(const Table *table, const MartletRow *row, TupleTableSlot *slot);

// Tables.c
const MartletCluster *cluster_with(List *options, const char *copied_schema);
// NULL for a schema that is not attached.
const MartletCluster *schema_cluster(Oid schema);
bool is_martlet_server(const char *name);
bool is_martlet_table(Oid relation);
List *tables_in_schema(Oid schema);
// A table keeps the name in its description until a rename has reached both.
Oid table_described_as(const char *schema, const char *name);
Oid owner_of(Oid relation);
const char *stored_description(Oid relation);
void store_description(Oid relation, const char *text);
// Why the newest description could not be loaded, or an empty text. A new description resets it.
const char *stored_problem(Oid relation);
void store_problem(Oid relation, const char *problem);
// Without columns, for a table whose catalog entry is being changed.
Table *read_table(Oid relation);
Table *read_table_with_columns(Relation relation);
// TableCache.c keeps the result, whose texts last only until the transaction ends.
Table *open_table(Relation relation);
void forget_tables(void);
int *all_columns(const Table *table);

// Transactions.c
typedef struct Statement {
    int64 id;
    Snapshot snapshot;
    SubTransactionId subtransaction;
    // When the client's command began during which the statement was opened.
    TimestampTz command_start;
    int users;
    struct Statement *next;
} Statement;

extern bool has_imported_snapshot, has_imported_enum_values;
// Whether the work after a transaction runs. It can be cancelled, although interrupts are held.
extern bool is_cleaning_up;
void install_transaction_hooks(void);
Statement *statement_of(EState *estate);
// The id of the outermost statement that the client's current command has opened, or 0.
int64 outermost_statement(void);
void note_local_write(Oid relation);
// The same for a table that the statement is about to create.
void note_local_rows(void);
void refuse_after_local_write(void);

// Locks.c
// Returns the error with which martlet_host_lock has failed, once, and otherwise NULL.
ErrorData *take_lock_error(void);

// Planner.c and Scans.c; see also plans.h.
void add_planner_callbacks(FdwRoutine *routine);
void add_scan_callbacks(FdwRoutine *routine);
void install_lookahead_hook(void);
MartletRef scan_all_rows(const Table *table, EState *estate, const int *columns, int count);

// Arrivals.c and Writes.c; see also writes.h.
void install_lease_hooks(void);
void add_write_callbacks(FdwRoutine *routine);
void set_handle(TupleTableSlot *slot, int64 handle);
int64 handle_of(Datum ctid);
void check_row(ResultRelInfo *target, TupleTableSlot *slot, EState *estate);

// Rewrites.c
// Checks all rows against the constraints of their table.
void validate_rows(Oid relation);
// Like validate_rows, with the NOT VALID check `name`. Other transactions may write meanwhile.
void validate_check(Oid relation, const char *name);
// The commit fails if another transaction changes the result.
bool has_rows(Oid relation);
// Gives the rows the default of a new column, and validates them.
void fill_column(Oid relation, AttrNumber column, bool has_check);
// Returns the rows of a table with new values in some columns. `put_rows` replaces the old ones.
Tuplestorestate *take_rows(Oid relation, List *columns, List *values);
void put_rows(Oid relation, Tuplestorestate *rows);

// Checks.c
// The columns and checks of a local table, as its description has them.
const char *catalog_of(Oid relation);
void mark_unvalidated(Oid relation, MartletTexts checks);
bool is_unvalidated_check(Oid relation, const char *name);
void skip_unvalidated_checks(ResultRelInfo *target, EState *estate, const char *except);

// Constraints.c
void copy_key_constraints(Oid relation);
// Drops the copies on which the actions of an ALTER TABLE would fail. The caller copies them again.
void drop_obstructing_keys(Oid relation, List *actions);

// Queries.c and Redirects.c
void install_query_hooks(void);
// A function in the schema martlet, or InvalidOid while the extension is created or dropped.
Oid own_function(const char *name, const Oid *types, int count);
// Makes an expression or a query use the sequences and constraints in Martlet.
Node *redirect_functions(Node *node);
// The same in place, for expressions that have not been analyzed.
bool redirect_raw_calls(Node *node, void *context);
void install_inlining_hook(void);

// Utility.c
typedef struct {
    PlannedStmt *planned;
    const char *text;
    ProcessUtilityContext context;
    ParamListInfo parameters;
    QueryEnvironment *environment;
    DestReceiver *destination;
    QueryCompletion *completion;
} Command;

// Whether the running utility statement is its whole transaction, or declares a cursor.
extern bool may_commit, is_declaring_cursor;
void install_utility_hook(void);
bool is_inside_utility_hook(void);
// Lets PostgreSQL run a statement in place of the command's.
void run_locally(const Command *command, void *statement);
bool is_created_in_martlet(RangeVar *name);
// Locks a table that the user owns and that is not in use. InvalidOid unless it is in Martlet.
Oid lock_martlet_table(RangeVar *name, LOCKMODE mode);

// Definitions.c, Alterations.c, Rewrites.c, Indexes.c and Copy.c. A `handle` function returns false
// for a statement that does not concern Martlet.
void change_table(Oid relation, MartletChange change);
// Stores the description that a change has returned.
void accept_description(const Table *old, const char *text);
// Runs a query that describes an object with one text.
const char *query_catalog(const char *query, Oid object);
void adopt_columns(Oid relation, const char *old_name, const char *new_name);
// Refuses the clauses that a description cannot store, because PostgreSQL 15 lacks them.
void refuse_newer_clauses(const Constraint *constraint);
List *take_column_constraints(ColumnDef *column);
bool handle_create_table(const Command *command, CreateStmt *statement);
bool handle_create_table_as(const Command *command, CreateTableAsStmt *statement);
bool handle_drop_table(const Command *command, DropStmt *statement);
void truncate_tables(List *relations, DropBehavior behavior, bool restarts_sequences);
bool handle_alter_table(const Command *command, AlterTableStmt *statement);
bool handle_rename(const Command *command, RenameStmt *statement);
void add_constraint(Oid relation, Constraint *constraint);
// Refuses an element of a unique index whose collation or operator class changes what is equal.
void require_usual_equality(const IndexElem *element, Oid type);
// Raises an error unless ADD ... USING INDEX may name this index.
List *columns_of_adopted_index(Oid relation, const char *name);
bool drop_constraint(Oid relation, const char *name, DropBehavior behavior);
// Whether a relation or an index of this server has a name.
bool is_name_in_use(Oid schema, const char *name);
void require_new_name(Oid relation, const char *name);
bool rename_key(Oid relation, const char *name, const char *new_name);
bool rename_index(RangeVar *name, const char *new_name);
bool handle_create_index(const Command *command, IndexStmt *statement);
bool handle_drop_index(const Command *command, DropStmt *statement);
bool is_martlet_index(RangeVar *name);
bool handle_reindex(ReindexStmt *statement);
bool handle_copy(const Command *command, CopyStmt *statement);
List *schemas_for(RangeVar *name);
const MartletPath *path_named(const Table *table, const char *name);

// IndexClauses.c
// Checks the predicate and the elements of a new index, and returns them as they are stored.
MartletClauses clauses_of(Oid relation, IndexStmt *statement, const char *source);
// The predicate as the planner's list of conditions on an entry of the range table.
List *read_predicate(Oid relation, const char *predicate, Index entry);
// An element of a unique index on expressions, in the planner's form.
Node *read_expression(Oid relation, const char *text, Index entry);
// The base type and the encoding of its values.
Column column_for(Node *expression);
// Whether this database computes the expressions of an index like the one that has created it.
bool has_own_locale(const MartletClauses *clauses);
// Like fix_settings, and also for the settings that change how SQL is read and written.
int fix_syntax(void);
// Whether the predicate or an expression of an index with entries uses a column.
bool is_in_index_clause(Oid relation, const char *column);
// Parses the clauses of a table before a name in them changes. `reword_indexes` stores them again.
List *parse_indexes(Oid relation);
void reword_indexes(List *parsed);
// Stores the clauses again after columns got new types or collations.
void retype_indexes(Oid relation, bool writes_entries);

// Predicates.c
// Drops the compiled predicates and expressions, because the catalog may change.
void forget_predicates(void);
// Returns the error with which martlet_host_evaluate has failed, once, and otherwise NULL.
ErrorData *take_predicate_error(void);

// TableLocks.c
// Extends a local lock that excludes writers. It does nothing for a local table.
void lock_on_all_servers(Oid relation);
void handle_lock(const Command *command, const LockStmt *statement);

// Statistics.c
void install_statistics_hook(void);
bool handle_vacuum(const Command *command, VacuumStmt *statement);

// Builds.c
// Takes the exclusive lock without making other sessions wait behind a long transaction.
void lock_when_idle(Oid relation);
// Commits, then fills or repairs an index. A new one is dropped if that fails.
void build_in_steps(Oid relation, const char *index, bool is_new);
// Gives an index the current format. A large one is built again under the name `copy`.
void convert_in_steps(Oid relation, const char *index, const char *copy);
// Deletes unused keys, and for VACUUM FULL restores the plain layout. It commits.
void vacuum_table(RangeVar *name, bool is_full);

// Sequences.c
bool is_martlet_sequence(Oid oid);
// NULL for a local sequence. Any one of the privileges suffices.
MartletSequence *open_sequence(Oid oid, AclMode privileges);
void use_sequence(MartletSequence *sequence, MartletSequenceUse use);
Oid table_of_sequence(Oid oid);
void exhaust_local_sequence(Oid oid);
// Refuses a further sequence for a column.
void require_no_sequence(Oid table, const char *column);
void restart_sequences(Oid table);
bool handle_discard(const Command *command, DiscardStmt *statement);
bool handle_create_sequence(const Command *command, CreateSeqStmt *statement);
bool handle_rename_sequence(const Command *command, RenameStmt *statement);
bool handle_alter_sequence(const Command *command, AlterSeqStmt *statement);

// Dependencies.c
// What a statement that PostgreSQL runs has changed beside its own object.
typedef struct {
    Node *statement;
    MemoryContext memory;
    List *tables, *dropped_sequences, *dropped_keys, *restarted;
    // The tables that use an enum with a renamed value, or a row type with other fields.
    List *retyped;
    // The indexes of the tables in which a name has changed, as parsed before.
    List *indexes;
    // The types that may have changed, and the MartletTypeChange for each dropped one.
    List *types, *dropped_types;
    // A type that has left an attached schema, and counts as dropped there.
    Oid moved_type;
    bool drops_column, drops_loaded_type;
} Effects;

// The effects of the running utility statement, or NULL.
extern Effects *effects;
void install_dependency_hook(void);
// The tables in Martlet that use a type, also indirectly. `types` gets the types that do so.
List *users_of_type(Oid type, List **types);
// The caller itself describes the table `handled` anew.
void apply_effects(const Effects *noted, Oid handled);

// Labels.c
// The numbers are stored, and the view martlet.objects has the first three.
typedef enum {
    TYPE_RECORD = 2001,
    SEQUENCE_ID,
    SCHEMA_PROBLEMS,
    // No table has used the type yet.
    TYPE_IS_NEW,
    // A refresh has created the type.
    TYPE_IS_LOADED,
    // The type has lost its record when its schema was detached or dumped.
    TYPE_MAY_REJOIN,
    // This server has called martlet.share_types.
    SCHEMA_SHARES_TYPES,
    // The database that has attached the schema of a foreign server, or 0 after a restore.
    SERVER_DATABASE,
} Label;
// NULL means no label. A flag has an empty text.
const char *label_of(Label label, Oid object);
void set_label(Label label, Oid object, const char *text);
List *types_with(Label label, Oid schema);

// Types.c
bool is_shareable(Oid type);
// A type and all that it consists of.
List *types_in(Oid type);
// Stores those of these types that are new, and makes the commit depend on their records.
void use_types_in(Oid type);
// NULL for a type without a record.
MartletTypeChange *drop_of_type(Oid type);
// Stores the types that a statement has changed. Returns those that `announce_types` needs.
List *share_types(const Effects *noted);
// Makes other servers load them. The tables have to match their descriptions by now.
void announce_types(List *changes);

// Imports.c and Refresh.c
extern bool is_importing;
// Loads one table with all that it needs, or all objects if `only` is InvalidOid.
void refresh(Oid schema, Oid only);
// Makes the description of a table follow a change of its local columns and checks.
void share_catalog(Oid relation);
// Whether an error with this code says nothing about the object that was being loaded.
bool is_temporary(int code);
const char *problem_of(const ErrorData *error);

// Outdated.c
// Precedes DDL, so that no name of the local catalog alone makes PostgreSQL skip or refuse it.
void load_named_objects(Node *statement);
bool handle_creation(const Command *command, Node *statement);
bool handle_conditional_type_change(const Command *command, Node *statement);
// Ends a PG_CATCH block. It raises 40001 instead if one of these tables has changed in the cluster.
pg_attribute_noreturn() void rethrow_unless_outdated(List *relations, MemoryContext context);

// RefreshWorker.c
// Raises an error if the last attempt has failed for a lasting reason.
void refresh_in_background(const char *schema, const char *table, const char *description);

#pragma GCC visibility pop
#endif
