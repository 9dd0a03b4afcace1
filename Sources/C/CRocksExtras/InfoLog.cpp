// RocksDB's info log, the file LOG, whose failures only lose lines.
//
// RocksDB's own logger ignores them too, but where assertions are enabled, as in Debian's build,
// the next line then aborts the process. History: (1) another program fills the disk for a moment,
// (2) a timer writes the buffered lines and fails, (3) there is space again, and a flush logs its
// start. The same happens if the next file of the log cannot be created.
#include "CRocksExtras.h"

#include <rocksdb/c.h>
#include <rocksdb/env.h>
#include <rocksdb/file_system.h>
#include <rocksdb/options.h>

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

/// RocksDB still limits the size and the number of the files.
class FilesWithLossyLog : public rocksdb::FileSystemWrapper {
public:
    FilesWithLossyLog() : FileSystemWrapper(rocksdb::FileSystem::Default()) {}

    const char *Name() const override { return "martlet.files"; }

    rocksdb::IOStatus NewLogger(const std::string &path, const rocksdb::IOOptions &,
                                std::shared_ptr<rocksdb::Logger> *logger,
                                rocksdb::IODebugContext *) override {
        *logger = std::make_shared<LossyLogger>(path);
        return rocksdb::IOStatus::OK();
    }
};

} // namespace

bool crocks_tolerate_log_failures(rocksdb_options_t *options) {
    auto *object = reinterpret_cast<rocksdb::Options *>(options);
    if (object->max_log_file_size != rocksdb_options_get_max_log_file_size(options)) return false;
    // It is never destroyed, because a database that has failed stays open until the process ends.
    static rocksdb::Env *environment =
        rocksdb::NewCompositeEnv(std::make_shared<FilesWithLossyLog>()).release();
    object->env = environment;
    return true;
}
