/// A region's part in restores: which of its keys are closed, and for which attempt. It is one
/// record in the region's data, so every replica has it, also after a restart, a move or a split.
/// See `records.proto`.
///
/// History that a closure prevents: (1) the restoring node dies, (2) applications read half of the
/// keys, and write what follows from them.
///
/// History that the attempts prevent: (1) a gateway is paused with a block, or before it closes the
/// region, (2) another one finishes the restore, and a client writes `k`, (3) the first one resumes
/// and overwrites `k`.
package import Base
internal import Raw
package import Storage
package import Transactions

extension Limits {
    /// Gaps in the history that a region records one by one. Older ones are joined, which
    /// also ends the history of the keys between them. A gap is dropped with the history.
    package static let gapsPerRegion = 1_024
}

package struct RestoreRecord: Hashable, Sendable {
    /// Keys that only one attempt of a restore may use.
    package struct Closure: Hashable, Sendable {
        package var space: KeySpace
        package var keys: KeyRange
        package var attempt: Timestamp
        /// Whether the files are of another cluster, so that no watch may pass the restore.
        package var isForeign = false

        package init(_ keys: KeyRange, in space: KeySpace, attempt: Timestamp) {
            self.space = space
            self.keys = keys
            self.attempt = attempt
        }

        fileprivate func overlaps(_ other: Closure) -> Bool {
            space == other.space && keys.overlaps(other.keys)
        }
    }

    /// Versioned keys, and the versions at which they may not be read (`Restore.unreadable`).
    package struct Gap: Hashable, Sendable {
        package var keys: KeyRange
        package var versions: Range<Timestamp>
    }

    package private(set) var closures: [Closure] = []
    /// Oldest first.
    package private(set) var gaps: [Gap] = []
    /// The latest attempt that has opened keys. No attempt up to this one closes any again.
    package private(set) var opened = Timestamp.zero

    package init() {}

    // MARK: Questions

    package func closes(_ keys: KeyRange, in space: KeySpace) -> Bool {
        closures.contains { $0.space == space && $0.keys.overlaps(keys) }
    }

    package func stopsWatches(of keys: KeyRange) -> Bool {
        closures.contains { $0.isForeign && $0.space == .versioned && $0.keys.overlaps(keys) }
    }

    /// Whether the attempt may load a block from this key on.
    package func admits(_ attempt: Timestamp, at key: Key, in space: KeySpace) -> Bool {
        closures.contains { $0.space == space && $0.attempt == attempt && $0.keys.contains(key) }
    }

    /// The gap that contains this version of some of the keys.
    package func gap(of keys: KeyRange, at version: Timestamp) -> Gap? {
        gaps.last { $0.versions.contains(version) && $0.keys.overlaps(keys) }
    }

    // MARK: Changes

    /// Closes keys, or takes them over from an earlier attempt.
    /// - Returns: false if the attempt is too old. The restore of other keys can cause that too.
    package mutating func close(_ closure: Closure) -> Bool {
        if admits(closure.attempt, at: closure.keys.start, in: closure.space) { return true }
        guard closure.attempt > opened,
            !closures.contains(where: { $0.overlaps(closure) && $0.attempt > closure.attempt })
        else { return false }
        closures.removeAll { $0.overlaps(closure) }
        closures.append(closure)
        return true
    }

    /// Opens keys, unless a later attempt has closed them.
    package mutating func open(_ closure: Closure, unreadable: Range<Timestamp>) {
        closures.removeAll { $0.overlaps(closure) && $0.attempt <= closure.attempt }
        opened = max(opened, closure.attempt)
        let gap = Gap(keys: closure.keys, versions: unreadable)
        guard closure.space == .versioned, !unreadable.isEmpty, !gaps.contains(gap) else { return }
        gaps.append(gap)
        guard gaps.count > Limits.gapsPerRegion else { return }
        let (oldest, next) = (gaps.removeFirst(), gaps[0])
        let end = oldest.keys.end.flatMap { first in next.keys.end.map { max(first, $0) } }
        let from = min(oldest.versions.lowerBound, next.versions.lowerBound)
        gaps[0] = Gap(
            keys: KeyRange(start: min(oldest.keys.start, next.keys.start), end: end),
            versions: from..<max(oldest.versions.upperBound, next.versions.upperBound))
    }

    /// Adds the record of a neighbour without closed keys.
    package mutating func join(_ other: RestoreRecord) {
        opened = max(opened, other.opened)
        for gap in other.gaps {
            open(Closure(gap.keys, in: .versioned, attempt: .zero), unreadable: gap.versions)
        }
    }

    /// Drops what a split has given away, and the gaps that the safe point has passed.
    package mutating func trim(to keys: RegionKeys, safePoint: Timestamp) {
        closures.removeAll { !$0.keys.overlaps(keys[$0.space]) }
        gaps.removeAll { !$0.keys.overlaps(keys.versioned) || $0.versions.upperBound <= safePoint }
    }

    // MARK: The record

    /// The key in the raw family. Frozen.
    package static func key(of group: GroupID) -> Key {
        group == .first ? SystemSpace.key("restore") : RegionDescriptor.ownKey("restore", of: group)
    }

    /// - Parameter found: the result of a read of `key` that could use the disk.
    package init(_ found: Lookup) throws(StorageError) {
        guard case .found(let value) = found else { return }
        do throws(DecodeError) {
            let plain = try RawRecord.value(of: value, at: WallTime(milliseconds: 0))
            var reader = WireReader(plain?.value ?? [])
            var version = RecordVersion(of: "a restore record")
            while let field = try reader.next() {
                switch field.number {
                case 1: try version.read(field, &reader)
                case 2: opened = try reader.version(field)
                case 3: closures.append(try Closure(reader.message(field)))
                case 4: gaps.append(try Gap(reader.message(field)))
                default: try reader.skip(field)
                }
            }
            try version.finish(reader)
        } catch {
            throw .corrupt("the restore record of a region: \(error)")
        }
    }

    package var encoded: Bytes {
        var bytes = Bytes()
        RecordVersion.append(to: &bytes)
        bytes.appendField(2, varint: opened.rawValue)
        for closure in closures { closure.append(3, to: &bytes) }
        for gap in gaps {
            bytes.appendMessage(4) { bytes in
                bytes.appendField(1, range: gap.keys)
                bytes.appendField(2, varint: gap.versions.lowerBound.rawValue)
                bytes.appendField(3, varint: gap.versions.upperBound.rawValue)
            }
        }
        return RawRecord.encode(bytes, expiresAt: nil)
    }
}

