/// The bytes that a pass of the cleanup may still read, so that it costs what was written.
///
/// Each write gives credit to the range around its key, and each byte of garbage that is found pays
/// for further reading. The second is needed because a deletion does not know what it frees.
package import Base

package struct ReadAllowance: Hashable, Sendable {
    /// The rest of the credit of the present range. It ends with that range, because a hot key
    /// would otherwise pay for reading the whole region.
    private var credit = 0
    /// The rest of what garbage has earned in this pass.
    private var earned = 0

    package init() {}

    var isSpent: Bool { credit + earned < 0 }

    mutating func beginRange(credit new: Int) {
        (credit, earned) = (new, max(0, earned + min(0, credit)))
    }

    mutating func charge(_ byteCount: Int) { credit -= byteCount }

    mutating func reward(garbage byteCount: Int) {
        earned += byteCount * Limits.bytesReadPerGarbageByte
    }
}

extension Limits {
    /// The credit of each written version: about a third of what a seek to it would read, because
    /// a credit is spent up to three times (`PostponedRanges`).
    package static let bytesReadPerVersion = 2 << 10
    /// The credit of each written byte, which pays for itself and for the value that it replaces.
    static let bytesReadPerWrittenByte = 2
    /// A pass does not stop where an eighth is garbage. That is half of the share from which on a
    /// table is compacted (`garbageShare`), so less would return no space anyway.
    package static let bytesReadPerGarbageByte = 8
}
