// Where a write-ahead log or a manifest ends, if a power failure has left zeros behind it.
//
// A file can grow before its new sectors are written. The zeros are not simply dropped, because a
// whole record may end with zeros too. `SyncedMark` detects the loss of synced records, and
// LogCheck.swift describes the format.
#pragma once

#include <rocksdb/file_system.h>

#include <string>

namespace martlet {

/// Moves `end` back over the zeros that precede it.
rocksdb::IOStatus find_last_zeros(const rocksdb::FSRandomAccessFile &file, uint64_t *end);

/// Whether a torn last record of this file may be dropped, which holds for the newest write-ahead
/// log. The older ones were synced whole, and nothing would notice the lost end of a manifest.
rocksdb::IOStatus check_may_be_torn(const std::string &path, bool *may_be_torn);

/// Lowers `size` to the end of the last record that begins before the stored zeros.
///
/// A record is torn if the zeros fill its last sectors and its checksum is wrong. The log then ends
/// where they begin, as if the file had never grown. History otherwise: (1) the power fails during
/// a write, (2) only its first page is on the disk, (3) a store with all its data does not start.
rocksdb::IOStatus find_log_end(const rocksdb::FSRandomAccessFile &contents, uint64_t zeros,
                               bool may_be_torn, uint64_t *size);

} // namespace martlet
