/// The versioned key space's part of the one ordered space of stored keys.
///
///     t | user key in groups of eight bytes | inverted timestamp, 8 bytes big-endian
///
/// All versions of a key are neighbours, the newest first. The groups make the encoding
/// prefix-free, so that no version of `a` stands between two versions of `a\0`: each has eight
/// bytes of the key, padded with zeros, and a marker byte, 0xFF less the padding (the memcomparable
/// format of MyRocks and TiKV). Frozen.
///
/// The records stand in the column family `raw`, beside the raw space, whose prefix is `r`. A
/// program that knows nothing of versions therefore carries them through its log, its snapshots and
/// its compactions unchanged, and a cluster can be upgraded and downgraded node by node.
package import Base
internal import Storage

package enum VersionedSpace {
    package static let prefix = VersionGroup.prefix

    private static let groupCount = 8
    private static let timestampCount = VersionGroup.orderCount

    /// Everything that stands before the timestamp.
    package static func prefix(of user: Key) -> Bytes {
        var stored = Bytes(capacity: storedCount(of: user.bytes))
        stored.append(prefix)
        append(user.bytes, to: &stored)
        return stored
    }

    /// The size of a stored key, with its prefix and its timestamp.
    static func storedCount(of user: Bytes) -> Int {
        1 + (user.count / groupCount + 1) * (groupCount + 1) + timestampCount
    }

    /// In groups, so that no encoding is the beginning of another one.
    static func append(_ user: Bytes, to stored: inout Bytes) {
        let start = stored.count
        let count = (user.count / groupCount + 1) * (groupCount + 1)
        stored.append(contentsOf: repeatElement(0, count: count))
        stored.withUnsafeMutableBytes { write(user, to: $0, from: start) }
    }

    /// - Parameter stored: has the size `storedCount`.
    static func write(_ user: Key, at version: Timestamp, to stored: UnsafeMutableRawBufferPointer)
    {
        stored[0] = prefix
        write(user.bytes, to: stored, from: 1)
        let order = (~version.rawValue).bigEndian
        stored.storeBytes(of: order, toByteOffset: stored.count - timestampCount, as: UInt64.self)
    }

    @inline(__always)
    private static func write(
        _ user: Bytes, to target: UnsafeMutableRawBufferPointer, from start: Int
    ) {
        user.withUnsafeBytes { source in
            let whole = source.count / groupCount
            var offset = start
            for group in 0..<whole {
                let word = source.loadUnaligned(fromByteOffset: group * groupCount, as: UInt64.self)
                target.storeBytes(of: word, toByteOffset: offset, as: UInt64.self)
                target[offset + groupCount] = 0xFF
                offset += groupCount + 1
            }
            let rest = UnsafeRawBufferPointer(rebasing: source[(whole * groupCount)...])
            target.storeBytes(of: 0, toByteOffset: offset, as: UInt64.self)
            UnsafeMutableRawBufferPointer(rebasing: target[offset...]).copyMemory(from: rest)
            target[offset + groupCount] = 0xFF - UInt8(groupCount - rest.count)
        }
    }

    package static func key(_ user: Key, at version: Timestamp) -> Key {
        key(prefix(of: user), at: version)
    }

    static func append(_ user: Key, at version: Timestamp, to stored: inout Bytes) {
        stored.append(prefix)
        append(user.bytes, to: &stored)
        stored.appendUInt64(~version.rawValue)
    }

    static func key(_ prefix: consuming Bytes, at version: Timestamp) -> Key {
        var stored = prefix
        stored.appendUInt64(~version.rawValue)
        return Key(stored)
    }

    /// Where the versions of a key up to `version` stand, the newest first.
    package static func versions(of user: Key, upTo version: Timestamp = .newest) -> KeyRange {
        let prefix = prefix(of: user)
        return KeyRange(start: key(prefix, at: version), end: Key(prefix).prefixSuccessor)
    }

    /// Where all versions of a range's keys stand.
    package static func range(_ user: KeyRange) -> KeyRange {
        KeyRange(
            start: Key(prefix(of: user.start)),
            end: user.end.map { Key(prefix(of: $0)) } ?? Key([prefix + 1]))
    }

    /// Where the locks or the outcomes of a range's keys stand, which have another first byte.
    package static func range(_ user: KeyRange, under first: UInt8) -> KeyRange {
        func bound(_ key: Key) -> Key { Key([first] + prefix(of: key).dropFirst()) }
        return KeyRange(start: bound(user.start), end: user.end.map(bound) ?? Key([first + 1]))
    }

    /// The user's key of a `prefix(of:)`; nil for any other stored key.
    package static func user(of stored: Key) -> Key? {
        var user = Bytes()
        // The comparison below rejects what cannot be decoded.
        _ = try? stored.bytes.withUnsafeBytes { try decode($0, into: &user) }
        return prefix(of: Key(user)) == stored.bytes ? Key(user) : nil
    }

    /// The parts of a stored key.
    struct Parts {
        /// What all versions of one user key share.
        var prefix: UnsafeRawBufferPointer
        var version: Timestamp
    }

    static func parts(
        of stored: UnsafeRawBufferPointer
    ) throws(DecodeError) -> Parts {
        let prefixCount = stored.count - timestampCount
        guard prefixCount > groupCount, (prefixCount - 1).isMultiple(of: groupCount + 1) else {
            throw DecodeError(expected: "a versioned key", offset: stored.count)
        }
        return Parts(
            prefix: UnsafeRawBufferPointer(rebasing: stored[..<prefixCount]),
            version: version(UnsafeRawBufferPointer(rebasing: stored[prefixCount...])))
    }

    /// - Parameter order: the last eight bytes of a stored key.
    package static func version(_ order: UnsafeRawBufferPointer) -> Timestamp {
        Timestamp(rawValue: ~UInt64(bigEndian: order.loadUnaligned(as: UInt64.self)))
    }

    /// Puts the user's key in place of what `user` holds.
    static func decode(
        _ prefix: UnsafeRawBufferPointer, into user: inout Bytes
    ) throws(DecodeError) {
        var (offset, count) = (1, 0)
        while offset + groupCount < prefix.count {
            let padding = Int(0xFF - prefix[offset + groupCount])
            let isLast = offset + groupCount + 1 == prefix.count
            guard padding <= groupCount, isLast == (padding > 0) else {
                throw DecodeError(expected: "a group's marker", offset: offset + groupCount)
            }
            (offset, count) = (offset + groupCount + 1, count + groupCount - padding)
        }
        guard let first = prefix.baseAddress else { return user.removeAll() }
        user.overwrite(count: count) { target in
            var (source, done) = (first + 1, 0)
            while done + groupCount <= count {
                let word = source.loadUnaligned(as: UInt64.self)
                target.storeBytes(of: word, toByteOffset: done, as: UInt64.self)
                (source, done) = (source + groupCount + 1, done + groupCount)
            }
            (target.baseAddress?.advanced(by: done))?.copyMemory(
                from: source, byteCount: count - done)
        }
    }
}

extension Bytes {
    /// Gives the bytes a new count, and lets `fill` write all of them. It is cheaper than removing
    /// and appending, above all for keys of one length.
    @inline(__always)
    mutating func overwrite(count: Int, _ fill: (UnsafeMutableRawBufferPointer) -> Void) {
        if count < self.count { removeLast(self.count - count) }
        if count > self.count { append(contentsOf: repeatElement(0, count: count - self.count)) }
        withUnsafeMutableBytes(fill)
    }
}
