/// An optimistic transaction commits only if nothing that it writes or lists as read has changed or
/// expired since its read version. A conflict names only keys that have changed
/// (docs/dev/bugs-of-other-systems.md row 97).
internal import Base

struct OptimisticCommits {
    let calls: [VersionedCall]
    let replay: VersionReplay

    func violations() -> [Violation] {
        let unique = UniqueValues(calls, replay)
        return calls.compactMap { call in
            let request = call.request
            guard request.readSet != nil else { return nil }
            if case .conflict(let keys)? = call.reply {
                guard keys.isEmpty || !keys.allSatisfy(changes(for: request, before: .max).contains)
                else { return nil }
                return violation(request, "got a conflict without a change of \(keys.map(\.shown))")
            }
            var version = unique.versions(writtenBy: request).min()
            if case .committed(let reported)? = call.reply?.outcome { version = reported }
            guard let version, let key = changes(for: request, before: version).first else {
                return nil
            }
            return violation(request, "was committed at \(version), after \(key.shown) had changed")
        }
    }

    private func violation(_ request: VersionedRequest, _ text: String) -> Violation {
        Violation(checker: .isolation, message: "\(request.shown) \(text)")
    }

    /// The request's keys that changed between its read version and `end`.
    private func changes(for request: VersionedRequest, before end: UInt64) -> [Key] {
        guard let read = request.readSet else { return [] }
        let (keys, ranges) = request.footprint
        return (keys + ranges.flatMap { replay.keys(in: $0) }).filter { key in
            let expiresAt = replay.entry(key, at: read.version)?.expiresAt
            if let expiresAt, expiresAt <= VersionedChange.Write.wall(end) { return true }
            return (replay.writes[key] ?? []).contains {
                read.version < $0.version && $0.version < end
            }
        }
    }
}
