// The part of TableSample.cpp that CRocksExtras.cpp uses.
#ifndef TABLESAMPLE_H
#define TABLESAMPLE_H

#include <rocksdb/db.h>
#include <rocksdb/table_properties.h>

#include <memory>
#include <string>
#include <vector>

namespace martlet {

struct SampledRecord {
    std::string key;
    uint32_t value_count;
    bool is_deletion;
    /// The uncompressed bytes of the table that this record represents.
    uint64_t weight;
};

/// Makes RocksDB store a sample in each table that it writes.
std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> make_sampler_factory();

/// Decodes the stored sample; false if the table has none.
bool stored_sample(const rocksdb::TableProperties &table, std::vector<SampledRecord> *sample);

/// Reads the whole table to sample its values. Its deletions are not visible this way.
rocksdb::Status read_sample(const rocksdb::Options &options, const std::string &path,
                            std::vector<SampledRecord> *sample);

} // namespace martlet

#endif