extension RestoreRecord.Closure {
    package func append(_ number: UInt32, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            bytes.appendField(1, range: keys)
            bytes.appendField(2, varint: space.number)
            bytes.appendField(3, varint: attempt.rawValue)
            bytes.appendField(4, bool: isForeign)
        }
    }

    package init(_ reader: WireReader) throws(DecodeError) {
        var reader = reader
        self.init(.all, in: .raw, attempt: .zero)
        while let field = try reader.next() {
            switch field.number {
            case 1: keys = try reader.range(field)
            case 2: space = try KeySpace(number: reader.varint(field), at: reader.offset)
            case 3: attempt = try reader.version(field)
            case 4: isForeign = try reader.bool(field)
            default: try reader.skip(field)
            }
        }
    }
}

extension RestoreRecord.Gap {
    fileprivate init(_ reader: WireReader) throws(DecodeError) {
        var reader = reader
        var (keys, from, to) = (KeyRange.all, Timestamp.zero, Timestamp.zero)
        while let field = try reader.next() {
            switch field.number {
            case 1: keys = try reader.range(field)
            case 2: from = try reader.version(field)
            case 3: to = try reader.version(field)
            default: try reader.skip(field)
            }
        }
        self.init(keys: keys, versions: min(from, to)..<to)
    }
}

extension RegionKeys {
    package subscript(_ space: KeySpace) -> KeyRange { space == .raw ? raw : versioned }
}
