// A small random sample of the records of each table, from which `GarbageCensus` estimates how many
// of the table's bytes are garbage.
//
// Counting deletions would not do: one deletion can hide ten bytes or four million. A record is
// therefore chosen in proportion to its size, by priority sampling (Duffield, Lund and Thorup). The
// sample is a property of the table, which programs that do not know it ignore.
#include "TableSample.h"

#include <rocksdb/sst_file_reader.h>

#include <algorithm>

namespace martlet {
namespace {

/// The name of the property. Another encoding needs another name.
constexpr char property_name[] = "martlet.sample";
/// With so many records, the standard error of a share is at most 6 %.
constexpr size_t records_max = 64;
/// Maximum size of the keys of a sample with several records. Open tables keep it in memory.
constexpr size_t key_bytes_max = 8 << 10;
/// Minimum number of bytes that a record represents, so that small tables have small samples.
constexpr double weight_min = 1024;
/// Minimum size that a deletion counts as. It takes few bytes, but every scan steps over it, which
/// takes as long as compacting so many bytes.
constexpr size_t deletion_bytes = 256;

class Sampler {
public:
    void add(const rocksdb::Slice &key, size_t value_count, bool is_deletion) {
        size_t size = is_deletion ? std::max(key.size(), deletion_bytes) : key.size() + value_count;
        double chance = next_chance();
        if (size <= threshold_ * chance) return;
        SampledRecord record{key.ToString(), uint32_t(value_count), is_deletion, size};
        heap_.push_back({size / chance, std::move(record)});
        std::push_heap(heap_.begin(), heap_.end(), has_higher_priority);
        key_bytes_ += key.size();
        while (heap_.size() > records_max || (heap_.size() > 1 && key_bytes_ > key_bytes_max)) {
            std::pop_heap(heap_.begin(), heap_.end(), has_higher_priority);
            threshold_ = heap_.back().priority;
            key_bytes_ -= heap_.back().record.key.size();
            heap_.pop_back();
        }
    }

    std::vector<SampledRecord> sample() const {
        std::vector<SampledRecord> records;
        for (const Candidate &candidate : heap_) {
            records.push_back(candidate.record);
            records.back().weight = std::max(candidate.record.weight, uint64_t(threshold_));
        }
        return records;
    }

private:
    struct Candidate {
        double priority;
        SampledRecord record;
    };

    static bool has_higher_priority(const Candidate &a, const Candidate &b) {
        return a.priority > b.priority;
    }

    /// A number in (0, 1], from the upper half of a linear congruential generator.
    double next_chance() {
        state_ = state_ * 6364136223846793005ULL + 1442695040888963407ULL;
        return double((state_ >> 32) + 1) / 4294967296.0;
    }

    /// The candidate with the lowest priority is the first.
    std::vector<Candidate> heap_;
    size_t key_bytes_ = 0;
    /// The highest priority that is not in the sample.
    double threshold_ = weight_min;
    uint64_t state_ = 1;
};

/// A record is encoded as these numbers in little-endian order, followed by its key.
enum FieldBytes : size_t { key_field = 4, value_field = 4, kind_field = 1, weight_field = 8 };

void append(std::string *text, uint64_t number, FieldBytes count) {
    for (size_t i = 0; i < count; ++i) text->push_back(char(number >> (8 * i)));
}

uint64_t take(rocksdb::Slice *rest, FieldBytes count) {
    uint64_t number = 0;
    for (size_t i = 0; i < count; ++i) number |= uint64_t(uint8_t((*rest)[i])) << (8 * i);
    rest->remove_prefix(count);
    return number;
}

class Collector : public rocksdb::TablePropertiesCollector {
public:
    const char *Name() const override { return property_name; }

    rocksdb::Status AddUserKey(const rocksdb::Slice &key, const rocksdb::Slice &value,
                               rocksdb::EntryType type, rocksdb::SequenceNumber,
                               uint64_t) override {
        sampler_.add(key, value.size(), type == rocksdb::kEntryDelete);
        return rocksdb::Status::OK();
    }

    rocksdb::Status Finish(rocksdb::UserCollectedProperties *properties) override {
        std::string text;
        for (const SampledRecord &record : sampler_.sample()) {
            append(&text, record.key.size(), key_field);
            append(&text, record.value_count, value_field);
            append(&text, record.is_deletion, kind_field);
            append(&text, record.weight, weight_field);
            text += record.key;
        }
        (*properties)[property_name] = std::move(text);
        return rocksdb::Status::OK();
    }

    /// RocksDB would write these into its info log, which must not contain keys.
    rocksdb::UserCollectedProperties GetReadableProperties() const override { return {}; }

private:
    Sampler sampler_;
};

class CollectorFactory : public rocksdb::TablePropertiesCollectorFactory {
public:
    const char *Name() const override { return property_name; }

    rocksdb::TablePropertiesCollector *CreateTablePropertiesCollector(Context) override {
        return new Collector;
    }
};

} // namespace

std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> make_sampler_factory() {
    return std::make_shared<CollectorFactory>();
}

bool stored_sample(const rocksdb::TableProperties &table, std::vector<SampledRecord> *sample) {
    auto found = table.user_collected_properties.find(property_name);
    if (found == table.user_collected_properties.end()) return false;
    rocksdb::Slice rest = found->second;
    while (rest.size() >= key_field + value_field + kind_field + weight_field) {
        SampledRecord record;
        size_t key_count = take(&rest, key_field);
        record.value_count = uint32_t(take(&rest, value_field));
        record.is_deletion = take(&rest, kind_field) != 0;
        record.weight = take(&rest, weight_field);
        if (key_count > rest.size()) return false;
        record.key.assign(rest.data(), key_count);
        rest.remove_prefix(key_count);
        sample->push_back(std::move(record));
    }
    return rest.empty();
}

rocksdb::Status read_sample(const rocksdb::Options &options, const std::string &path,
                            std::vector<SampledRecord> *sample) {
    rocksdb::SstFileReader reader(options);
    rocksdb::Status status = reader.Open(path);
    if (!status.ok()) return status;
    rocksdb::ReadOptions reading;
    reading.fill_cache = false;
    reading.total_order_seek = true;
    std::unique_ptr<rocksdb::Iterator> records(reader.NewIterator(reading));
    Sampler sampler;
    for (records->SeekToFirst(); records->Valid(); records->Next()) {
        sampler.add(records->key(), records->value().size(), false);
    }
    *sample = sampler.sample();
    return records->status();
}

} // namespace martlet
