// A file system for RocksDB that encrypts every file in the format of FileCipher.h.
//
// Each file has its own header, so renames, links and checkpoints need no bookkeeping. No offset is
// ever written twice: two images of the disk would then have different data under one key stream,
// which reveals both.
//
// RocksDB's own NewEncryptedFS is not used. In version 7.8 it appends a second header to a table
// that it ingests, and aborts at a file that a crash has left shorter than its header. The files
// here do not derive from RocksDB's wrappers, which would pass plaintext through any new method.
#include "CRocksExtras.h"
#include "LogEnd.h"
#include "StoreFiles.h"

#include <algorithm>
#include <string>
#include <utility>

namespace martlet {
namespace {

using rocksdb::FileOptions, rocksdb::IODebugContext, rocksdb::IOOptions, rocksdb::IOStatus,
    rocksdb::Slice;

constexpr uint64_t header_bytes = CROCKS_HEADER_BYTES;

bool is_log(const std::string &path) {
    Slice name(path.c_str() + (path.rfind('/') + 1));
    return name.ends_with(".log") || name.starts_with("MANIFEST-");
}

IOStatus written_once() { return IOStatus::NotSupported("an encrypted file is written only once"); }

/// The contents of a file up to the size that it had when it was opened.
class Reader : public rocksdb::FSRandomAccessFile {
public:
    explicit Reader(std::unique_ptr<FSRandomAccessFile> file) : file_(std::move(file)) {}

    /// A crash can leave a file with a part of its header, or with only zeros. Both are empty.
    IOStatus load(const std::string &path, uint64_t stored_size, const std::vector<DataKey> &keys) {
        if (stored_size <= header_bytes) return IOStatus::OK();
        char buffer[header_bytes];
        Slice header;
        IOStatus status = file_->Read(0, header_bytes, {}, &header, buffer, nullptr);
        if (!status.ok()) return status;
        cipher_ = FileCipher::open(keys, header.ToStringView());
        if (cipher_) size_ = stored_size - header_bytes;
        if (cipher_ && !is_log(path)) return status;
        uint64_t zeros = stored_size;
        status = find_last_zeros(*file_, &zeros);
        if (!status.ok() || zeros == 0) return status;
        if (cipher_) return end_log(path, std::max(zeros, header_bytes) - header_bytes);
        return IOStatus::Corruption("the header is damaged, or is not of this store's keys", path);
    }

    uint64_t size() const { return size_; }

    IOStatus Read(uint64_t offset, size_t count, const IOOptions &options, Slice *result,
                  char *scratch, IODebugContext *context) const override {
        *result = Slice(scratch, 0);
        if (offset >= size_) return IOStatus::OK();
        Slice stored;
        count = std::min<uint64_t>(count, size_ - offset);
        IOStatus status =
            file_->Read(header_bytes + offset, count, options, &stored, scratch, context);
        if (!status.ok()) return status;
        cipher_->apply(offset, stored.data(), stored.size(), scratch);
        *result = Slice(scratch, stored.size());
        return admit_block(*result);
    }

    IOStatus Prefetch(uint64_t offset, size_t count, const IOOptions &options,
                      IODebugContext *context) override {
        return file_->Prefetch(header_bytes + offset, count, options, context);
    }

    void Hint(AccessPattern pattern) override { file_->Hint(pattern); }

private:
    /// Stored zeros would decrypt to noise, so they end every kind of log.
    IOStatus end_log(const std::string &path, uint64_t zeros) {
        bool may_be_torn = false;
        IOStatus status = check_may_be_torn(path, &may_be_torn);
        return status.ok() ? find_log_end(*this, zeros, may_be_torn, &size_) : status;
    }

    std::unique_ptr<FSRandomAccessFile> file_;
    std::optional<FileCipher> cipher_;
    uint64_t size_ = 0;
};

class SequentialReader : public rocksdb::FSSequentialFile {
public:
    explicit SequentialReader(std::unique_ptr<Reader> file) : file_(std::move(file)) {}

    IOStatus Read(size_t count, const IOOptions &options, Slice *result, char *scratch,
                  IODebugContext *context) override {
        IOStatus status = file_->Read(offset_, count, options, result, scratch, context);
        offset_ += result->size();
        return status;
    }

