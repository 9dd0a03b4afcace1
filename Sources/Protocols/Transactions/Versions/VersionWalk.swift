/// One seek's worth of a scan: from stored versions to the one of each key that is visible.
///
/// Forwards the newest version comes first, and the first that is old enough decides. Backwards it
/// comes last, so each version is kept until a newer one that is old enough, or another key, comes.
internal import Base
internal import Storage

struct VersionWalk {
    let version: Timestamp
    let wall: WallTime
    let reverse: Bool
    let steppedOverMax: Int

    private(set) var error: DecodeError?
    /// The visitor wants no more.
    private(set) var isStopped = false
    /// Where to go on after a key with many versions: forwards from there, backwards up to there,
    /// when the key itself has been looked up. nil while the walk goes on by itself.
    private(set) var next: Key?

    /// What the versions of the present key share.
    private var prefix: Bytes = []
    private var isDecided = false
    private var steppedOver = 0
    private var user: Bytes = []
    /// Backwards: the newest version so far that is old enough.
    private var candidate: (record: Bytes, version: Timestamp)?

    init(version: Timestamp, wall: WallTime, reverse: Bool, steppedOverMax: Int) {
        self.version = version
        self.wall = wall
        self.reverse = reverse
        self.steppedOverMax = steppedOverMax
    }

    typealias Visitor = (UnsafeRawBufferPointer, VersionReader.Entry) -> ScanStep

    mutating func step(
        _ stored: UnsafeRawBufferPointer, _ record: UnsafeRawBufferPointer, _ visit: Visitor
    ) -> ScanStep {
        do throws(DecodeError) {
            let parts = try VersionedSpace.parts(of: stored)
            if !isSameKey(parts.prefix) {
                if reverse { try emitCandidate(visit) }
                if isStopped { return .stop }
                prefix.overwrite(count: parts.prefix.count) { $0.copyMemory(from: parts.prefix) }
                isDecided = false
                steppedOver = 0
            }
            let isVisible = parts.version <= version && !isDecided
            if isVisible, reverse {
                candidate = (Bytes(record), parts.version)
            } else if isVisible {
                isDecided = true
                if let entry = try VersionReader.Entry(record, of: parts.version, at: wall) {
                    try VersionedSpace.decode(parts.prefix, into: &user)
                    emit(entry, visit)
                }
                return isStopped ? .stop : .more
            }
            steppedOver += 1
            return steppedOver > steppedOverMax ? try jump() : .more
        } catch {
            self.error = error
            return .stop
        }
    }

    /// The user's key of a stored one; nil if its visible version may have passed, or if it is
    /// corrupt.
    func undecidedKey(of stored: UnsafeRawBufferPointer) -> Key? {
        let shared = VersionGroup.shared(by: stored)
        if isDecided || reverse, isSameKey(shared) { return nil }
        return VersionedSpace.user(of: Key(Bytes(shared)))
    }

    /// Backwards the last key has no successor that could show its end.
    mutating func finish(_ visit: Visitor) {
        do throws(DecodeError) {
            try emitCandidate(visit)
        } catch {
            self.error = error
        }
    }

    /// Seeks instead of stepping over what is left of the present key.
    private mutating func jump() throws(DecodeError) -> ScanStep {
        if reverse {
            candidate = nil
            try decodeKey()
            next = Key(prefix)
        } else {
            next =
                isDecided
                ? Key(prefix).prefixSuccessor : VersionedSpace.key(prefix, at: version)
        }
        return .stop
    }

    /// The user's key of which versions came last.
    var key: Key { Key(user) }

    private mutating func decodeKey() throws(DecodeError) {
        let prefix = prefix
        var decoded = Bytes()
        swap(&decoded, &user)
        let result = prefix.withUnsafeBytes { bytes in
            Result { () throws(DecodeError) in
                try VersionedSpace.decode(bytes, into: &decoded)
            }
        }
        swap(&decoded, &user)
        try result.get()
    }

    private func isSameKey(_ other: UnsafeRawBufferPointer) -> Bool {
        prefix.withUnsafeBytes { compareBytes($0, other) == 0 }
    }

    private mutating func emitCandidate(_ visit: Visitor) throws(DecodeError) {
        guard let (record, version) = candidate.take() else { return }
        let result = record.withUnsafeBytes { bytes in
            Result { () throws(DecodeError) in
                guard let entry = try VersionReader.Entry(bytes, of: version, at: wall) else {
                    return
                }
                try decodeKey()
                emit(entry, visit)
            }
        }
        try result.get()
    }

    private mutating func emit(_ entry: VersionReader.Entry, _ visit: Visitor) {
        let step = user.withUnsafeBytes { visit($0, entry) }
        if step == .stop { isStopped = true }
    }
}

extension VersionReader.Entry {
    /// Returns nil unless the record has a value at that time.
    @inline(__always)
    init?(
        _ record: UnsafeRawBufferPointer, of version: Timestamp, at wall: WallTime
    ) throws(DecodeError) {
        let content = try VersionRecord.decode(record)
        guard content.isVisible(at: wall), let count = content.valueCount else { return nil }
        self.init(
            value: UnsafeRawBufferPointer(rebasing: record[..<count]), version: version,
            expiresAt: content.expiresAt)
    }
}
