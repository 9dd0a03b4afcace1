// Finds the end of a log by the rules of LogEnd.h, for plain and encrypted files.
#include "LogEnd.h"

#include <rocksdb/file_checksum.h>

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

namespace martlet {

using rocksdb::FSRandomAccessFile, rocksdb::IOStatus, rocksdb::Slice;

namespace {

constexpr size_t block_bytes = 32 << 10, header_bytes = 7;
/// The least that a disk writes at once.
constexpr size_t sector_bytes = 512;

/// The checksum covers the type and the payload. It is stored rotated and shifted.
bool has_right_checksum(std::string_view record) {
    auto generator = rocksdb::GetFileChecksumGenCrc32cFactory()->CreateFileChecksumGenerator({});
    const std::string_view covered = record.substr(header_bytes - 1);
    generator->Update(covered.data(), covered.size());
    generator->Finalize();
    uint32_t sum = 0, stored = 0;
    for (char byte : generator->GetChecksum()) sum = sum << 8 | uint8_t(byte);
    for (int place = 3; place >= 0; place--) stored = stored << 8 | uint8_t(record[place]);
    return (sum >> 15 | sum << 17) + 0xA282EAD8 == stored;
}

} // namespace

IOStatus find_last_zeros(const FSRandomAccessFile &file, uint64_t *end) {
    char buffer[4096];
    while (*end > 0) {
        uint64_t start = *end - std::min<uint64_t>(*end, sizeof buffer);
        Slice bytes;
        IOStatus status = file.Read(start, *end - start, {}, &bytes, buffer, nullptr);
        if (!status.ok()) return status;
        size_t last = bytes.ToStringView().find_last_not_of('\0');
        *end = last == std::string_view::npos ? start : start + last + 1;
        if (*end > start) break;
    }
    return IOStatus::OK();
}

IOStatus check_may_be_torn(const std::string &path, bool *may_be_torn) {
    *may_be_torn = false;
    if (!Slice(path).ends_with(".log")) return IOStatus::OK();
    const size_t name_start = path.rfind('/') + 1;
    const std::string folder = path.substr(0, name_start) + ".", own = path.substr(name_start);
    std::vector<std::string> names;
    IOStatus status = rocksdb::FileSystem::Default()->GetChildren(folder, {}, &names, nullptr);
    *may_be_torn = std::none_of(names.begin(), names.end(), [&](const std::string &name) {
        return Slice(name).ends_with(".log") &&
               std::pair(name.size(), name) > std::pair(own.size(), own);
    });
    return status;
}

IOStatus find_log_end(const FSRandomAccessFile &contents, uint64_t zeros, bool may_be_torn,
                      uint64_t *size) {
    if (zeros == *size) return IOStatus::OK();
    // The offsets below are within the block in which the zeros begin.
    const size_t written = zeros % block_bytes;
    const size_t first_empty_sector = (written + sector_bytes - 1) / sector_bytes * sector_bytes;
    const uint64_t base = zeros - written;
    std::string buffer(std::min<uint64_t>(block_bytes, *size - base), 0);
    Slice bytes;
    IOStatus status = contents.Read(base, buffer.size(), {}, &bytes, buffer.data(), nullptr);
    if (!status.ok()) return status;
    const std::string_view block = bytes.ToStringView();
    size_t start = 0, end = 0;
    while (end < written && end + header_bytes <= block.size()) {
        start = end;
        end += header_bytes + uint8_t(block[start + 4]) + (uint8_t(block[start + 5]) << 8);
    }
    const bool is_cut = end > block.size();
    if (may_be_torn && first_empty_sector < std::min(end, block.size()) &&
        (is_cut || !has_right_checksum(block.substr(start, end - start)))) {
        *size = zeros;
    } else if (*size - zeros >= header_bytes && end <= block_bytes) {
        // Readers ignore a shorter rest, and `LogCheck` reports a record that exceeds its block.
        *size = is_cut ? zeros : base + end;
    }
    return status;
}

} // namespace martlet
