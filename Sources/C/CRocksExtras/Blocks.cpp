// Decides where the blocks of a table end.
//
// A block is compressed by itself. So a small one is cheap to unpack for one key, and a large one
// needs less disk, because its records share their names and words. Here the size follows the
// records: a read unpacks a few times its own value, and the versions of a key stay together.
#include "Blocks.h"

#include <string>

namespace {

/// A read of a small value beyond the cache spends most of its time on unpacking this.
constexpr size_t bytes_least = 4 << 10;
/// With three JSON rows of 1 KB in a block, a table takes a quarter more disk than with twelve.
constexpr size_t records_wanted = 12;
/// Larger blocks save little more. A value above this gets its own, so that the reads of its
/// neighbours do not unpack it.
constexpr size_t bytes_most = 16 << 10;
/// A further version of a key often differs in a few bytes, and then takes next to no space.
constexpr size_t bytes_most_with_history = 32 << 10;
/// The sequence number and the type, which RocksDB appends to each key.
constexpr size_t trailer_bytes = 8;

class Blocks : public rocksdb::FlushBlockPolicy {
public:
    /// Returns whether the record begins a new block. An empty block must not be written.
    bool Update(const rocksdb::Slice &key, const rocksdb::Slice &value) override {
        rocksdb::Slice group = martlet::group_of({key.data(), key.size() - trailer_bytes});
        bool is_history = group == rocksdb::Slice(group_);
        if (!is_history) group_.assign(group.data(), group.size());
        size_t added = key.size() + value.size();
        bool begins = record_count_ > 0 && !has_room(byte_count_ + added, is_history);
        if (begins) byte_count_ = record_count_ = 0;
        byte_count_ += added;
        record_count_ += 1;
        return begins;
    }

private:
    bool has_room(size_t byte_count, bool is_history) const {
        if (is_history) return byte_count <= bytes_most_with_history;
        return byte_count <= (record_count_ < records_wanted ? bytes_most : bytes_least);
    }

    std::string group_;
    size_t byte_count_ = 0;
    size_t record_count_ = 0;
};

class BlocksFactory : public rocksdb::FlushBlockPolicyFactory {
public:
    const char *Name() const override { return "martlet.blocks"; }

    rocksdb::FlushBlockPolicy *NewFlushBlockPolicy(const rocksdb::BlockBasedTableOptions &,
                                                   const rocksdb::BlockBuilder &) const override {
        return new Blocks;
    }
};

} // namespace

std::shared_ptr<rocksdb::FlushBlockPolicyFactory> martlet::make_block_policy() {
    return std::make_shared<BlocksFactory>();
}
