// Lets the bloom filters of tables and memtables answer whether a key has any version, by a prefix
// extractor that drops the version from a stored key (`VersionGroup`).
//
// A table records the name of its extractor. RocksDB does not ask the filter of a table without
// this name for a group, and a program without the extractor asks only for whole keys, which the
// filters still contain. So tables of earlier programs remain valid, and so does the way back.
#include "Blocks.h"
#include "CRocksExtras.h"

#include <rocksdb/c.h>
#include <rocksdb/options.h>
#include <rocksdb/slice_transform.h>

#include <memory>

namespace {

class VersionGroups : public rocksdb::SliceTransform {
public:
    /// Any change of the two functions below needs another name.
    const char *Name() const override { return "martlet.groups.1"; }

    /// The versions of keys begin with t, and the outcomes of requests with o.
    bool InDomain(const rocksdb::Slice &key) const override {
        return key.size() > order_count && (key[0] == 't' || key[0] == 'o');
    }

    /// An iterator also calls it for the key after a group, which may be outside the domain.
    rocksdb::Slice Transform(const rocksdb::Slice &key) const override {
        return InDomain(key) ? rocksdb::Slice(key.data(), key.size() - order_count) : key;
    }

private:
    static constexpr size_t order_count = 8;
};

} // namespace

rocksdb::Slice martlet::group_of(const rocksdb::Slice &key) {
    static const VersionGroups &groups = *new VersionGroups;
    return groups.Transform(key);
}

void crocks_filter_groups(rocksdb_options_t *options) {
    reinterpret_cast<rocksdb::Options *>(options)->prefix_extractor =
        std::make_shared<VersionGroups>();
}
