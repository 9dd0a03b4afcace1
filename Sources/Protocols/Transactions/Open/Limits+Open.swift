/// The limits of open transactions.
package import Base

extension Limits {
    /// The idle time in seconds without `ttl_seconds`. A client that vanishes blocks keys so long.
    package static let openIdleSeconds: UInt64 = 10
    /// The longest life in seconds. Its snapshot keeps old versions meanwhile.
    package static let openSecondsMax: UInt64 = 600
    /// The wait for locks in seconds without `wait_seconds`. It outlasts a holder that is idle.
    package static let keyWaitSeconds: UInt64 = 20
    /// The longest such wait in seconds, which leaves room for the timeout of the request.
    package static let keyWaitSecondsMax: UInt64 = 300
    /// Number of keys that one transaction locks. All are taken again after a failure.
    package static let openLocks = 10_000
    /// Number of holders of one key that a search for deadlocks follows. The waiter needs all of
    /// them to end, and further ones move up meanwhile.
    package static let blockersSearched = 256
    /// Number of ranges that it reserves. Each is renewed in a message of its own.
    package static let reservedRanges = 16
    /// The reserved ranges of a region. Every new lock is compared with all of them.
    package static let reservedRangesPerRegion = 256
    /// Number of keys that it writes, and of keys and ranges that it reads. The commit locks them
    /// all, within `lockedKeys`.
    package static let openKeys = 100_000
    /// Bytes of the keys and values that it writes. They stay in memory until the commit.
    package static let openBytes = 64 << 20
    /// Bytes of all open transactions of a node: three of the largest. A token gets half.
    package static let openBytesPerNode = 256 << 20
    /// Bytes of the requests that wait for locks at a node, in equal shares for its cores. They
    /// leave room for the holders within `requestBytes`, and within the memory of their token.
    package static let lockWaitBytes = 96 << 20
    /// Bytes that a key takes in tables and allocations, beside its content.
    package static let bytesPerOpenKey = 192
    /// The same for a transaction or a request.
    package static let bytesPerOpenCall = 2 << 10
    /// How long a leader keeps locks without a renewal.
    package static let keyLease = lockTimeToLive
    /// The pause between renewals, of which three may get lost.
    package static let keyRenewal = Duration.milliseconds(500)
}

/// A simulation sets them smaller than production does.
package struct OpenLimits: Hashable, Sendable {
    package var locks = Limits.openLocks
    package var keys = Limits.openKeys
    package var bytes = Limits.openBytes
    package var renewal = Limits.keyRenewal

    package init() {}

    /// The size of the largest commit in the change feed.
    package var changeBytes: Int { bytes + keys * ChangePosition(.zero).byteCount }
}
