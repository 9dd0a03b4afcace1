// Keeps failures of files from RocksDB's assertions, which abort the process in Debian's build.
//
// A failure of the info log, the file LOG, only loses lines here. History otherwise: (1) another
// program fills the disk for a moment, (2) a timer writes the buffered lines and fails, (3) there
// is space again, and a flush logs its start, which aborts.
#include "StoreFiles.h"

#include <rocksdb/env.h>
#include <rocksdb/file_system.h>

#include <atomic>
#include <cstdarg>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <memory>
#include <string>

namespace {

class LossyLogger : public rocksdb::Logger {
public:
    explicit LossyLogger(const std::string &path) : file_(fopen(path.c_str(), "we")) {
        // Some lines come from threads that should not wait for the disk.
        if (file_) setvbuf(file_, buffer_, _IOFBF, sizeof buffer_);
    }

    ~LossyLogger() override {
        if (file_) fclose(file_);
    }

    using Logger::Logv;

    void Logv(const char *format, va_list arguments) override {
        char *text = nullptr;
        int count = vasprintf(&text, format, arguments);
        if (count < 0) return;
        timespec now;
        clock_gettime(CLOCK_REALTIME, &now);
        tm parts;
        char time[32] = "";
        if (localtime_r(&now.tv_sec, &parts)) strftime(time, sizeof time, "%Y/%m/%d-%T", &parts);
        unsigned long long thread = rocksdb::Env::Default()->GetThreadID();
        const char *end = count > 0 && text[count - 1] == '\n' ? "" : "\n";
        int written = 0;
        if (file_) {
            written = fprintf(file_, "%s.%06ld %llu %s%s", time, now.tv_nsec / 1000, thread, text,
                              end);
        }
        // Lost lines count too, so that RocksDB starts a new file in time.
        byte_count_ += written > 0 ? written : count;
        free(text);
    }

    void Flush() override {
        if (file_) fflush(file_);
    }

    size_t GetLogFileSize() const override { return byte_count_; }

private:
    /// Other threads may still log to a closed logger, so only the destructor closes the file.
    rocksdb::Status CloseImpl() override {
        Flush();
        return rocksdb::Status::OK();
    }

    /// Null if it could not be created. The C library locks it for each call.
    FILE *const file_;
    char buffer_[64 << 10];
    std::atomic<size_t> byte_count_{0};
};

class SilentLogger : public rocksdb::Logger {
public:
    using Logger::Logv;

    void Logv(const char *, va_list) override {}

    size_t GetLogFileSize() const override { return 0; }

private:
    rocksdb::Status CloseImpl() override { return rocksdb::Status::OK(); }
};

/// RocksDB parses the properties of a table before it compares their checksum. It checks every
/// length, but trusts their last bit, which announces a hash index that properties never have.
/// They end before the index of the meta blocks, whose offset is in the footer. A table that cannot
/// be read that far is left to RocksDB, which reports the reason.
bool announces_hash_index(const rocksdb::FSRandomAccessFile &table, uint64_t size) {
    // Of format 5. The footer begins with one byte and then that offset, as a varint.
    constexpr size_t footer_bytes = 53, trailer_bytes = 5, varint_bytes = 9;
    char buffer[varint_bytes];
    rocksdb::Slice bytes;
    auto read = [&](uint64_t offset, size_t count) {
        return table.Read(offset, count, {}, &bytes, buffer, nullptr).ok() && bytes.size() == count;
    };
    if (size < footer_bytes || !read(size - footer_bytes + 1, varint_bytes)) return false;
    uint64_t index = 0;
    for (size_t place = 0; place < varint_bytes; place++) {
        index |= static_cast<uint64_t>(bytes[place] & 0x7F) << 7 * place;
        if (!(bytes[place] & 0x80)) break;
    }
    return index > trailer_bytes && read(index - trailer_bytes - 1, 1) && (bytes[0] & 0x80);
}

class GuardedFiles : public rocksdb::FileSystemWrapper {
public:
    GuardedFiles(const std::shared_ptr<FileSystem> &below, bool has_info_log)
        : FileSystemWrapper(below), has_info_log_(has_info_log) {}

    const char *Name() const override { return "martlet.files"; }

    rocksdb::IOStatus NewRandomAccessFile(const std::string &path,
                                          const rocksdb::FileOptions &options,
                                          std::unique_ptr<rocksdb::FSRandomAccessFile> *file,
                                          rocksdb::IODebugContext *context) override {
        rocksdb::IOStatus status = target()->NewRandomAccessFile(path, options, file, context);
        if (!status.ok() || !rocksdb::Slice(path).ends_with(".sst")) return status;
        uint64_t size = 0;
        if (GetFileSize(path, {}, &size, context).ok() && announces_hash_index(**file, size)) {
            return rocksdb::IOStatus::Corruption("the properties of a table are damaged", path);
        }
        return status;
    }

    /// RocksDB still limits the size and the number of the files.
    rocksdb::IOStatus NewLogger(const std::string &path, const rocksdb::IOOptions &,
                                std::shared_ptr<rocksdb::Logger> *logger,
                                rocksdb::IODebugContext *) override {
        if (has_info_log_) {
            *logger = std::make_shared<LossyLogger>(path);
        } else {
            *logger = std::make_shared<SilentLogger>();
        }
        return rocksdb::IOStatus::OK();
    }

private:
    const bool has_info_log_;
};

} // namespace

std::shared_ptr<rocksdb::FileSystem> martlet::make_guarded_files(
    std::shared_ptr<rocksdb::FileSystem> below, bool has_info_log) {
    return std::make_shared<GuardedFiles>(below, has_info_log);
}
