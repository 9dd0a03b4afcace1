// The file system of a store without encryption. It only ends the newest log as LogEnd.h says.
//
// RocksDB truncates that log to the size which it is told here, before it begins the next one.
#include "LogEnd.h"
#include "StoreFiles.h"

#include <algorithm>
#include <string>
#include <utility>

namespace martlet {
namespace {

using rocksdb::IODebugContext, rocksdb::IOOptions, rocksdb::IOStatus, rocksdb::Slice;

class PlainFiles : public rocksdb::FileSystemWrapper {
public:
    using FileSystemWrapper::FileSystemWrapper;

    const char *Name() const override { return "martlet.plain"; }

    IOStatus GetFileSize(const std::string &path, const IOOptions &options, uint64_t *size,
                         IODebugContext *context) override {
        bool may_be_torn = false;
        IOStatus status = target()->GetFileSize(path, options, size, context);
        if (status.ok()) status = check_may_be_torn(path, &may_be_torn);
        if (!status.ok() || !may_be_torn) return status;
        std::unique_ptr<rocksdb::FSRandomAccessFile> file;
        uint64_t zeros = *size;
        status = target()->NewRandomAccessFile(path, {}, &file, context);
        if (status.ok()) status = find_last_zeros(*file, &zeros);
        return status.ok() ? find_log_end(*file, zeros, may_be_torn, size) : status;
    }

    IOStatus NewSequentialFile(const std::string &path, const rocksdb::FileOptions &options,
                               std::unique_ptr<rocksdb::FSSequentialFile> *file,
                               IODebugContext *context) override {
        IOStatus status = target()->NewSequentialFile(path, options, file, context);
        if (!status.ok() || !Slice(path).ends_with(".log")) return status;
        uint64_t size = 0;
        status = GetFileSize(path, {}, &size, context);
        *file = std::make_unique<Beginning>(std::move(*file), size);
        return status;
    }

private:
    /// The first bytes of a file.
    class Beginning : public rocksdb::FSSequentialFile {
    public:
        Beginning(std::unique_ptr<FSSequentialFile> file, uint64_t size)
            : file_(std::move(file)), rest_(size) {}

        IOStatus Read(size_t count, const IOOptions &options, Slice *result, char *scratch,
                      IODebugContext *context) override {
            return file_->Read(take(count), options, result, scratch, context);
        }

        IOStatus Skip(uint64_t count) override { return file_->Skip(take(count)); }

    private:
        uint64_t take(uint64_t count) {
            count = std::min(count, rest_);
            rest_ -= count;
            return count;
        }

        std::unique_ptr<FSSequentialFile> file_;
        uint64_t rest_;
    };
};

} // namespace

std::shared_ptr<rocksdb::FileSystem> make_plain_files(std::shared_ptr<rocksdb::FileSystem> below) {
    return std::make_shared<PlainFiles>(below);
}

} // namespace martlet
