/// The record with which any replica proves that its data contains a version of `/v1/kv`. See
/// `records.proto`.
///
/// A commit gets its timestamp before it is in the log, so an applied index proves nothing about a
/// version. The leader therefore states in its entries which versions it has closed. The statement
/// stays true under every later leader, so a program that does not know the record only lets it
/// age.
package import Base
package import Raft
package import Storage
package import Transactions

package struct ClosedVersion: Hashable, Sendable {
    /// Every commit up to this version is in the log up to the entry with the record, as a version
    /// or as a lock.
    package var version: Timestamp
    /// The term of the leader that wrote the record.
    package var term: Term
    /// Whether no commit above `version` is in the log, as long as no other term has begun.
    package var isNewest: Bool
    /// No lock of that log commits at or below this version; nil if it has no locks.
    package var oldestLock: Timestamp?
    /// The `PartLock.hiddenKeys` of the locks that remain after this entry.
    package var hiddenKeys: KeyBits = []
    /// The log was committed up to this index when the entry with the record was proposed.
    package var committed: LogIndex = 0

    package init(
        _ version: Timestamp = .zero, term: Term = 0, isNewest: Bool = false,
        oldestLock: Timestamp? = nil
    ) {
        self.version = version
        self.term = term
        self.isNewest = isNewest
        self.oldestLock = oldestLock
    }

    /// The key in the raw family. Frozen.
    package static func key(of group: GroupID) -> Key {
        group == .first ? firstKey : RegionDescriptor.ownKey("closed", of: group)
    }

    private static let firstKey = SystemSpace.key("closed")

    /// - Parameter found: the result of a read of the key. Without a record nothing is closed.
    /// - Returns: nil if the record is not in memory.
    package init?(_ found: consuming Lookup) throws(StorageError) {
        switch consume found {
        case .notCached: return nil
        case .missing: self.init()
        case .found(let value):
            do throws(DecodeError) {
                try self.init(decoding: value)
            } catch {
                throw .corrupt("the record of the closed version: \(error)")
            }
        }
    }

    // Hot path: every log entry with a versioned write.
    package var encoded: Bytes {
        var bytes = Bytes()
        bytes.reserveCapacity(Self.byteCountMax)
        RecordVersion.append(to: &bytes)
        bytes.appendField(2, fixed64: version.rawValue)
        bytes.appendField(3, varint: term)
        bytes.appendField(4, bool: isNewest)
        bytes.appendField(5, optionalVarint: oldestLock?.rawValue)
        bytes.appendField(6, varint: committed)
        bytes.appendField(7, varint: hiddenKeys.rawValue)
        return SystemSpace.record(bytes)
    }

    private static let byteCountMax = 60

    package init(decoding value: Bytes) throws(DecodeError) {
        self.init()
        var reader = WireReader(try SystemSpace.content(of: value))
        var format = RecordVersion(of: "a closed version")
        while let field = try reader.next() {
            switch field.number {
            case 1: try format.read(field, &reader)
            case 2: version = Timestamp(rawValue: try reader.fixed64(field))
            case 3: term = try reader.varint(field)
            case 4: isNewest = try reader.bool(field)
            case 5: oldestLock = Timestamp(rawValue: try reader.varint(field))
            case 6: committed = try reader.varint(field)
            case 7: hiddenKeys = KeyBits(rawValue: try reader.varint(field))
            default: try reader.skip(field)
            }
        }
        try format.finish(reader)
    }
}

extension ClosedVersion {
    /// The commit index that the last record in these entries names; zero if they have none.
    ///
    /// A crash loses the data since its last flush, and Raft stores no commit index. Without this
    /// one a replica would have nothing to read until it hears of a leader. An entry proves it even
    /// if it is never committed itself, because the entries before it are those of its leader.
    static func commitIndex(in entries: [Bytes], of group: GroupID) -> LogIndex {
        let key = key(of: group).bytes
        do throws(DecodeError) {
            for entry in entries.reversed() {
                guard let batch = try CommandRecord.batch(ofEntry: entry),
                    let last = batch.operations.last, last.family == .raw, last.kind == .put,
                    batch.arena[last.key].elementsEqual(key)
                else { continue }
                return try ClosedVersion(decoding: Bytes(batch.arena[last.value])).committed
            }
            return 0
        } catch {
            // The replica reports the entry when it has to apply it.
            return 0
        }
    }
}
