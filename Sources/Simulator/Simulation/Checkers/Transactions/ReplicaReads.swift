/// The promises of versioned reads with a consistency option, and of the closed versions in the log
/// on which they rest. `ReadsAtVersion` checks that each result is the state at its version.
///
/// - No commit follows an entry that has closed its version, unless its lock was there before.
/// - The version of a stale read includes every write of its keys that was acknowledged longer ago
///   than its bound.
/// - The version is at least `min_version`.
internal import Base

struct ReplicaReads {
    let history: VersionedHistory
    let replay: VersionReplay

    func violations() -> [Violation] {
        (inLog() + history.calls.compactMap(fault)).map {
            Violation(checker: .staleReads, message: $0)
        }
    }

    private func inLog() -> [String] {
        var closed: [UInt64: UInt64] = [:]
        var closedBeforeLock: [CommitPart: UInt64] = [:]
        var faults: [String] = []
        for change in history.changes {
            let before = closed[change.region] ?? 0
            let twoPhase = change.twoPhaseVersions
            for write in change.writes
            where write.version <= before && !twoPhase.contains(write.version) {
                faults.append("\(write.key.shown) was committed at the closed \(write.version)")
            }
            for record in change.commitRecords {
                switch record {
                case .locked(let part): closedBeforeLock[part] = closedBeforeLock[part] ?? before
                case .verdict(let part, let version?) where version <= closedBeforeLock[part] ?? 0:
                    faults.append("\(part) was locked after its version \(version) was closed")
                case .hasNoKeys(let part): closedBeforeLock[part] = 0
                case .verdict, .unlocked, .hasMinCommit: break
                }
            }
            closed[change.region] = max(before, change.closed ?? 0)
        }
        return faults
    }

    private func fault(of call: VersionedCall) -> String? {
        guard let option = call.request.option,
            case .done(let version, _, _)? = call.reply
        else { return nil }
        let read = "\(call.request.shown) was answered at version \(version)"
        guard version >= option.minVersion else { return "\(read), below \(option.minVersion)" }
        guard case .seconds(let seconds) = option.age else { return nil }
        // Monotonic clocks differ by a fifth at most.
        let bound = Duration.seconds(seconds) * 5 / 4
        let (keys, ranges) = call.request.footprint
        for earlier in history.calls {
            guard case .done(let other, _, _)? = earlier.reply,
                other > version, earlier.request.isWrite, earlier.answeredAt + bound < call.askedAt
            else { continue }
            for write in replay.committed(at: other)
            where keys.contains(write.key) || ranges.contains(where: { $0.contains(write.key) }) {
                return "\(read), without the old write of \(write.key.shown) at \(other)"
            }
        }
        return nil
    }
}
