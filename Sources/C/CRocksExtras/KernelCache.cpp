// The lowest layer of files. It lets an event loop read the blocks that the kernel has in memory.
//
// RocksDB's own tier for reads without I/O knows only its block cache. So such a read is an
// ordinary one for RocksDB, and its thread tells the files not to wait. They then report the status
// that RocksDB reports for a block beyond its cache, which is never taken for a missing key or a
// failure. A table keeps its own descriptor here, because RocksDB's files hide theirs.
#include "CRocksExtras.h"
#include "StoreFiles.h"

#include <fcntl.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cerrno>
#include <string>
#include <system_error>
#include <utility>

namespace martlet {
namespace {

using rocksdb::IODebugContext, rocksdb::IOOptions, rocksdb::IOStatus, rocksdb::Slice;

/// The largest block for an event loop, stored and unpacked. It takes some tens of microseconds.
constexpr size_t block_bytes_max = 32 << 10;

struct ThreadState {
    crocks_read_mode mode = CROCKS_NO_READ;
    /// The unpacked bytes that this thread may still read without waiting.
    int64_t allowance = 0;
    /// Set if the present read has opened a table.
    KernelCache *opener = nullptr;
};

thread_local ThreadState thread;

bool may_wait() { return thread.mode == CROCKS_NO_READ || thread.mode == CROCKS_MAY_WAIT; }

/// Refuses the rest of the read too. History otherwise: (1) a large filter leaves the block cache,
/// (2) RocksDB ignores its refusal and reads on, (3) no reader thread ever loads it again.
IOStatus refuse() {
    thread.mode = CROCKS_REFUSED;
    return rocksdb::status_to_io_status(rocksdb::Status::Incomplete("not in memory"));
}

IOStatus failure(const char *step, const std::string &path) {
    int code = errno;
    std::string what = step + path, reason = std::generic_category().message(code);
    return code == ENOENT ? IOStatus::PathNotFound(what, reason) : IOStatus::IOError(what, reason);
}

class File : public rocksdb::FSRandomAccessFile {
public:
    File(int descriptor, std::string path, std::shared_ptr<KernelCache> cache, bool is_plain)
        : descriptor_(descriptor), path_(std::move(path)), cache_(std::move(cache)),
          is_plain_(is_plain) {}

    ~File() override { close(descriptor_); }

    IOStatus Read(uint64_t offset, size_t count, const IOOptions &, Slice *result, char *scratch,
                  IODebugContext *) const override {
        *result = Slice(scratch, 0);
        if (!may_wait()) return read_at_once(offset, count, result, scratch);
        size_t done = 0;
        while (done < count) {
            ssize_t found = pread(descriptor_, scratch + done, count - done, offset + done);
            if (found < 0 && errno == EINTR) continue;
            if (found < 0) return failure("While reading ", path_);
            if (found == 0) break;
            done += found;
        }
        *result = Slice(scratch, done);
        return IOStatus::OK();
    }

    /// RocksDB also asks for this during scans of cached blocks, and the call may wait.
    IOStatus Prefetch(uint64_t offset, size_t count, const IOOptions &, IODebugContext *) override {
        if (!may_wait() || readahead(descriptor_, offset, count) == 0) return IOStatus::OK();
        return failure("While prefetching ", path_);
    }

    /// A refused hint only costs time.
    void Hint(AccessPattern pattern) override {
        int advice = pattern == kRandom       ? POSIX_FADV_RANDOM
                     : pattern == kSequential ? POSIX_FADV_SEQUENTIAL
                                              : POSIX_FADV_NORMAL;
        posix_fadvise(descriptor_, 0, 0, advice);
    }

private:
    /// A reader thread repeats a refused read, and reports its error or a file that is too short.
    IOStatus read_at_once(uint64_t offset, size_t count, Slice *result, char *scratch) const {
        if (thread.mode == CROCKS_REFUSED || thread.allowance <= 0 || count > block_bytes_max) {
            return refuse();
        }
        iovec target = {scratch, count};
        ssize_t found = preadv2(descriptor_, &target, 1, offset, RWF_NOWAIT);
        if (found < 0 && (errno == EOPNOTSUPP || errno == ENOSYS || errno == EPERM)) {
            cache_->is_supported = false;
        }
        if (found != ssize_t(count)) return refuse();
        *result = Slice(scratch, count);
        return is_plain_ ? admit_block(*result) : IOStatus::OK();
    }

    const int descriptor_;
    const std::string path_;
    const std::shared_ptr<KernelCache> cache_;
    const bool is_plain_;
};

class KernelFiles : public rocksdb::FileSystemWrapper {
public:
    KernelFiles(std::shared_ptr<KernelCache> cache, bool is_plain)
        : FileSystemWrapper(FileSystem::Default()), cache_(std::move(cache)), is_plain_(is_plain) {}

    const char *Name() const override { return "martlet.kernel"; }

    IOStatus NewRandomAccessFile(const std::string &path, const rocksdb::FileOptions &,
                                 std::unique_ptr<rocksdb::FSRandomAccessFile> *file,
                                 IODebugContext *) override {
        if (!may_wait()) return refuse();
        if (thread.mode == CROCKS_MAY_WAIT && !thread.opener) {
            thread.opener = cache_.get();
            ++cache_->opening_count;
        }
        int descriptor = TEMP_FAILURE_RETRY(open(path.c_str(), O_RDONLY | O_CLOEXEC));
        if (descriptor < 0) return failure("While opening ", path);
        *file = std::make_unique<File>(descriptor, path, cache_, is_plain_);
        return IOStatus::OK();
    }

private:
    const std::shared_ptr<KernelCache> cache_;
    const bool is_plain_;
};

} // namespace

std::shared_ptr<rocksdb::FileSystem> make_kernel_files(std::shared_ptr<KernelCache> cache,
                                                       bool is_plain) {
    return std::make_shared<KernelFiles>(std::move(cache), is_plain);
}

/// A block ends with its kind of compression and a checksum. A compressed one begins with its
/// unpacked size as a varint, and may be a thousand times smaller.
IOStatus admit_block(const Slice &block) {
    if (may_wait()) return IOStatus::OK();
    constexpr size_t trailer_bytes = 5, varint_bytes = 5;
    uint64_t unpacked = block.size();
    if (block.size() > trailer_bytes && block[block.size() - trailer_bytes] != 0) {
        unpacked = 0;
        for (size_t place = 0; place < varint_bytes; place++) {
            unpacked |= uint64_t(block[place] & 0x7F) << 7 * place;
            if (!(block[place] & 0x80)) break;
        }
    }
    if (unpacked > block_bytes_max) return refuse();
    thread.allowance -= unpacked;
    return IOStatus::OK();
}

/// RocksDB holds a lock while it opens a table, and an ordinary read of that table waits for it.
/// History: (1) the loop is refused a table, (2) a reader thread opens it on a slow disk, (3) the
/// next read of the loop waits as long. So the loop keeps to the block cache meanwhile. It can
/// still meet a table that a compaction opens, or a read that begins to open one just then.
bool KernelCache::is_usable() const {
    return thread.allowance > 0 && opening_count == 0 && is_supported;
}

} // namespace martlet

void crocks_allow_kernel_reads(size_t byte_count) { martlet::thread.allowance = byte_count; }

crocks_read_mode crocks_exchange_read_mode(crocks_read_mode mode) {
    if (martlet::thread.opener) --std::exchange(martlet::thread.opener, nullptr)->opening_count;
    return std::exchange(martlet::thread.mode, mode);
}
