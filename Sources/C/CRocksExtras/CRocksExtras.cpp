// Functions that Martlet needs and that RocksDB's C interface lacks: a flush of several column
// families, a compaction of given tables, the sample of a table, and some options. They call the
// C++ interface of RocksDB 7.8 to 9.10.
//
// This requires that the first member of each struct of the C interface is the C++ object or a
// pointer to it (db/c.cc of RocksDB 7.8.3). `crocks_mismatch` checks this when a database is
// opened.
//
// The flush is needed because of a bug in RocksDB 7.8 (facebook/rocksdb#11148). The compaction of a
// key range first flushes memtables, but selects the families to flush before it stops the writers.
// A write in between reaches the disk in one family and not in another. DB::Flush and the automatic
// flushes select the families while no write is in progress. The compaction here never flushes.
#include "Blocks.h"
#include "CRocksExtras.h"
#include "SinkingTables.h"
#include "TableSample.h"

#include <rocksdb/c.h>
#include <rocksdb/db.h>
#include <rocksdb/options.h>
#include <rocksdb/sst_partitioner.h>
#include <rocksdb/table.h>
#include <rocksdb/version.h>

#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace {

rocksdb::DB *object_of(rocksdb_t *database) {
    return *reinterpret_cast<rocksdb::DB **>(database);
}

rocksdb::ColumnFamilyHandle *object_of(rocksdb_column_family_handle_t *family) {
    return *reinterpret_cast<rocksdb::ColumnFamilyHandle **>(family);
}

/// The result is freed with rocksdb_free.
char *copy(const std::string &text) {
    char *copied = strdup(text.c_str());
    if (!copied) abort();
    return copied;
}

/// Starts a new table at each of the given keys.
class Cuts : public rocksdb::SstPartitioner {
public:
    explicit Cuts(const std::vector<rocksdb::Slice> &keys) : keys_(keys) {}

    const char *Name() const override { return "martlet.cuts"; }

    rocksdb::PartitionerResult ShouldPartition(
        const rocksdb::PartitionerRequest &request) override {
        while (next_ < keys_.size() && keys_[next_].compare(*request.prev_user_key) <= 0) ++next_;
        bool is_between =
            next_ < keys_.size() && keys_[next_].compare(*request.current_user_key) <= 0;
        return is_between ? rocksdb::kRequired : rocksdb::kNotRequired;
    }

    bool CanDoTrivialMove(const rocksdb::Slice &, const rocksdb::Slice &) override { return true; }

private:
    const std::vector<rocksdb::Slice> &keys_;
    size_t next_ = 0;
};

/// Set while this thread runs `crocks_compact`. Automatic compactions run on other threads, so
/// these keys do not split their tables.
thread_local const std::vector<rocksdb::Slice> *cuts_of_thread = nullptr;

class CutsOfThread : public rocksdb::SstPartitionerFactory {
public:
    const char *Name() const override { return "martlet.cuts"; }

    std::unique_ptr<rocksdb::SstPartitioner> CreatePartitioner(
        const rocksdb::SstPartitioner::Context &) const override {
        if (!cuts_of_thread) return nullptr;
        return std::make_unique<Cuts>(*cuts_of_thread);
    }
};

} // namespace

char *crocks_mismatch(rocksdb_t *database, const char *path,
                      rocksdb_column_family_handle_t *family, const char *family_name) {
    // The classes do not change within one minor version.
    std::string built =
        std::to_string(ROCKSDB_MAJOR) + "." + std::to_string(ROCKSDB_MINOR) + ".";
    std::string loaded = rocksdb::GetRocksVersionAsString(true);
    if (loaded.compare(0, built.size(), built) != 0) {
        return copy("it was built for RocksDB " + built + "x, and " + loaded + " is installed");
    }
    if (object_of(database)->GetName() != path || object_of(family)->GetName() != family_name) {
        return copy("the objects behind RocksDB's C interface are not where they are expected");
    }
    return nullptr;
}

