/// Decides a request that may need the keys of an issuer: the PUT of a token with `jwt`, or the
/// refresh for an unknown key. The keeper asks at each of its decisions until it has an answer,
/// so a slow issuer delays no other change.
internal import Base
internal import TokenRules

struct KeyWait: Sendable {
    /// The awaited fetch. `isOwn` is true if it began after the request arrived.
    private var awaited: (source: KeySource, isOwn: Bool)?

    var isFetching: Bool { awaited != nil }

    /// Only `done` lets a gateway conclude that a key does not exist.
    mutating func refresh(
        _ change: TokenChange, in table: TokenTable, _ results: [KeySource: FetchedKeys],
        _ schedule: inout KeySchedule, at now: Instant
    ) -> TokenAnswer? {
        guard let source = table[change.name]?.terms.jwt?.source else { return .refused(.notFound) }
        guard let awaited else {
            let isOwn = schedule.refresh(source, isForSignature: change.isForSignature, at: now)
            self.awaited = (source, isOwn)
            return schedule.isRunning(source) ? nil : .refused(.busy)
        }
        switch results[awaited.source] {
        case nil: return nil
        case .failed(let reason)?: return .fetchFailed(reason)
        case .keys?, .empty?:
            let isConclusive = awaited.isOwn && awaited.source == source
            return isConclusive ? .done(nil, isNew: false, pending: []) : .refused(.busy)
        }
    }

    /// The change is tried before the fetch, so that only an admin can make the cluster call an
    /// address, and again after it.
    mutating func put(
        _ request: TokenRequest, on draft: inout TokenDraft,
        _ results: [KeySource: FetchedKeys], _ schedule: inout KeySchedule, at now: Instant
    ) -> TokenAnswer? {
        var keys: [JWTKey]?
        if let awaited {
            switch results[awaited.source] {
            case nil: return nil
            case .failed(let reason)?, .empty(let reason)?: return .fetchFailed(reason)
            case .keys(let fetched)?: keys = fetched
            }
        }
        var trial = draft
        let answer = trial.answer(request, fetchedKeys: keys)
        guard case .done(let token?, _, _) = answer else { return answer }
        if let source = token.terms.jwt?.source, keys == nil, !request.change.isRestored,
            source != draft.table[token.name]?.terms.jwt?.source
        {
            awaited = (source, schedule.fetch(source, at: now))
            return schedule.isRunning(source) ? nil : .refused(.busy)
        }
        draft = trial
        return answer
    }
}
