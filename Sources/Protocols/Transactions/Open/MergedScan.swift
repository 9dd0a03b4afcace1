/// Builds one page of an open transaction from pages of its snapshot and from its own writes.
///
/// The snapshot is read without the delimiter, because the transaction may have emptied a folder.
package import Base
internal import Storage

package struct MergedScan: Sendable {
    private var builder: PageBuilder

    /// The least entries of a stored page, so that deleted keys and small folders need few.
    private static let entriesMin = 64

    package init(_ scan: Transaction.Scan) { builder = PageBuilder(scan) }

    package var page: VersionedPage { builder.page }

    /// The next page of the snapshot that it needs; nil if its own is complete.
    package func next(beside own: borrowing OpenBuffer) -> Transaction.Scan? {
        guard let rest = builder.rest else { return nil }
        var scan = builder.scan
        scan.range = own.overwritten.trimming(rest, reverse: scan.reverse)
        (scan.delimiter, scan.limit) = (nil, max(scan.limit, Self.entriesMin))
        return scan
    }

    package mutating func add(_ stored: VersionedPage, and own: inout OpenBuffer) {
        guard let wanted = builder.rest else { return }
        let covered = builder.scan.keys(before: stored.rest).intersection(wanted)
        let isReverse = builder.scan.reverse
        var entries = stored.entries.map { (key: Key(Bytes(stored.arena[$0.key])), entry: $0) }[...]
        let keys = entries.map(\.key)
        own.noteOverwritten(among: isReverse ? keys.reversed() : keys, of: covered)
        while let rest = builder.rest {
            entries = entries.drop { !rest.contains($0.key) }
            let put = own.firstPut(in: rest.intersection(covered), reverse: isReverse)
            let candidates = [put, entries.first?.key].compactMap(\.self)
            guard let key = isReverse ? candidates.max() : candidates.min() else {
                return builder.skip(to: stored.rest)
            }
            var step = ScanStep.more
            if let write = own.writes[key] {
                if let value = write.value { step = add(key, value[...], .newest, nil) }
            } else if let entry = entries.first?.entry {
                step = add(key, stored.arena[entry.value], entry.version, entry.expiresAt)
            }
            if step == .stop {
                builder.endWalk(of: rest, isComplete: false)
            } else {
                builder.skip(
                    to: isReverse
                        ? KeyRange(start: .least, end: key)
                        : KeyRange(start: key.successor, end: nil))
            }
        }
    }

    private mutating func add(
        _ key: Key, _ value: ArraySlice<UInt8>, _ version: Timestamp, _ expiresAt: WallTime?
    ) -> ScanStep {
        key.bytes.withUnsafeBytes { key in
            value.withUnsafeBytes {
                builder.add(
                    key, VersionReader.Entry(value: $0, version: version, expiresAt: expiresAt))
            }
        }
    }
}

extension OpenBuffer {
    /// - Parameter stored: the keys of the snapshot in the range, ascending, except those that are
    ///   known to be overwritten.
    fileprivate mutating func noteOverwritten(among stored: [Key], of range: KeyRange) {
        var (start, count) = (range.start, 0)
        for key in stored {
            guard writes[key] == nil else {
                count += 1
                continue
            }
            if count >= OverwrittenRanges.keysMin {
                overwritten.insert(KeyRange(start: start, end: key))
            }
            (start, count) = (key.successor, 0)
        }
        if count >= OverwrittenRanges.keysMin {
            overwritten.insert(KeyRange(start: start, end: range.end))
        }
    }
}

extension Transaction.Scan {
    /// The keys that a page with this rest has covered.
    package func keys(before rest: KeyRange?) -> KeyRange {
        guard let rest else { return range }
        guard reverse else { return KeyRange(start: range.start, end: rest.start) }
        return rest.end.map { KeyRange(start: $0, end: range.end) }
            ?? KeyRange(start: range.start, end: range.start)
    }
}