    IOStatus Skip(uint64_t count) override {
        offset_ += count;
        return IOStatus::OK();
    }

private:
    std::unique_ptr<Reader> file_;
    uint64_t offset_ = 0;
};

class Writer : public rocksdb::FSWritableFile {
public:
    /// A new file. It gets its header with its first contents, so an empty file needs no space.
    Writer(std::unique_ptr<FSWritableFile> file, const DataKey &key, bool is_log)
        : file_(std::move(file)), cipher_(FileCipher::create(key, &header_)), is_log_(is_log) {}

    /// An existing file, which can only be synced and truncated.
    Writer(std::unique_ptr<FSWritableFile> file, uint64_t size)
        : file_(std::move(file)), size_(size) {}

    using FSWritableFile::Append;

    IOStatus Append(const Slice &data, const IOOptions &options, IODebugContext *context) override {
        if (!cipher_) return written_once();
        if (!header_.empty() && !data.empty()) {
            status_ = file_->Append(std::exchange(header_, {}), options, context);
            // A power failure must not keep the first record and lose the page before it.
            if (status_.ok() && is_log_) status_ = file_->Sync(options, context);
        }
        for (size_t done = 0; done < data.size() && status_.ok(); done += piece_max) {
            size_t count = std::min(piece_max, data.size() - done);
            if (buffer_.size() < count) buffer_.resize(count);
            cipher_->apply(size_, data.data() + done, count, buffer_.data());
            status_ = file_->Append({buffer_.data(), count}, options, context);
            if (status_.ok()) size_ += count;
        }
        return status_;
    }

    IOStatus Truncate(uint64_t size, const IOOptions &options, IODebugContext *context) override {
        if (size > size_) return written_once();
        cipher_.reset();
        size_ = size;
        // A part of a header must not be completed with zeros.
        return file_->Truncate(size ? header_bytes + size : 0, options, context);
    }

    uint64_t GetFileSize(const IOOptions &, IODebugContext *) override { return size_; }

    IOStatus Close(const IOOptions &options, IODebugContext *context) override {
        return file_->Close(options, context);
    }

    IOStatus Flush(const IOOptions &options, IODebugContext *context) override {
        return file_->Flush(options, context);
    }

    IOStatus Sync(const IOOptions &options, IODebugContext *context) override {
        return file_->Sync(options, context);
    }

    IOStatus Fsync(const IOOptions &options, IODebugContext *context) override {
        return file_->Fsync(options, context);
    }

    bool IsSyncThreadSafe() const override { return file_->IsSyncThreadSafe(); }

    IOStatus RangeSync(uint64_t offset, uint64_t count, const IOOptions &options,
                       IODebugContext *context) override {
        return file_->RangeSync(header_bytes + offset, count, options, context);
    }

    IOStatus InvalidateCache(size_t offset, size_t count) override {
        return file_->InvalidateCache(header_bytes + offset, count);
    }

    void SetPreallocationBlockSize(size_t size) override { file_->SetPreallocationBlockSize(size); }

    void PrepareWrite(size_t offset, size_t count, const IOOptions &options,
                      IODebugContext *context) override {
        file_->PrepareWrite(header_bytes + offset, count, options, context);
    }

private:
    /// The size of RocksDB's own buffer for a file.
    static constexpr size_t piece_max = 1 << 20;

    std::unique_ptr<FSWritableFile> file_;
    /// Empty once it is written.
    std::string header_;
    /// Absent if nothing may be appended.
    std::optional<FileCipher> cipher_;
    bool is_log_ = false;
    uint64_t size_ = 0;
    std::string buffer_;
    /// A failure is final, because a part of that write may be on the disk.
    IOStatus status_;
};

class EncryptedFiles : public rocksdb::FileSystemWrapper {
public:
    EncryptedFiles(const std::shared_ptr<FileSystem> &below, std::vector<DataKey> keys)
        : FileSystemWrapper(below), keys_(std::move(keys)) {}

    const char *Name() const override { return "martlet.encrypted"; }

