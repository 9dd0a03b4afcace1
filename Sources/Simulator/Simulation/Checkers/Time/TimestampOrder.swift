/// Timestamps are unique, and none is lower than a version that any client received before it was
/// requested. The versions of each key increase in log order, and so do the one-phase commits of
/// each region. The parts of a two-phase commit may follow entries with higher versions.
///
/// A read of the newest version of one key gets no timestamp. It must fit at some version that is
/// not lower than what any client was told before (`ToldVersions`), and later requests must not
/// get a lower one.
internal import Base

package struct TimestampOrder {
    let history: VersionedHistory
    let replay: VersionReplay

    package func violations() -> [Violation] { inLog() + toldTwice() + inTime() }

    private func violation(_ message: String) -> Violation {
        Violation(checker: .timestamps, message: message)
    }

    private func inLog() -> [Violation] {
        var lastOfRegion: [UInt64: UInt64] = [:]
        var lastOfKey: [Key: UInt64] = [:]
        var found: [Violation] = []
        for change in history.changes {
            var last = lastOfRegion[change.region] ?? 0
            defer { lastOfRegion[change.region] = last }
            let before = last
            let twoPhase = change.twoPhaseVersions
            for write in change.writes {
                let previous = lastOfKey.updateValue(write.version, forKey: write.key) ?? 0
                let isLate = write.version < last || write.version <= before
                if write.version <= previous || isLate && !twoPhase.contains(write.version) {
                    found.append(
                        violation(
                            "\(write.key.shown) was committed at version \(write.version), after "
                                + "a commit at \(max(last, previous))"))
                }
                // In other regions, a part may overtake a commit whose timestamp is on its way.
                if change.region == 1 || !twoPhase.contains(write.version) {
                    last = max(last, write.version)
                }
            }
        }
        return found
    }

    /// Two transactions that have written have different versions.
    private func toldTwice() -> [Violation] {
        var committed: [UInt64: VersionedRequest] = [:]
        return history.calls.compactMap { call in
            guard case .done(let version, nil, _)? = call.reply,
                call.request.then.contains(where: \.alwaysWrites)
            else { return nil }
            return committed.updateValue(call.request, forKey: version).map { other in
                violation(
                    "\(call.request.shown) and \(other.shown) were both committed at version "
                        + "\(version)")
            }
        }
    }

    private func inTime() -> [Violation] {
        var found: [Violation] = []
        var implied = ToldVersions()
        for call in history.calls.sorted(by: { $0.answeredAt < $1.answeredAt }) {
            guard case .done(let answered, _, let results)? = call.reply else { continue }
            let before = max(
                implied.highest(before: call.askedAt), history.told.highest(before: call.askedAt))
            var version = answered
            if call.request.isPointRead {
                guard let fitting = self.version(of: results, call.request, from: before) else {
                    found.append(
                        violation(
                            "\(call.request.shown) returned \(VersionedWords.shown(nil, results)), "
                                + "which is true at no version from \(before) on"))
                    continue
                }
                version = fitting
            } else if call.request.version == nil, call.request.option == nil, answered < before {
                found.append(
                    violation(
                        "\(call.request.shown) got version \(answered), and \(before) was told "
                            + "before it was sent"))
            }
            implied.note(version, at: call.answeredAt)
        }
        return found
    }

    /// The first version from `start` on at which a read of one key has that result.
    private func version(
        of results: [VersionedResult], _ request: VersionedRequest, from start: UInt64
    ) -> UInt64? {
        guard case .get(let key)? = request.then.first, case .entry(let entry)? = results.first
        else { return nil }
        let writes = replay.writes[key] ?? []
        let changes: [UInt64?] = writes.flatMap {
            [$0.version, $0.expiresAt.map { $0.milliseconds << 18 }]
        }
        let later = changes.compactMap { $0 }.filter { $0 > start }.sorted()
        return ([start] + later).first { replay.entry(key, at: $0) == entry }
    }
}

extension VersionedRequest.Operation {
    fileprivate var alwaysWrites: Bool {
        switch self {
        case .put, .delete, .increment, .patch, .insert: true
        case .get, .scan, .count, .deleteRange, .touch: false
        }
    }
}
