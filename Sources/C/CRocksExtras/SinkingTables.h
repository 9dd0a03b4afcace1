// Lets a table leave the base level early if that is cheaper than staying (SinkingTables.cpp).
#ifndef CROCKSEXTRAS_SINKINGTABLES_H
#define CROCKSEXTRAS_SINKINGTABLES_H

#include <rocksdb/db.h>
#include <rocksdb/table_properties.h>

#include <memory>

namespace martlet {

/// @param table_bytes the size at which a compaction starts a new table.
/// @param is_manual whether this thread runs a step of a plan, which chooses the next step itself.
std::shared_ptr<rocksdb::TablePropertiesCollectorFactory>
make_sinker_factory(uint64_t table_bytes, bool (*is_manual)());

/// See `crocks_sink_tables`.
void sink_tables(rocksdb::DB *database, rocksdb::ColumnFamilyHandle *family, bool is_on);

} // namespace martlet

#endif
