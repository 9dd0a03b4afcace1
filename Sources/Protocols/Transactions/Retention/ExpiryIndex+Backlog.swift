/// Builds the expiry index of a new region in steps, after its split.
///
/// The index is ordered by time, so a split cannot divide it. The parent drops the entries of keys
/// that it has lost when they are due. Reads do not depend on the index.
package import Base
package import Storage

extension ExpiryIndex {
    /// Records that the index of a region lacks the entries of these keys.
    package static func addBacklog(
        _ keys: KeyRange, of records: RegionRecords, to batch: inout WriteBatch
    ) {
        guard let key = records.indexBacklog else { return }
        batch.put(.raw, key, encode(backlog: VersionedSpace.range(keys)))
    }

    /// The next entries and the new backlog; nil if the index is complete.
    static func backlogStep(
        of records: RegionRecords, in view: any EngineView
    ) throws(StorageError) -> WriteBatch? {
        guard let backlog = records.indexBacklog,
            case .found(let found) = try view.get(.raw, backlog, tier: .disk)
        else { return nil }
        let range = try decode(backlog: found)
        var batch = WriteBatch()
        var meter = ReadMeter()
        var damage: DecodeError?
        let outcome = try view.scan(.raw, range, reverse: false, tier: .disk) { stored, version in
            if meter.weight >= Limits.garbageVisitsPerStep || batch.byteCount > Limits.bytesPerPart
            {
                let rest = KeyRange(start: Key(Bytes(stored)), end: range.end)
                batch.put(.raw, backlog, encode(backlog: rest))
                return .stop
            }
            meter.pass(stored, version) { true }
            do throws(DecodeError) {
                if let expiry = try VersionRecord.decode(version).expiresAt {
                    batch.put(.raw, key(stored, expiresAt: expiry, in: records), record)
                }
                return .more
            } catch {
                damage = error
                return .stop
            }
        }
        if let damage { throw .corrupt("a version: \(damage)") }
        if outcome == .complete { batch.delete(.raw, backlog) }
        return batch
    }

    private static func encode(backlog stored: KeyRange) -> Bytes {
        var bytes = Bytes()
        bytes.appendPrefixed(stored.start.bytes)
        bytes.appendPrefixed(stored.end?.bytes ?? [])
        return SystemSpace.record(bytes)
    }

    private static func decode(backlog record: Bytes) throws(StorageError) -> KeyRange {
        do throws(DecodeError) {
            var cursor = ByteCursor(try SystemSpace.content(of: record))
            let start = Key(try cursor.readPrefixed())
            return KeyRange(start: start, end: Key(try cursor.readPrefixed()))
        } catch {
            throw .corrupt("the backlog of an expiry index: \(error)")
        }
    }
}
