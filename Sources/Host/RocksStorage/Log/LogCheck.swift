/// Distinguishes a write-ahead log that a crash truncated from a damaged one, before RocksDB
/// replays it.
///
/// RocksDB checks the checksum of each record, but the checksum covers neither the record's length
/// nor the end of the log. RocksDB therefore treats some damage as the normal end of a log, and
/// silently drops all later records, even acknowledged ones: a length in the last block that
/// exceeds the block, a type of a recycled log, or a header of zeros. One flipped bit is enough
/// (docs/dev/bugs-of-other-systems.md row 71).
///
/// A record truncated by a crash is the last one in its log, and its payload is incomplete. Three
/// cases therefore count as damage: a length beyond the end although the batch in the record is
/// complete; zeros before other data; and record types that this store never writes. One case
/// cannot be detected here: a missing or truncated last record that was acknowledged. `SyncedMark`
/// detects it for the Raft log. A record whose last sectors were never written looks truncated too,
/// because the file system ends the log there (LogEnd.h).
///
/// The payload contains data of clients, so it is not searched for records; the batch itself
/// contains its length. History: (1) a complete record behind a truncated one counted as damage,
/// (2) a client's value contained seven bytes that look like a record, (3) after a power failure
/// the store did not start.
///
/// The format: a log consists of blocks of 32 KiB with records. A record has a masked CRC-32C of
/// type and payload (4 bytes), the length of the payload (2), a type (1: complete; 2 to 4: first,
/// middle and last part) and the payload. Numbers are little-endian. The last 6 bytes of a block
/// may be padding.
internal import Base
internal import Storage

enum LogCheck {
    private static let blockBytes = 32 << 10
    private static let headerBytes = 7

    private enum BlockEnd {
        case whole
        /// The log ends in this block with a truncated record at this offset.
        case cutOff(at: Int)
        /// All bytes from this offset on have to be zero.
        case zeros(at: Int)
        /// The offset and a description of the damage.
        case damaged(at: Int, String)
    }

    /// Checks every log in a database folder, including the manifest, which has the same format. A
    /// missing folder is valid.
    static func verify(folder: String, in files: RocksFiles) throws(StorageError) {
        for name in try DataDirectory.names(in: folder)
        where name.hasSuffix(".log") || name.hasPrefix("MANIFEST-") {
            let log = try RocksFiles.Reader(folder + "/" + name, in: files)
            if let found = try damage(in: log, ofBatches: name.hasSuffix(".log")) {
                throw .corrupt("\(name): \(found)")
            }
        }
    }

    /// Returns a description of the damage, or nil if a crash explains the state of the log.
    /// - Parameter ofBatches: true for a write-ahead log, false for a manifest.
    private static func damage(
        in log: RocksFiles.Reader, ofBatches: Bool
    ) throws(StorageError) -> String? {
        var base = 0
        // The position of a header of zeros.
        var zeros: Int?
        // The parts of the last record so far.
        var payload = Bytes()
        while true {
            let block = try log.read(blockBytes)
            if let zeros, block.contains(where: { $0 != 0 }) {
                return "a record of zeros at byte \(zeros) is followed by data"
            }
            guard zeros == nil else {
                if block.count < blockBytes { return nil }
                continue
            }
            let isLast = block.count < blockBytes
            switch end(of: block, &payload) {
            case .whole: break
            case .zeros(let offset): zeros = base + offset
            case .damaged(let offset, let what): return "\(what) at byte \(base + offset)"
            case .cutOff(let offset):
                guard isLast else {
                    return "a record at byte \(base + offset) is longer than its block"
                }
                let wasWhole = ofBatches ? isWhole(payload) : payloadMatches(block, at: offset)
                return wasWhole ? "a record whose length is wrong at byte \(base + offset)" : nil
            }
            if isLast { return nil }
            base += block.count
        }
    }

    private static func end(of block: Bytes, _ payload: inout Bytes) -> BlockEnd {
        var offset = 0
        while offset + headerBytes <= block.count {
            let length = length(of: block, at: offset)
            let type = block[offset + 6]
            if type == 0, length == 0 {
                return block[offset...].allSatisfy { $0 == 0 }
                    ? .zeros(at: offset) : .damaged(at: offset, "a record of zeros before data")
            }
            guard (1...4).contains(type) else {
                return .damaged(at: offset, "a record of the unknown type \(type)")
            }
            if type < 3 { payload.removeAll(keepingCapacity: true) }
            let end = offset + headerBytes + length
            payload += block[offset + headerBytes..<min(end, block.count)]
            guard end <= block.count else { return .cutOff(at: offset) }
            offset = end
        }
        return .whole
    }

    /// Whether a batch is complete: a sequence number (8 bytes), a count (4) and that number of
    /// changes. Each change has a type (0: deletion, 1: put), a key with its length and, for a put,
    /// a value with its length. No key is empty and no value consists of zeros only, so zeros from
    /// a power failure never count as a complete batch.
    private static func isWhole(_ batch: Bytes) -> Bool {
        var cursor = ByteCursor(batch)
        do throws(DecodeError) {
            _ = try cursor.readUInt64()
            let count = try cursor.readBytes(count: 4).reversed().reduce(0) { $0 << 8 | Int($1) }
            guard count > 0 else { return false }
            for _ in 0..<count {
                let type = try cursor.readByte()
                guard type <= 1, try !cursor.readPrefixed().isEmpty else { return false }
                if type == 1, try cursor.readPrefixed().allSatisfy({ $0 == 0 }) { return false }
            }
            return true
        } catch {
            return false
        }
    }

    /// Whether the checksum of the record at `offset` matches a shorter payload.
    private static func payloadMatches(_ block: Bytes, at offset: Int) -> Bool {
        let stored = (0..<4).reduce(UInt32(0)) {
            $0 | UInt32(block[offset + $1]) << (8 * UInt32($1))
        }
        var register = CRC32C.initial
        for byte in block[(offset + 6)...] {
            register = CRC32C.updated(register, byte)
            if CRC32C.masked(register) == stored { return true }
        }
        return false
    }

    private static func length(of block: Bytes, at offset: Int) -> Int {
        Int(block[offset + 4]) | Int(block[offset + 5]) << 8
    }
}

/// CRC-32C (Castagnoli), computed byte by byte, because only truncated manifests need it.
private enum CRC32C {
    static let initial: UInt32 = 0xFFFF_FFFF

    private static let table: [UInt32] = (0..<256 as Range<UInt32>).map { byte in
        (0..<8).reduce(byte) { crc, _ in crc & 1 == 1 ? crc >> 1 ^ 0x82F6_3B78 : crc >> 1 }
    }

    static func updated(_ register: UInt32, _ byte: UInt8) -> UInt32 {
        register >> 8 ^ table[Int(UInt8(truncatingIfNeeded: register) ^ byte)]
    }

    /// The checksum as RocksDB stores it: rotated and shifted, because checksums of data with
    /// embedded checksums are weak.
    static func masked(_ register: UInt32) -> UInt32 {
        let sum = ~register
        return (sum >> 15 | sum << 17) &+ 0xA282_EAD8
    }
}
