/// An outcome is kept for the promised time, measured by the clock of region 1, which issues the
/// versions. The verdict of a committed part is kept while any other part is locked.
package import Base

/// A record under the prefix `o`.
package enum OutcomeRecord: Hashable, Sendable, CustomStringConvertible {
    /// The outcome of a request with an `Idempotency-Key`.
    case outcome(version: UInt64)
    case verdict(CommitPart)

    /// Decodes the prefix, the anchor in groups, the name in groups, and the inverted version. The
    /// name of a verdict is 0x00 and the number of its part.
    init?(stored: ArraySlice<UInt8>) {
        guard stored.first == UInt8(ascii: "o") else { return nil }
        let stored = Bytes(stored)
        let anchorEnd = stride(from: 9, to: stored.count, by: 9).first { stored[$0] != 0xFF }
        guard let anchorEnd, stored.count >= anchorEnd + 18 else { return nil }
        let version = ~stored.suffix(8).reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
        let part = CommitPart(start: version, number: Int(stored[anchorEnd + 2]))
        self = stored[anchorEnd + 1] == 0 ? .verdict(part) : .outcome(version: version)
    }

    package var description: String {
        switch self {
        case .outcome(let version): "the outcome at version \(version)"
        case .verdict(let part): "the verdict of \(part)"
        }
    }
}

package struct OutcomeRetention {
    private let kept: Duration
    private var locked: [CommitPart] = []
    private var committed: Set<CommitPart> = []

    package init(kept: Duration) { self.kept = kept }

    package mutating func apply(_ record: CommitRecord) {
        switch record {
        case .locked(let part): locked.append(part)
        case .unlocked(let part): locked.removeAll { $0 == part }
        case .verdict(let part, let version): if version != nil { committed.insert(part) }
        case .hasMinCommit, .hasNoKeys: break
        }
    }

    /// - Parameter time: the time of region 1.
    package func check(deletionOf record: OutcomeRecord, at time: WallTime) -> Violation? {
        let message: String
        switch record {
        case .outcome(let version):
            let age = Duration.milliseconds(Int64(time.milliseconds) - Int64(version >> 18))
            guard age < kept - .milliseconds(1) else { return nil }
            message = "\(record) was deleted after \(age.text) instead of \(kept.text)"
        case .verdict(let part):
            guard committed.contains(part),
                let lock = locked.first(where: { $0.start == part.start })
            else { return nil }
            message = "\(record) was deleted while \(lock) is locked"
        }
        return Violation(checker: .retention, message: message)
    }
}
