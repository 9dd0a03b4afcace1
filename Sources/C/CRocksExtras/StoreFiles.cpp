// The file system of one database, for RocksDB and for the code that reads its files beside it.
#include "StoreFiles.h"
#include "CRocksExtras.h"

#include <rocksdb/c.h>
#include <rocksdb/env.h>
#include <rocksdb/options.h>

#include <cstdlib>
#include <cstring>
#include <string>

struct crocks_files {
    std::unique_ptr<rocksdb::Env> environment;
    std::shared_ptr<martlet::KernelCache> cache;
};

struct crocks_reader {
    std::unique_ptr<rocksdb::SequentialFile> file;
};

namespace {

bool has_failed(const rocksdb::Status &status, char **error) {
    if (status.ok()) return false;
    *error = strdup(status.ToString().c_str());
    if (!*error) abort();
    return true;
}

} // namespace

crocks_files *crocks_files_create(const uint8_t *keys, size_t key_count) {
    std::vector<martlet::DataKey> ring;
    for (size_t i = 0; i < key_count; ++i) ring.emplace_back(keys + i * MARTLET_KEY_BYTES);
    bool is_plain = ring.empty();
    auto cache = std::make_shared<martlet::KernelCache>();
    auto files = martlet::make_kernel_files(cache, is_plain);
    files = martlet::make_patient_files(
        is_plain ? martlet::make_plain_files(files) : martlet::make_encrypted_files(files, ring));
    // The info log would bypass the encryption, and compactions log keys.
    files = martlet::make_guarded_files(files, is_plain);
    return new crocks_files{rocksdb::NewCompositeEnv(files), cache};
}

bool crocks_can_read_kernel_cache(crocks_files *files) { return files->cache->is_usable(); }

void crocks_files_destroy(crocks_files *files) { delete files; }

bool crocks_use_files(rocksdb_options_t *options, crocks_files *files) {
    auto *object = reinterpret_cast<rocksdb::Options *>(options);
    if (object->env != rocksdb::Env::Default()) return false;
    object->env = files->environment.get();
    return true;
}

crocks_reader *crocks_reader_open(crocks_files *files, const char *path, char **error) {
    std::unique_ptr<rocksdb::SequentialFile> file;
    if (has_failed(files->environment->NewSequentialFile(path, &file, {}), error)) return nullptr;
    return new crocks_reader{std::move(file)};
}

size_t crocks_reader_read(crocks_reader *reader, void *buffer, size_t count, char **error) {
    rocksdb::Slice bytes;
    if (has_failed(reader->file->Read(count, &bytes, static_cast<char *>(buffer)), error)) return 0;
    return bytes.size();
}

void crocks_reader_close(crocks_reader *reader) { delete reader; }

void crocks_reader_copy(crocks_reader *reader, crocks_files *files, const char *path,
                        char **error) {
    std::unique_ptr<rocksdb::WritableFile> file;
    if (has_failed(files->environment->NewWritableFile(path, &file, {}), error)) return;
    std::string buffer(1 << 20, 0);
    while (size_t count = crocks_reader_read(reader, buffer.data(), buffer.size(), error)) {
        if (has_failed(file->Append({buffer.data(), count}), error)) return;
    }
    if (!*error && !has_failed(file->Sync(), error)) has_failed(file->Close(), error);
}
