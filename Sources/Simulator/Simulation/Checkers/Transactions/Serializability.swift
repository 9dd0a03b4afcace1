/// Every transaction that may write is equal to one that runs alone, at its version: what it
/// compared, read and wrote follows from all commits with lower timestamps. A refused one has
/// written nothing.
internal import Base

package struct Serializability {
    let calls: [VersionedCall]
    let replay: VersionReplay

    package func violations() -> [Violation] {
        let values = Set(replay.writes.values.joined().compactMap(\.value))
        let unique = UniqueValues(calls, replay)
        return calls.compactMap { call in
            guard call.request.isWrite else { return nil }
            switch call.reply {
            case nil, .unknown:
                return unique.versions(writtenBy: call.request).min().flatMap {
                    violation(call.request, committedAt: $0)
                }
            case .committed(let version): return violation(call.request, committedAt: version)
            case .refused, .conflict, .notCommitted:
                // Each client writes its own values, so a value tells which request wrote it.
                let found = call.request.ownValues.first { values.contains($0) }
                return found.map { value in
                    Violation(
                        checker: .serializability,
                        message: "\(call.request.shown) got \(call.reply?.shown ?? ""), and "
                            + "\(value.shownValue) was committed")
                }
            case .done(let version, let mismatch, let results):
                return violation(call.request, version, mismatch, results)
            }
        }
    }

    /// A request whose results were lost must still have written all of its keys.
    private func violation(_ request: VersionedRequest, committedAt version: UInt64) -> Violation? {
        let alone = replay.outcome(
            of: request, reading: max(version, 1) - 1, at: version, goesOn: { _ in false })
        let committed = Set(replay.committed(at: version))
        guard Set(alone.writes.values) != committed else { return nil }
        return Violation(
            checker: .atomicity,
            message: "\(request.shown) has written \(committed.count) keys at version "
                + "\(version), which differ from the \(alone.writes.count) of a serial run"
        )
    }

    private func violation(
        _ request: VersionedRequest, _ version: UInt64, _ mismatch: Int?,
        _ results: [VersionedResult]
    ) -> Violation? {
        // Either the transaction committed at this version.
        let before = replay.outcome(
            of: request, reading: max(version, 1) - 1, at: version, goesOn: results.goesOn)
        let committed = Set(replay.committed(at: version))
        if before.agrees(mismatch, results, at: version), Set(before.writes.values) == committed {
            return nil
        }
        // Or it had nothing to write, and has the version of an earlier commit.
        let after = replay.outcome(
            of: request, reading: version, at: version, goesOn: results.goesOn)
        if after.writes.isEmpty, after.agrees(mismatch, results, at: version) { return nil }
        return Violation(
            checker: .serializability,
            message: "\(request.shown) at version \(version) returned "
                + "\(VersionedWords.shown(mismatch, results)); alone it would return "
                + "\(VersionedWords.shown(before.mismatch, before.results)) and write "
                + "\(before.writes.count) keys; \(committed.count) were written")
    }
}

extension VersionedRequest {
    fileprivate var ownValues: [Bytes] {
        insertedValues
            + (then + otherwise).compactMap { operation in
                if case .put(_, let value, _) = operation { value } else { nil }
            }
    }
}
