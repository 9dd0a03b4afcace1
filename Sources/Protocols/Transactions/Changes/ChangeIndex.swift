/// The written keys of a region in the order of their versions, so that finding changes costs what
/// has changed and not what is stored.
///
///     key    x | millisecond, 8 bytes big-endian | the beginning of the first item
///     value  the other items | 0x00
///     item   varint: twice the version's counter, plus 1 for a span | key | [end of the span]
///
/// One record has the commits of one log entry and one millisecond. Keys have their length in
/// front. A large transaction has one item with the span of its keys, so its entry hardly grows. An
/// item may name a version that was never written, or a key that the region has lost. Frozen.
///
/// The index is complete only above two versions: the one at which region 1 has turned it on
/// (`FeedNews.indexedFrom`), and the region's own mark from a split or a merge. History without the
/// mark: (1) a put commits at 30, (2) its key moves to a child, whose index lacks it, (3) a watch
/// from 20 misses it.
package import Base
package import Storage

/// The keys that a region writes for one commit.
package enum CommittedKeys: Hashable, Sendable {
    case listed([Key])
    /// Some keys of this range, which has an end.
    case span(KeyRange)

    /// What they add to a log entry, approximately.
    package var byteCount: Int {
        switch self {
        case .listed(let keys): keys.reduce(0) { $0 + $1.bytes.count + 4 }
        case .span(let range): range.byteCount
        }
    }
}

package enum ChangeIndex {
    struct Item {
        var version: Timestamp
        var key: Key
        /// The end of the span that begins at `key`; nil for a single key.
        var end: Key?
    }

    package struct Record: Sendable {
        let wall: WallTime
        private var items = Bytes()
        /// The bytes of `items` that are in the key. No other record has that version of that key.
        private var headCount = 0

        package init(at wall: WallTime) { self.wall = wall }

        init(key: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer, in records: RegionRecords)
            throws(DecodeError)
        {
            wall = try ChangeIndex.time(of: key, in: records)
            items = Bytes(key.dropFirst(records.changes.count + 8))
            headCount = items.count
            items.append(contentsOf: value.dropLast())
        }

        package var isEmpty: Bool { items.isEmpty }

        /// Whether a commit at this version may join the record.
        package func takes(_ version: Timestamp) -> Bool {
            version.wall == wall && items.count < Limits.changeRecordBytes
        }

        package mutating func add(_ written: CommittedKeys, at version: Timestamp) {
            switch written {
            case .listed(let keys): for key in keys { add(Item(version: version, key: key)) }
            case .span(let range): add(Item(version: version, key: range.start, end: range.end))
            }
        }

        package func store(in records: RegionRecords, into batch: inout WriteBatch) {
            guard !isEmpty else { return }
            let key = ChangeIndex.start(of: wall, in: records).bytes + items[..<headCount]
            batch.put(.raw, Key(key), SystemSpace.record(Bytes(items[headCount...])))
        }

        fileprivate mutating func add(_ item: Item) {
            let counter = item.version.rawValue - Timestamp(wall).rawValue
            items.appendVarint(counter << 1 | (item.end == nil ? 0 : 1))
            items.appendPrefixed(item.key.bytes)
            if headCount == 0 { headCount = items.count }
            if let end = item.end { items.appendPrefixed(end.bytes) }
        }

        func forEachItem(_ body: (Item) -> Void) throws(DecodeError) {
            var cursor = ByteCursor(items)
            while !cursor.isAtEnd {
                let head = try cursor.readVarint()
                let version = Timestamp(rawValue: Timestamp(wall).rawValue | head >> 1)
                let key = Key(try cursor.readPrefixed())
                let end = head & 1 == 0 ? nil : Key(try cursor.readPrefixed())
                body(Item(version: version, key: key, end: end))
            }
        }
    }

    static func start(of wall: WallTime, in records: RegionRecords) -> Key {
        var stored = records.changes
        stored.appendUInt64(wall.milliseconds)
        return Key(stored)
    }

    /// Where the records stand that have versions from this one on.
    static func range(from version: Timestamp, in records: RegionRecords) -> KeyRange {
        KeyRange(
            start: start(of: version.wall, in: records), end: Key(records.changes).prefixSuccessor)
    }

    static func time(
        of key: UnsafeRawBufferPointer, in records: RegionRecords
    ) throws(DecodeError) -> WallTime {
        let offset = records.changes.count
        guard key.count > offset + 8 else {
            throw DecodeError(expected: "a time and a change", offset: key.count)
        }
        let word = key.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
        return WallTime(milliseconds: UInt64(bigEndian: word))
    }

    /// Records that the index of a new region has no commit up to this version.
    package static func addMark(
        _ version: Timestamp, of records: RegionRecords, to batch: inout WriteBatch
    ) {
        if let key = records.indexedFrom { batch.put(.raw, key, SafePoint.encode(version)) }
    }

    /// The region's own mark: zero without one, and nil if memory does not have the record.
    static func mark(
        of records: RegionRecords, in view: any EngineView, tier: ReadTier
    ) throws(StorageError) -> Timestamp? {
        guard let key = records.indexedFrom else { return .zero }
        return try SafePoint.read(view.get(.raw, key, tier: tier))
    }
}

