/// A request takes effect at most once. All responses for one `Idempotency-Key` agree, including
/// those of `GET /v1/txns`, and every repeated success is marked as replayed
/// (docs/dev/bugs-of-other-systems.md rows 95 and 96). No open transaction keeps a repetition from
/// its outcome.
internal import Base

struct ExactlyOnce {
    /// The history with one call for each key, from its first attempt to its first final response.
    /// The other checkers use this history.
    private(set) var merged: [VersionedCall] = []
    private var messages: [String] = []

    init(_ calls: [VersionedCall]) {
        var attempts = Dictionary(grouping: calls, by: \.request.name)
        for call in calls {
            if call.request.name == nil {
                merged.append(call)
            } else if let all = attempts.removeValue(forKey: call.request.name) {
                merge(all)
            }
        }
    }

    private mutating func merge(_ attempts: [VersionedCall]) {
        var call = attempts[0]
        call.request.isQuestion = false
        let finals = attempts.filter { $0.reply?.outcome != nil }
        let originals = finals.filter { $0.reply?.isRecorded == true }
        if Set(finals.map(\.reply?.outcome)).count > 1 || Set(originals.map(\.reply)).count > 1 {
            let shown = finals.compactMap(\.reply?.shown).joined(separator: "; ")
            messages.append("\(call.request.shown) got different responses or versions: \(shown)")
        }
        if originals.count(where: { !$0.isReplayed }) > 1 {
            messages.append("\(call.request.shown) was answered twice without Martlet-Replayed")
        }
        if let known = originals.map(\.answeredAt).min(),
            attempts.contains(where: { $0.hasMetHolder && known < $0.askedAt })
        {
            messages.append("\(call.request.shown) was refused for a lock after it had an outcome")
        }
        if let answeredAt = finals.map(\.answeredAt).min() {
            call.reply = (originals + finals)[0].reply
            call.answeredAt = answeredAt
        } else if let open = attempts.first(where: { $0.reply?.isRefusal != true }) {
            // A refusal says nothing about the other attempts.
            call.reply = open.reply
        }
        merged.append(call)
    }

    func violations(_ replay: VersionReplay) -> [Violation] {
        let unique = UniqueValues(merged, replay)
        let twice = merged.filter { unique.versions(writtenBy: $0.request).count > 1 }
            .map { "\($0.request.shown) took effect more than once" }
        return (messages + twice).map { Violation(checker: .exactlyOnce, message: $0) }
    }
}

/// Finds the commits of a request without its response, by the values that only it puts.
struct UniqueValues {
    private struct Put: Hashable {
        var key: Key
        var value: Bytes
    }

    private var writerCounts: [Put: Int] = [:]
    private var versions: [Put: [UInt64]] = [:]

    init(_ calls: [VersionedCall], _ replay: VersionReplay) {
        var touched: Set<Key> = []
        for request in calls.map(\.request) {
            for put in Self.values(of: request) { writerCounts[put, default: 0] += 1 }
            for case .touch(let key, _) in request.then + request.otherwise { touched.insert(key) }
        }
        for write in replay.writes.values.joined() {
            guard let value = write.value else { continue }
            let put = Put(key: write.key, value: value)
            // A touch writes the value again, so only the first version is certainly the put's.
            if versions[put] == nil || !touched.contains(write.key) {
                versions[put, default: []].append(write.version)
            }
        }
    }

    func versions(writtenBy request: VersionedRequest) -> Set<UInt64> {
        Set(
            Self.values(of: request).filter { writerCounts[$0] == 1 }.flatMap { versions[$0] ?? [] }
        )
    }

    private static func values(of request: VersionedRequest) -> Set<Put> {
        var puts: Set<Put> = []
        for case .put(let key, let value, _) in request.then + request.otherwise {
            puts.insert(Put(key: key, value: value))
        }
        return puts
    }
}

extension VersionedReply {
    /// The reply that `GET /v1/txns` must give after this one; nil if the outcome is still open.
    var outcome: VersionedReply? {
        switch self {
        // A failed comparison without a second branch has executed nothing.
        case .done(_, _?, []): .notCommitted
        case .done(let version, _, _), .committed(let version): .committed(version: version)
        case .conflict, .notCommitted, .refused("txn_aborted"): .notCommitted
        case .refused, .unknown: nil
        }
    }

    /// Whether a repeated request must get exactly this reply.
    fileprivate var isRecorded: Bool {
        switch self {
        case .done, .conflict: true
        case .committed, .notCommitted, .refused, .unknown: false
        }
    }

    fileprivate var isRefusal: Bool { if case .refused = self { true } else { false } }
}