void crocks_flush(rocksdb_t *database, rocksdb_column_family_handle_t *const *families,
                  size_t family_count, bool may_stall, char **error) {
    std::vector<rocksdb::ColumnFamilyHandle *> objects;
    for (size_t i = 0; i < family_count; ++i) objects.push_back(object_of(families[i]));
    rocksdb::FlushOptions options;
    options.allow_write_stall = may_stall;
    rocksdb::Status status = object_of(database)->Flush(options, objects);
    if (!status.ok()) *error = copy(status.ToString());
}

bool crocks_set_family_options(rocksdb_options_t *options) {
    auto *object = reinterpret_cast<rocksdb::Options *>(options);
    if (object->write_buffer_size != rocksdb_options_get_write_buffer_size(options) ||
        object->max_compaction_bytes != rocksdb_options_get_max_compaction_bytes(options)) {
        return false;
    }
    auto *table = object->table_factory->GetOptions<rocksdb::BlockBasedTableOptions>();
    if (!table) return false;
    table->flush_block_policy_factory = martlet::make_block_policy();
    // By default every table is rewritten after 30 days, and so all of an import at once. The
    // census of garbage finds the tables that are worth it.
    object->ttl = 0;
    object->periodic_compaction_seconds = 0;
    // A compaction adds tables of its upper level as long as this adds none of the lower level.
#if ROCKSDB_MAJOR < 9
    // By default it does so without regard to their size.
    object->ignore_max_compaction_bytes_for_input = false;
#else
    // It does so up to twice the limit.
    object->max_compaction_bytes /= 2;
#endif
#if ROCKSDB_MAJOR < 8
    // Before 7.10, RocksDB takes a shortcut for tables of level 0 that overlap no table below, and
    // then ignores running compactions (facebook/rocksdb#10988). History: (1) `crocks_compact`
    // merges two tables, (2) a new table lies in the gap between them, (3) RocksDB starts to move
    // it to the same level, and aborts. A compression per level switches the shortcut off.
    object->compression_per_level = {object->compression};
#endif
    object->sst_partitioner_factory = std::make_shared<CutsOfThread>();
    object->table_properties_collector_factories.push_back(martlet::make_sampler_factory());
    object->table_properties_collector_factories.push_back(martlet::make_sinker_factory(
        object->target_file_size_base, [] { return cuts_of_thread != nullptr; }));
    return true;
}

void crocks_sink_tables(rocksdb_t *database, rocksdb_column_family_handle_t *family, bool is_on) {
    martlet::sink_tables(object_of(database), object_of(family), is_on);
}

void crocks_leave_tables_unchanged(rocksdb_ingestexternalfileoptions_t *options) {
    reinterpret_cast<rocksdb::IngestExternalFileOptions *>(options)->write_global_seqno = false;
}

crocks_outcome crocks_compact(rocksdb_t *database, rocksdb_column_family_handle_t *family,
                              const uint64_t *tables, size_t table_count, int level,
                              uint64_t table_bytes, const crocks_key *cuts, size_t cut_count,
                              char **error) {
    std::vector<std::string> names;
    for (size_t i = 0; i < table_count; ++i) names.push_back(std::to_string(tables[i]) + ".sst");
    std::vector<rocksdb::Slice> keys;
    for (size_t i = 0; i < cut_count; ++i) keys.emplace_back(cuts[i].start, cuts[i].count);

    rocksdb::CompactionOptions options;
#if ROCKSDB_MAJOR < 8
    // With a compression per level, RocksDB's own choice aborts if `level` is above the base level,
    // which may have moved down since the step was planned.
    rocksdb::Options chosen = object_of(database)->GetOptions(object_of(family));
    bool is_last = level == chosen.num_levels - 1;
    options.compression = is_last ? chosen.bottommost_compression : chosen.compression;
#else
    // This selects the compression that the options of the family set for the level.
    options.compression = rocksdb::kDisableCompressionOption;
#endif
    options.output_file_size_limit = table_bytes;
    // Further subcompactions would run on threads without `cuts_of_thread`.
    options.max_subcompactions = 1;
    cuts_of_thread = &keys;
    rocksdb::Status status =
        object_of(database)->CompactFiles(options, object_of(family), names, level);
    cuts_of_thread = nullptr;
    if (status.ok()) return CROCKS_DONE;
    if (status.IsAborted()) return CROCKS_BUSY;
    if (status.IsInvalidArgument()) return CROCKS_GONE;
    *error = copy(status.ToString());
    return CROCKS_FAILED;
}

