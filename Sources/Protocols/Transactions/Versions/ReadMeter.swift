/// Counts the records and the bytes that a walk passes, and turns them into units of work.
///
/// A walk *looks* whether its result is still wanted before each seek, and after every 16 records
/// or 16 KiB, whichever comes first. The host counts these looks as the work of the request. A
/// value counts even if the walk ignores it, because the engine has read it. The limits of a walk
/// are its own, and it compares them with these counts.
package import Base

extension Limits {
    static let visitsPerLook = 16
    package static let bytesPerLook = 16 << 10
}

// Hot path: every record of every scan. Other modules inline it only if the type is usable there.
@usableFromInline
package struct ReadMeter: Hashable, Sendable {
    /// The bytes that take as long to read as one more record.
    static let bytesPerRecord = Limits.bytesPerLook / Limits.visitsPerLook

    @usableFromInline package internal(set) var recordCount = 0
    /// The size of the keys and values of the counted records.
    @usableFromInline package internal(set) var byteCount = 0
    /// Whether a look has found that no client waits for the result any more.
    package private(set) var isUnwanted = false
    /// The counts at which the next look is due.
    @usableFromInline var recordsAtLook = Limits.visitsPerLook
    @usableFromInline var bytesAtLook = Limits.bytesPerLook

    package init() {}

    /// The records, and one more for each KiB. A limit on it bounds the time of a step.
    var weight: Int { recordCount + byteCount / Self.bytesPerRecord }

    /// Counts a record, and looks as often as is due. Returns false if one of these looks fails.
    @inlinable @inline(__always) @discardableResult
    package mutating func pass(
        _ key: UnsafeRawBufferPointer, _ record: UnsafeRawBufferPointer, _ isWanted: () -> Bool
    ) -> Bool {
        pass(byteCount: key.count &+ record.count, isWanted)
    }

    @inlinable @inline(__always) @discardableResult
    package mutating func pass(byteCount size: Int, _ isWanted: () -> Bool) -> Bool {
        recordCount &+= 1
        byteCount &+= size
        if recordCount < recordsAtLook, byteCount < bytesAtLook { return true }
        return takeDueLooks(isWanted)
    }

    /// The look before a seek, which also pays for the records since the last look.
    @discardableResult
    package mutating func seek(_ isWanted: () -> Bool) -> Bool {
        (recordsAtLook, bytesAtLook) = (
            recordCount + Limits.visitsPerLook, byteCount + Limits.bytesPerLook
        )
        if !isWanted() { isUnwanted = true }
        return !isUnwanted
    }

    @usableFromInline
    mutating func takeDueLooks(_ isWanted: () -> Bool) -> Bool {
        guard byteCount >= bytesAtLook else { return seek(isWanted) }
        recordsAtLook = recordCount + Limits.visitsPerLook
        while byteCount >= bytesAtLook {
            bytesAtLook += Limits.bytesPerLook
            if !isUnwanted, !isWanted() { isUnwanted = true }
        }
        return !isUnwanted
    }
}

/// Counts the work of one record outside of a walk, which the result will not contain. A read that
/// is no longer wanted ends at its next look. History: (1) a value of 4 MiB expires, (2) a batch
/// reads its key 500 times, (3) the results are empty, so the event loop never yields.
@inline(__always)
package func noteDiscarded(byteCount: Int, _ isWanted: () -> Bool) {
    for _ in 0..<(byteCount / Limits.bytesPerLook) where !isWanted() { return }
}
