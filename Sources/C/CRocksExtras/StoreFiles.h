// The layers of the file system below a database. StoreFiles.cpp stacks them.
#pragma once

#include "FileCipher.h"

#include <rocksdb/file_system.h>

#include <memory>
#include <vector>

namespace martlet {

std::shared_ptr<rocksdb::FileSystem> make_plain_files();

/// The first key encrypts, and all decrypt.
std::shared_ptr<rocksdb::FileSystem> make_encrypted_files(std::vector<DataKey> keys);

std::shared_ptr<rocksdb::FileSystem> make_patient_files(std::shared_ptr<rocksdb::FileSystem> below);

std::shared_ptr<rocksdb::FileSystem> make_guarded_files(std::shared_ptr<rocksdb::FileSystem> below,
                                                        bool has_info_log);

} // namespace martlet
