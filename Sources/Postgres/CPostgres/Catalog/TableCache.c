// The tables that a session has opened, until their catalog entries change. A statement opens its
// table several times, and reading the description took a sixth of a short transaction.
#include "extension.h"

#include "utils/hsearch.h"
#include "utils/inval.h"
#include "utils/syscache.h"

typedef struct {
    Oid relation;
    const Table *table;
    MemoryContext memory;
} Entry;

static HTAB *entries;
// Counts invalidations. One that arrives while a table is being read may have outdated that table.
static uint64 invalidations;

// The copies of a table share its texts, and may be in use until the transaction ends.
static void remove_entry(Entry *entry) {
    if (TopTransactionContext)
        MemoryContextSetParent(entry->memory, TopTransactionContext);
    else
        MemoryContextDelete(entry->memory);
    hash_search(entries, &entry->relation, HASH_REMOVE, NULL);
}

void forget_tables(void) {
    invalidations++;
    if (!entries) return;
    HASH_SEQ_STATUS scan;
    hash_seq_init(&scan, entries);
    for (Entry *entry; (entry = hash_seq_search(&scan));) remove_entry(entry);
}

// PostgreSQL names no relation if the session has missed messages.
static void note_changed_relation(Datum argument UNUSED, Oid relation) {
    invalidations++;
    Entry *entry = hash_search(entries, &relation, HASH_FIND, NULL);
    if (entry) remove_entry(entry);
    if (!OidIsValid(relation)) forget_tables();
}

static void note_changed_server(Datum argument UNUSED, int cache UNUSED, uint32 hash UNUSED) {
    forget_tables();
}

static const Table *cached_table(Relation relation) {
    if (!entries) {
        HASHCTL control = {.keysize = sizeof(Oid), .entrysize = sizeof(Entry)};
        entries = hash_create("Martlet tables", 16, &control, HASH_ELEM | HASH_BLOBS);
        CacheRegisterRelcacheCallback(note_changed_relation, 0);
        CacheRegisterSyscacheCallback(FOREIGNSERVEROID, note_changed_server, 0);
    }
    Oid oid = RelationGetRelid(relation);
    Entry *entry = hash_search(entries, &oid, HASH_FIND, NULL);
    if (entry) return entry->table;
    // The memory belongs to the caller until the table is complete.
    uint64 before = invalidations;
    MemoryContext memory =
        AllocSetContextCreate(CurrentMemoryContext, "Martlet table", ALLOCSET_SMALL_SIZES);
    MemoryContext outer = MemoryContextSwitchTo(memory);
    const Table *table = read_table_with_columns(relation);
    MemoryContextSwitchTo(outer);
    if (invalidations != before) return table;
    *(Entry *)hash_search(entries, &oid, HASH_ENTER, NULL) = (Entry){oid, table, memory};
    MemoryContextSetParent(memory, CacheMemoryContext);
    return table;
}

static void *copy_of(const void *source, size_t size) { return memcpy(palloc(size), source, size); }

// The planner changes the columns and paths of its copy.
Table *open_table(Relation relation) {
    if (has_imported_snapshot)
        refuse("SET TRANSACTION SNAPSHOT", "Read in one transaction. Run pg_dump without --jobs.");
    Table *table = copy_of(cached_table(relation), sizeof(Table));
    MartletDescription *description = &table->description;
    table->columns = copy_of(table->columns, sizeof(Column) * description->column_count);
    description->paths = copy_of(description->paths, sizeof(MartletPath) * description->path_count);
    return table;
}