crocks_sample_source crocks_sample(rocksdb_t *database, rocksdb_column_family_handle_t *family,
                                   uint64_t table, crocks_key least, void *context,
                                   void (*visit)(void *context, crocks_sampled_record record),
                                   char **error) {
    rocksdb::Slice key(least.start, least.count);
    rocksdb::Range range(key, key);
    rocksdb::TablePropertiesCollection tables;
    rocksdb::Status status =
        object_of(database)->GetPropertiesOfTablesInRange(object_of(family), &range, 1, &tables);
    crocks_sample_source source = CROCKS_NO_TABLE;
    std::vector<martlet::SampledRecord> sample;
    for (const auto &[path, properties] : tables) {
        // "db/000123.sst"
        if (strtoull(path.c_str() + path.rfind('/') + 1, nullptr, 10) != table) continue;
        source = martlet::stored_sample(*properties, &sample) ? CROCKS_STORED : CROCKS_READ;
        if (source == CROCKS_READ) {
            rocksdb::Options options = object_of(database)->GetOptions(object_of(family));
            status = martlet::read_sample(options, path, &sample);
        }
    }
    if (!status.ok()) {
        *error = copy(status.ToString());
        return CROCKS_NO_TABLE;
    }
    for (const martlet::SampledRecord &record : sample) {
        crocks_key sampled = {record.key.data(), record.key.size()};
        visit(context, {sampled, record.value_count, record.is_deletion, record.weight});
    }
    return source;
}

namespace {

/// The paths of the files that a start reads, each with the size that it has at least.
std::map<std::string, uint64_t> needed_files(rocksdb::DB *database, char **error) {
    std::vector<std::string> names;
    uint64_t manifest_bytes = 0;
    rocksdb::Status status = database->GetLiveFiles(names, &manifest_bytes, false);
    if (!status.ok() && !*error) *error = copy(status.ToString());
    std::map<std::string, uint64_t> files;
    for (const std::string &name : names) {
        if (name.find("MANIFEST") == std::string::npos) continue;
        files[database->GetName() + name] = manifest_bytes;
        // It has the name without its slash, and the end of a line.
        files[database->GetName() + "/CURRENT"] = name.size();
    }
    std::vector<rocksdb::LiveFileMetaData> tables;
    database->GetLiveFilesMetaData(&tables);
    for (const auto &table : tables) files[database->GetName() + table.name] = table.size;
    return files;
}

bool is_harmed(const std::string &path, uint64_t byte_count) {
    struct stat status;
    if (stat(path.c_str(), &status) != 0) return errno == ENOENT;
    return uint64_t(status.st_size) < byte_count;
}

} // namespace

char *crocks_harmed_file(rocksdb_t *database, size_t header_bytes, char **error) {
    std::vector<std::string> harmed;
    for (const auto &[path, byte_count] : needed_files(object_of(database), error)) {
        if (is_harmed(path, header_bytes + byte_count)) harmed.push_back(path);
    }
    if (harmed.empty()) return nullptr;
    // A compaction may have deleted them since the first list.
    std::map<std::string, uint64_t> needed = needed_files(object_of(database), error);
    for (const std::string &path : harmed) {
        if (needed.count(path) && !*error) return copy(path);
    }
    return nullptr;
}
