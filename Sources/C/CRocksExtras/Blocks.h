// How records are grouped: by the versions of one key, and into the blocks of a table.
#ifndef CROCKSEXTRAS_BLOCKS_H
#define CROCKSEXTRAS_BLOCKS_H

#include <rocksdb/flush_block_policy.h>
#include <rocksdb/slice.h>

#include <memory>

namespace martlet {

/// What a stored key shares with the other versions of its key (VersionGroups.cpp).
rocksdb::Slice group_of(const rocksdb::Slice &key);

std::shared_ptr<rocksdb::FlushBlockPolicyFactory> make_block_policy();

} // namespace martlet

#endif
