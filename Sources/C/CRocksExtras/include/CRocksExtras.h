// Functions of RocksDB's C++ interface that its C interface lacks: see CRocksExtras.cpp.
#ifndef CROCKSEXTRAS_H
#define CROCKSEXTRAS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

// The types of <rocksdb/c.h>.
typedef struct rocksdb_t rocksdb_t;
typedef struct rocksdb_options_t rocksdb_options_t;
typedef struct rocksdb_column_family_handle_t rocksdb_column_family_handle_t;
typedef struct rocksdb_ingestexternalfileoptions_t rocksdb_ingestexternalfileoptions_t;

/// Returns NULL if the other functions here work with this database, otherwise the reason, which is
/// freed with rocksdb_free. Call it once after each open.
char *crocks_mismatch(rocksdb_t *database, const char *path,
                      rocksdb_column_family_handle_t *family, const char *family_name);

/// Flushes the memtables of all these families at the same point between two writes, and waits
/// until the tables are part of the database.
/// - may_stall: does not first wait for the compaction of a level 0 that has too many tables.
void crocks_flush(rocksdb_t *database, rocksdb_column_family_handle_t *const *families,
                  size_t family_count, bool may_stall, char **error);

/// Sets the options of a column family that the C interface lacks: automatic compactions respect
/// max_compaction_bytes, blocks follow their records, tables contain a sample, and
/// crocks_compact can split tables at given keys. Call it after all other options are set. Returns
/// false and changes nothing if the C++ object is not at the expected place.
bool crocks_set_family_options(rocksdb_options_t *options);

/// Lets the tables of ascending keys move down early (SinkingTables.cpp). Switch it off before the
/// handle of the family is destroyed.
void crocks_sink_tables(rocksdb_t *database, rocksdb_column_family_handle_t *family, bool is_on);

/// Adds the groups of versions to the bloom filters of a family (VersionGroups.cpp). Every iterator
/// that leaves a group then needs total_order_seek. Call it after crocks_set_family_options, which
/// checks the place of the C++ object.
void crocks_filter_groups(rocksdb_options_t *options);

/// Makes insertions into the family `raw` cheaper (MemtableOrder.cpp). It relies on the layout of
/// the options that `crocks_set_family_options` checks.
void crocks_speed_up_memtables(rocksdb_options_t *options);

/// The same for a family in which each key lies near the last one with the same prefix.
void crocks_speed_up_memtables_by_prefix(rocksdb_options_t *options, size_t prefix_bytes);

/// Returns the path of a file that the next start needs and that is gone or too short, or null. It
/// leaves out the write-ahead log. The result is freed with rocksdb_free. Blocks.
/// - header_bytes: what each file has beyond its contents.
char *crocks_harmed_file(rocksdb_t *database, size_t header_bytes, char **error);

/// The beginning and the size of the header of an encrypted file: see FileCipher.h.
#define CROCKS_MAGIC "MRTCRYP1"
#define CROCKS_HEADER_BYTES 4096

/// A file system that lets a database survive failures of files (GuardedFiles.cpp).
typedef struct crocks_files crocks_files;

/// - keys: 32 bytes each. The first encrypts, and all decrypt. Without any, the files are plain.
crocks_files *crocks_files_create(const uint8_t *keys, size_t key_count);
void crocks_files_destroy(crocks_files *files);

/// `files` has to outlive everything that is made with these options. Returns false and changes
/// nothing if the C++ object is not at the expected place.
bool crocks_use_files(rocksdb_options_t *options, crocks_files *files);

/// What the files do for the calling thread (KernelCache.cpp).
typedef enum {
    /// The thread is not in a read of a client. It may wait.
    CROCKS_NO_READ,
    CROCKS_MAY_WAIT,
    /// A file reports "incomplete" for all but small blocks in the kernel's cache.
    CROCKS_AT_ONCE,
    /// A file has reported that, and so do all others.
    CROCKS_REFUSED,
} crocks_read_mode;

/// Begins or ends a read, and returns the mode to which its end has to return.
crocks_read_mode crocks_exchange_read_mode(crocks_read_mode mode);

/// Sets the unpacked bytes that the calling thread may still read with CROCKS_AT_ONCE.
void crocks_allow_kernel_reads(size_t byte_count);

/// If not, a read that must not wait has to keep to the block cache.
bool crocks_can_read_kernel_cache(crocks_files *files);

/// Reads the contents of a file in order, as RocksDB would see them.
typedef struct crocks_reader crocks_reader;

crocks_reader *crocks_reader_open(crocks_files *files, const char *path, char **error);
/// Returns less than `count` only at the end.
size_t crocks_reader_read(crocks_reader *reader, void *buffer, size_t count, char **error);
/// Writes the rest to a new file, and syncs that.
void crocks_reader_copy(crocks_reader *reader, crocks_files *files, const char *path, char **error);
void crocks_reader_close(crocks_reader *reader);

/// Prevents RocksDB from writing a sequence number into the tables that it ingests. Such a write
/// would also change other hard links to the file, which could then not be ingested again.
void crocks_leave_tables_unchanged(rocksdb_ingestexternalfileoptions_t *options);

/// Raises the nice value of the calling thread, once. Returns 0, or the value of errno.
int crocks_lower_priority(int steps);

/// Gives the calling thread the nice value with which the process began. Returns 0, or the value
/// of errno.
int crocks_restore_priority(void);

/// Starts the threads of all automatic compactions in this process.
void crocks_start_compaction_threads(int count);

/// A key.
typedef struct {
    const char *start;
    size_t count;
} crocks_key;

typedef enum {
    CROCKS_DONE,
    /// Another compaction uses some of the tables. Nothing was changed.
    CROCKS_BUSY,
    /// One of the tables no longer exists, or is on another level. Nothing was changed.
    CROCKS_GONE,
    /// `error` contains the reason.
    CROCKS_FAILED,
} crocks_outcome;

/// Merges tables, and all that they overlap, into new tables on the given level. Blocks until this
/// is done, and never flushes a memtable.
/// - tables: their file numbers.
/// - table_bytes: the size after which a new table starts.
/// - cuts: sorted keys at which a new table always starts.
crocks_outcome crocks_compact(rocksdb_t *database, rocksdb_column_family_handle_t *family,
                              const uint64_t *tables, size_t table_count, int level,
                              uint64_t table_bytes, const crocks_key *cuts, size_t cut_count,
                              char **error);

/// A record of the sample of a table: see TableSample.cpp.
typedef struct {
    crocks_key key;
    size_t value_count;
    bool is_deletion;
    /// The uncompressed bytes of the table that this record represents.
    uint64_t weight;
} crocks_sampled_record;

typedef enum {
    /// The sample is stored in the table.
    CROCKS_STORED,
    /// An earlier program has written the table, so all of it had to be read.
    CROCKS_READ,
    /// The table no longer exists, or `error` contains a reason.
    CROCKS_NO_TABLE,
} crocks_sample_source;

/// Calls `visit` with each record of the sample of a table. Blocks.
/// - table, least: its file number and its first key.
crocks_sample_source crocks_sample(rocksdb_t *database, rocksdb_column_family_handle_t *family,
                                   uint64_t table, crocks_key least, void *context,
                                   void (*visit)(void *context, crocks_sampled_record record),
                                   char **error);

/// Returns a number that stays with a file through renames, and differs for a copy of it; 0 with
/// `errno` after a failure.
uint64_t crocks_file_identity(const char *path);

#ifdef __cplusplus
}
#endif

#endif
