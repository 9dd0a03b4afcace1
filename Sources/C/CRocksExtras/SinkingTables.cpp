// Marks a new table of the base level for compaction if less than its own size lies below it.
//
// History without it: (1) keys are loaded in ascending order, (2) each flush also has locks and
// records of the region, which precede all versions, so it overlaps the whole base level, (3) each
// compaction of level 0 rewrites that level, (4) RocksDB rewrites the result again, to clear the
// sequence numbers of tables that have nothing below them.
//
// RocksDB compacts marked tables before it does (4), and a mark stays with a table that it moves.
// Tables of scattered keys overlap much more, and are not marked. An `EventListener` could do the
// same, but with one RocksDB releases its lock in the middle of flushes and of failures.
#include "SinkingTables.h"

#include <mutex>
#include <string>

namespace {

constexpr char name[] = "martlet.sinker";
/// A table smaller than a full one divided by this number is never marked, so that the last level
/// does not fill with small tables.
constexpr uint64_t least_share = 8;

class SinkerFactory : public rocksdb::TablePropertiesCollectorFactory {
public:
    SinkerFactory(uint64_t table_bytes, bool (*is_manual)())
        : least_bytes_(table_bytes / least_share), is_manual_(is_manual) {}

    const char *Name() const override { return name; }

    rocksdb::TablePropertiesCollector *CreateTablePropertiesCollector(Context context) override;

    void attach(rocksdb::DB *database, rocksdb::ColumnFamilyHandle *family) {
        std::lock_guard<std::mutex> guard(mutex_);
        database_ = database;
        family_ = family;
    }

    /// Takes RocksDB's lock, which a compaction does not hold while it writes.
    bool should_sink(int level, const std::string &least, const std::string &greatest,
                     uint64_t byte_count) {
        if (byte_count < least_bytes_ || is_manual_()) return false;
        std::lock_guard<std::mutex> guard(mutex_);
        uint64_t base_level = 0;
        if (!database_ || !database_->GetIntProperty(family_, "rocksdb.base-level", &base_level) ||
            uint64_t(level) != base_level || level + 1 == database_->NumberLevels(family_)) {
            return false;
        }
        rocksdb::ColumnFamilyMetaData tables;
        database_->GetColumnFamilyMetaData(family_, &tables);
        uint64_t bytes_below = 0;
        for (const auto &lower : tables.levels) {
            if (lower.level <= level) continue;
            for (const auto &table : lower.files) {
                bool overlaps = table.smallestkey <= greatest && least <= table.largestkey;
                if (overlaps) bytes_below += table.size;
            }
        }
        return bytes_below <= byte_count;
    }

private:
    const uint64_t least_bytes_;
    bool (*const is_manual_)();
    std::mutex mutex_;
    rocksdb::DB *database_ = nullptr;
    rocksdb::ColumnFamilyHandle *family_ = nullptr;
};

/// It adds nothing to the table.
class Sinker : public rocksdb::TablePropertiesCollector {
public:
    Sinker(SinkerFactory &factory, int level) : factory_(factory), level_(level) {}

    const char *Name() const override { return name; }

    rocksdb::Status AddUserKey(const rocksdb::Slice &key, const rocksdb::Slice &,
                               rocksdb::EntryType, rocksdb::SequenceNumber,
                               uint64_t file_size) override {
        if (level_ <= 0) return rocksdb::Status::OK();
        if (least_.empty()) least_ = key.ToString();
        greatest_.assign(key.data(), key.size());
        byte_count_ = file_size;
        return rocksdb::Status::OK();
    }

    rocksdb::Status Finish(rocksdb::UserCollectedProperties *) override {
        return rocksdb::Status::OK();
    }

    rocksdb::UserCollectedProperties GetReadableProperties() const override { return {}; }

    bool NeedCompact() const override {
        return level_ > 0 && factory_.should_sink(level_, least_, greatest_, byte_count_);
    }

private:
    SinkerFactory &factory_;
    /// 0 for a flush, and negative for a table of a snapshot.
    const int level_;
    std::string least_, greatest_;
    uint64_t byte_count_ = 0;
};

rocksdb::TablePropertiesCollector *SinkerFactory::CreateTablePropertiesCollector(Context context) {
    return new Sinker(*this, context.level_at_creation);
}

} // namespace

std::shared_ptr<rocksdb::TablePropertiesCollectorFactory>
martlet::make_sinker_factory(uint64_t table_bytes, bool (*is_manual)()) {
    return std::make_shared<SinkerFactory>(table_bytes, is_manual);
}

void martlet::sink_tables(rocksdb::DB *database, rocksdb::ColumnFamilyHandle *family, bool is_on) {
    rocksdb::Options options = database->GetOptions(family);
    for (const auto &factory : options.table_properties_collector_factories) {
        if (rocksdb::Slice(factory->Name()) != name) continue;
        static_cast<SinkerFactory &>(*factory).attach(is_on ? database : nullptr, family);
    }
}
