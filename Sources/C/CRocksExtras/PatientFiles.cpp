// Waits for space where RocksDB would fail the store: before a new file, and within a table.
//
// Another program can take the last block or inode after a flush has begun. `DiskWatch` then
// refuses writes and frees the reserve within half a second, and the flush has to last until then.
#include "StoreFiles.h"

#include <sys/statvfs.h>

#include <chrono>
#include <string>
#include <thread>

namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

/// The time for which one file may wait.
class Patience {
public:
    /// Sleeps for a moment; false if the time is used up.
    bool wait() {
        if (left_ < pause) return false;
        left_ -= pause;
        std::this_thread::sleep_for(pause);
        return true;
    }

private:
    static constexpr std::chrono::milliseconds pause{10};
    /// Twenty checks of the disk. After that the reserve has not helped, and the store has to stop.
    static constexpr std::chrono::seconds wait_max{10};

    std::chrono::milliseconds left_ = wait_max;
};

/// It looks before it writes, because a failed write may have stored a part and cannot be repeated.
class PatientTable : public rocksdb::FSWritableFileOwnerWrapper {
public:
    PatientTable(std::unique_ptr<FSWritableFile> file, std::string path, Patience patience)
        : FSWritableFileOwnerWrapper(std::move(file)), path_(std::move(path)),
          patience_(patience) {}

    using FSWritableFileOwnerWrapper::Append;

    IOStatus Append(const rocksdb::Slice &bytes, const IOOptions &options,
                    IODebugContext *context) override {
        while (!has_room(bytes.size()) && patience_.wait()) {}
        return target()->Append(bytes, options, context);
    }

private:
    /// For the header of an encrypted file, partly used blocks, and the record in the manifest.
    static constexpr uint64_t margin_bytes = 64 << 10;

    /// If the file system does not say, the write finds out.
    bool has_room(uint64_t byte_count) const {
        struct statvfs disk;
        if (statvfs(path_.c_str(), &disk) != 0 || disk.f_blocks == 0) return true;
        return uint64_t(disk.f_bavail) * disk.f_frsize >= byte_count + margin_bytes;
    }

    const std::string path_;
    Patience patience_;
};

class PatientFiles : public rocksdb::FileSystemWrapper {
public:
    using FileSystemWrapper::FileSystemWrapper;

    const char *Name() const override { return "martlet.patient"; }

    IOStatus NewWritableFile(const std::string &path, const rocksdb::FileOptions &options,
                             std::unique_ptr<rocksdb::FSWritableFile> *file,
                             IODebugContext *context) override {
        Patience patience;
        IOStatus status;
        do {
            status = target()->NewWritableFile(path, options, file, context);
        } while (status.IsNoSpace() && patience.wait());
        if (status.ok() && rocksdb::Slice(path).ends_with(".sst")) {
            *file = std::make_unique<PatientTable>(std::move(*file), path, patience);
        }
        return status;
    }
};

} // namespace

std::shared_ptr<rocksdb::FileSystem> martlet::make_patient_files(
    std::shared_ptr<rocksdb::FileSystem> below) {
    return std::make_shared<PatientFiles>(below);
}