    IOStatus NewRandomAccessFile(const std::string &path, const FileOptions &,
                                 std::unique_ptr<rocksdb::FSRandomAccessFile> *file,
                                 IODebugContext *) override {
        std::unique_ptr<Reader> reader;
        IOStatus status = open(path, &reader);
        if (status.ok()) *file = std::move(reader);
        return status;
    }

    IOStatus NewSequentialFile(const std::string &path, const FileOptions &,
                               std::unique_ptr<rocksdb::FSSequentialFile> *file,
                               IODebugContext *) override {
        std::unique_ptr<Reader> reader;
        IOStatus status = open(path, &reader);
        if (status.ok()) *file = std::make_unique<SequentialReader>(std::move(reader));
        return status;
    }

    IOStatus GetFileSize(const std::string &path, const IOOptions &, uint64_t *size,
                         IODebugContext *) override {
        std::unique_ptr<Reader> reader;
        IOStatus status = open(path, &reader);
        *size = status.ok() ? reader->size() : 0;
        return status;
    }

    /// The base class asks `GetFileSize`, whereas the wrapper would list the stored sizes.
    IOStatus GetChildrenFileAttributes(const std::string &folder, const IOOptions &options,
                                       std::vector<rocksdb::FileAttributes> *result,
                                       IODebugContext *context) override {
        return FileSystem::GetChildrenFileAttributes(folder, options, result, context);
    }

    IOStatus NewWritableFile(const std::string &path, const FileOptions &options,
                             std::unique_ptr<rocksdb::FSWritableFile> *file,
                             IODebugContext *context) override {
        IOStatus status = target()->NewWritableFile(path, appending(options), file, context);
        if (status.ok()) *file = std::make_unique<Writer>(std::move(*file), keys_[0], is_log(path));
        return status;
    }

    /// An ingestion syncs a table in this way, and a replay frees the preallocated space of a log.
    IOStatus ReopenWritableFile(const std::string &path, const FileOptions &options,
                                std::unique_ptr<rocksdb::FSWritableFile> *file,
                                IODebugContext *context) override {
        uint64_t size = 0;
        IOStatus status = GetFileSize(path, {}, &size, context);
        if (!status.ok()) return status;
        status = target()->ReopenWritableFile(path, appending(options), file, context);
        if (status.ok()) *file = std::make_unique<Writer>(std::move(*file), size);
        return status;
    }

    IOStatus ReuseWritableFile(const std::string &, const std::string &, const FileOptions &,
                               std::unique_ptr<rocksdb::FSWritableFile> *,
                               IODebugContext *) override {
        return written_once();
    }

    IOStatus NewRandomRWFile(const std::string &, const FileOptions &,
                             std::unique_ptr<rocksdb::FSRandomRWFile> *,
                             IODebugContext *) override {
        return written_once();
    }

    IOStatus NewMemoryMappedFileBuffer(
        const std::string &, std::unique_ptr<rocksdb::MemoryMappedFileBuffer> *) override {
        return written_once();
    }

    IOStatus Truncate(const std::string &, size_t, const IOOptions &, IODebugContext *) override {
        return written_once();
    }

private:
    /// With other options a file would be longer than what was written to it.
    static FileOptions appending(FileOptions options) {
        options.use_mmap_writes = options.use_direct_writes = false;
        options.fallocate_with_keep_size = true;
        return options;
    }

    IOStatus open(const std::string &path, std::unique_ptr<Reader> *reader) {
        std::unique_ptr<rocksdb::FSRandomAccessFile> file;
        uint64_t stored_size = 0;
        IOStatus status = target()->NewRandomAccessFile(path, {}, &file, nullptr);
        if (status.ok()) status = target()->GetFileSize(path, {}, &stored_size, nullptr);
        if (!status.ok()) return status;
        *reader = std::make_unique<Reader>(std::move(file));
        return (*reader)->load(path, stored_size, keys_);
    }

    const std::vector<DataKey> keys_;
};

} // namespace

std::shared_ptr<rocksdb::FileSystem> make_encrypted_files(
    std::shared_ptr<rocksdb::FileSystem> below, std::vector<DataKey> keys) {
    return std::make_shared<EncryptedFiles>(below, std::move(keys));
}

} // namespace martlet
