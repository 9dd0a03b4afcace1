// The layers of the file system below a database. StoreFiles.cpp stacks them.
#pragma once

#include "FileCipher.h"

#include <rocksdb/file_system.h>

#include <atomic>
#include <memory>
#include <vector>

namespace martlet {

/// What the threads of one database know about reads that do not wait (KernelCache.cpp).
struct KernelCache {
    std::atomic<bool> is_supported{true};
    /// The number of running reads that have opened a table.
    std::atomic<int> opening_count{0};

    /// Whether the calling thread may make such a read now.
    bool is_usable() const;
};

/// - is_plain: otherwise the layer that decrypts has to call `admit_block`.
std::shared_ptr<rocksdb::FileSystem> make_kernel_files(std::shared_ptr<KernelCache> cache,
                                                       bool is_plain);

/// Charges a read that must not wait for a block, and refuses one that takes long to unpack.
rocksdb::IOStatus admit_block(const rocksdb::Slice &block);

std::shared_ptr<rocksdb::FileSystem> make_plain_files(std::shared_ptr<rocksdb::FileSystem> below);

/// The first key encrypts, and all decrypt.
std::shared_ptr<rocksdb::FileSystem> make_encrypted_files(
    std::shared_ptr<rocksdb::FileSystem> below, std::vector<DataKey> keys);

std::shared_ptr<rocksdb::FileSystem> make_patient_files(std::shared_ptr<rocksdb::FileSystem> below);

std::shared_ptr<rocksdb::FileSystem> make_guarded_files(std::shared_ptr<rocksdb::FileSystem> below,
                                                        bool has_info_log);

} // namespace martlet
