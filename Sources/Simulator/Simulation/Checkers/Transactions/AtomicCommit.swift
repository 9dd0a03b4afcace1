/// All parts of a two-phase transaction end as its primary part did, with the same version. A
/// verdict never changes, and a part is not locked after its verdict
/// (docs/dev/bugs-of-other-systems.md rows 83 to 87).
///
/// The primary commits first, unless the locks of an async commit have decided.
///
/// This checker reads only the log, so it also covers transactions whose client got no response.
/// `Serializability` checks that the versions of all parts together are those of the request.
package struct CommitPart: Hashable, Sendable, CustomStringConvertible {
    /// The start timestamp of the transaction.
    var start: UInt64
    /// 0 for the primary part.
    var number: Int

    package init(start: UInt64, number: Int) {
        self.start = start
        self.number = number
    }

    package var description: String { "part \(number) of transaction \(start)" }
}

/// A record of two-phase commit in the log.
package enum CommitRecord: Hashable, Sendable {
    case locked(CommitPart)
    /// Follows `locked` for a lock of an async commit.
    case hasMinCommit(CommitPart)
    /// Follows that for the lock of a name, which no reader needs to see.
    case hasNoKeys(CommitPart)
    case unlocked(CommitPart)
    /// The version is nil unless the part has committed.
    case verdict(CommitPart, version: UInt64?)
}

struct AtomicCommit {
    let changes: [VersionedChange]

    func violations() -> [Violation] {
        var messages: [String] = []
        var finished: Set<CommitPart> = []
        // The first verdict of any part, by start timestamp.
        var verdicts: [UInt64: UInt64?] = [:]
        // Whether each lock has a `minCommit`, by start timestamp and part.
        var locks: [UInt64: [Int: Bool]] = [:]
        for record in changes.flatMap(\.commitRecords) {
            switch record {
            case .locked(let part) where finished.contains(part):
                messages.append("\(part) was locked after its verdict")
            case .locked(let part): locks[part.start, default: [:]][part.number] = false
            case .hasMinCommit(let part): locks[part.start]?[part.number] = true
            case .unlocked, .hasNoKeys: break
            case .verdict(let part, let version):
                finished.insert(part)
                guard let first = verdicts[part.start] else {
                    verdicts[part.start] = .some(version)
                    let found = locks[part.start] ?? [:]
                    let isDecided = found[0] == true && !found.values.contains(false)
                    if version != nil, part.number != 0, !isDecided {
                        messages.append("\(part) was committed before its primary")
                    }
                    continue
                }
                guard first != version else { continue }
                messages.append(
                    "\(part) was \(Self.shown(version)) after a part was \(Self.shown(first))")
            }
        }
        return (messages + repeatedCommits()).map { Violation(checker: .atomicity, message: $0) }
    }

    /// The log of a region commits the writes of a part once.
    private func repeatedCommits() -> [String] {
        var committed: [UInt64: Set<CommitPart>] = [:]
        var messages: [String] = []
        for change in changes where !change.writes.isEmpty {
            for case .verdict(let part, _?) in change.commitRecords
            where !committed[change.region, default: []].insert(part).inserted {
                messages.append("\(part) was committed twice")
            }
        }
        return messages
    }

    private static func shown(_ version: UInt64?) -> String {
        version.map { "committed at \($0)" } ?? "rolled back"
    }
}
