/// A read at a version shows exactly what was committed up to this version, and nothing that was
/// deleted or had expired by then: every page, count and value is equal to a replay of all commits
/// in the order of their timestamps.
internal import Base

package struct ReadsAtVersion {
    let calls: [VersionedCall]
    let replay: VersionReplay

    package func violations() -> [Violation] {
        calls.compactMap { call in
            guard !call.request.isWrite, !call.request.isPointRead,
                case .done(let version, let mismatch, let results)? = call.reply
            else { return nil }
            if let named = call.request.version, named != version {
                return Violation(
                    checker: .readsAtVersion,
                    message: "\(call.request.shown) was answered at version \(version)")
            }
            let expected = replay.outcome(
                of: call.request, reading: version, at: version, goesOn: results.goesOn)
            guard !expected.agrees(mismatch, results, at: version) else { return nil }
            return Violation(
                checker: .readsAtVersion,
                message: "\(call.request.shown) at version \(version) returned "
                    + "\(VersionedWords.shown(mismatch, results)); a replay returns "
                    + VersionedWords.shown(expected.mismatch, expected.results))
        }
    }
}