// MARK: Splits and merges

extension ChangeIndex {
    /// What a new region takes from the index of its parent, or of one of its sources.
    package struct Inheritance {
        private let keys: KeyRange
        private let child: RegionRecords
        package private(set) var batch = WriteBatch()
        /// The version above which no item is missing.
        package private(set) var mark = Timestamp.zero

        package init(of keys: KeyRange, by child: RegionRecords) {
            self.keys = keys
            self.child = child
        }

        /// Copies the items of a record that have the inherited keys. A span is cut to these, or
        /// two sources that have it from a common parent would overwrite each other's record.
        package mutating func add(_ record: Record) throws(DecodeError) {
            var own = Record(at: record.wall)
            try record.forEachItem { item in
                guard let end = item.end else {
                    if keys.contains(item.key) { own.add(item) }
                    return
                }
                let span = KeyRange(start: item.key, end: end).intersection(keys)
                if !span.isEmpty { own.add(.span(span), at: item.version) }
            }
            own.store(in: child, into: &batch)
        }

        /// Copies the newest stored records, and marks the version above which none is missing.
        /// - Parameter byteLimit: of the records that are read.
        package mutating func addStored(
            of parent: RegionRecords, above safePoint: Timestamp, byteLimit: Int,
            in view: any EngineView
        ) throws(StorageError) {
            // This many records hold seconds of commits. Their number is limited because the event
            // loop needs about 2 µs for even the shortest record.
            let recordsMax = 4_096
            mark = try ChangeIndex.mark(of: parent, in: view, tier: .disk) ?? .zero
            var meter = ReadMeter()
            var damage: DecodeError?
            let range = ChangeIndex.range(from: safePoint, in: parent)
            _ = try view.scan(.raw, range, reverse: true, tier: .disk) { key, value in
                do throws(DecodeError) {
                    let record = try Record(key: key, value: value, in: parent)
                    meter.pass(key, value) { true }
                    guard meter.byteCount <= byteLimit, meter.recordCount <= recordsMax else {
                        mark = max(mark, .last(of: record.wall))
                        return .stop
                    }
                    try add(record)
                    return .more
                } catch {
                    damage = error
                    return .stop
                }
            }
            if let damage { throw .corrupt("the index of changes: \(damage)") }
            if mark > .zero { ChangeIndex.addMark(mark, of: child, to: &batch) }
        }
    }
}

// MARK: Cleanup

extension GarbageSearch {
    /// Finds the records of the index that are below the safe point. A pass over versions begins
    /// with them.
    /// - Returns: a finding without `next` once none is left.
    package func stepOverChanges(
        from start: Cursor, over view: any EngineView
    ) throws(StorageError) -> Finding {
        var finding = Finding()
        var range = ChangeIndex.range(from: .zero, in: records)
        if range.contains(start.key) {
            range.start = start.key
        } else if start != .start {
            return finding
        }
        var byteCount = 0
        var damage: DecodeError?
        _ = try view.scan(.raw, range, reverse: false, tier: .disk) { key, _ in
            do throws(DecodeError) {
                finding.latest = try ChangeIndex.time(of: key, in: records)
            } catch {
                damage = error
                return .stop
            }
            guard finding.latest < safePoint.wall else { return .stop }
            guard byteCount < scope.byteLimit else {
                finding.next = Cursor(Key(Bytes(key)))
                return .stop
            }
            byteCount += key.count
            finding.keys.append(Key(Bytes(key)))
            return .more
        }
        if let damage { throw .corrupt("the index of changes: \(damage)") }
        return finding
    }
}
