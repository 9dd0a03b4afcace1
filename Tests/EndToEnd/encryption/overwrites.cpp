// A preloaded library that asks the file system of each database to write an offset twice.
//
// No option makes RocksDB do so, but a later version might. Each attempt gets a new file in
// OVERWRITE_FOLDER, and prints its name, whether it was refused, and whether the file has changed.
#include <rocksdb/c.h>
#include <rocksdb/env.h>
#include <rocksdb/file_system.h>
#include <rocksdb/options.h>

#include <cstdio>
#include <cstdlib>
#include <dlfcn.h>

namespace {

void require(const rocksdb::Status &status) {
    if (status.ok()) return;
    fprintf(stderr, "overwrites.cpp: %s\n", status.ToString().c_str());
    abort();
}

void attempt_overwrites(rocksdb::FileSystem &files) {
    const std::string path = std::string(getenv("OVERWRITE_FOLDER")) + "/000001.log";
    std::unique_ptr<rocksdb::FSWritableFile> file;
    auto stored = [&] {
        std::string bytes;
        require(rocksdb::ReadFileToString(rocksdb::Env::Default(), path, &bytes));
        return bytes;
    };
    auto attempt = [&](const char *name, auto prepare, auto call) {
        require(files.NewWritableFile(path, {}, &file, nullptr));
        require(file->Append("first contents", {}, nullptr));
        prepare();
        const std::string before = stored();
        const rocksdb::IOStatus status = call();
        fprintf(stderr, "overwrite %s %s %s\n", name,
                status.IsNotSupported() ? "refused" : status.ok() ? "done" : "failed",
                stored() == before ? "unchanged" : "changed");
        file.reset();
    };
    auto keep = [] {};
    auto close = [&] { file.reset(); };
    auto reopen = [&] { require(files.ReopenWritableFile(path, {}, &file, nullptr)); };
    auto shorten = [&] { require(file->Truncate(5, {}, nullptr)); };
    auto append = [&] { return file->Append("other", {}, nullptr); };

    attempt("append", keep, append);
    attempt("append_reopened", reopen, append);
    attempt("append_truncated", shorten, append);
    attempt("append_at", keep, [&] { return file->PositionedAppend("other", 0, {}, nullptr); });
    attempt("extend", keep, [&] { return file->Truncate(100, {}, nullptr); });
    attempt("truncate_by_name", keep, [&] { return files.Truncate(path, 5, {}, nullptr); });
    attempt("recycle", close, [&] {
        return files.ReuseWritableFile(path, path, {}, &file, nullptr);
    });
    attempt("random_access", close, [&] {
        std::unique_ptr<rocksdb::FSRandomRWFile> opened;
        return files.NewRandomRWFile(path, {}, &opened, nullptr);
    });
    attempt("map", close, [&] {
        std::unique_ptr<rocksdb::MemoryMappedFileBuffer> mapped;
        return files.NewMemoryMappedFileBuffer(path, &mapped);
    });
    auto create_growing = [&] {
        rocksdb::FileOptions options;
        options.fallocate_with_keep_size = false;
        require(files.NewWritableFile(path, options, &file, nullptr));
    };
    attempt("preallocate", create_growing, [&] {
        file->SetPreallocationBlockSize(1 << 16);
        file->PrepareWrite(0, 100, {}, nullptr);
        return rocksdb::IOStatus::OK();
    });
}

} // namespace

rocksdb_t *rocksdb_open_column_families(const rocksdb_options_t *options, const char *path,
                                        int count, const char *const *names,
                                        const rocksdb_options_t *const *families,
                                        rocksdb_column_family_handle_t **handles, char **error) {
    const auto *object = reinterpret_cast<const rocksdb::Options *>(options);
    fprintf(stderr, "database %s recycles %zu\n", path, object->recycle_log_file_num);
    attempt_overwrites(*object->env->GetFileSystem());
    void *next = dlsym(RTLD_NEXT, __func__);
    return reinterpret_cast<decltype(&rocksdb_open_column_families)>(next)(
        options, path, count, names, families, handles, error);
}
