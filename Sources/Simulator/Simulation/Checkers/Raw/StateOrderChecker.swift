/// The commands of one request see states of the store that never go backwards, across all keys.
/// All entries that a page has from one region come from one state.
///
/// Linearizability per key does not imply this, because the commands of a request are concurrent.
/// `EffectOrder` numbers the states. Absent keys are not checked, because expiry has no position in
/// that order.
internal import Base
internal import Commands
internal import Raw

struct StateOrderChecker {
    let history: History
    let order: EffectOrder

    func violations() -> [Violation] {
        var found: [Violation] = []
        var request = -1
        var state: UInt64 = 0
        for call in history.calls {
            if call.request != request {
                request = call.request
                state = 0
            }
            if call.isAcknowledged, let value = call.command.storedValue?.value, call.hasWritten {
                state = max(state, order.firstState(of: value) ?? 0)
                continue
            }
            let seen = call.seenTogether
            var states: [KeyRange: UInt64] = [:]
            for (key, value) in seen {
                let region = history.region(of: key, during: call)
                states[region] = max(states[region] ?? state, order.firstState(of: value) ?? 0)
            }
            state = states.values.max() ?? state
            for (key, value) in seen {
                let state = states[history.region(of: key, during: call)] ?? state
                guard let end = order.stateAfter(value, under: key), end <= state else { continue }
                found.append(
                    Violation(
                        checker: .order,
                        message: "call \(call.id) \(call.command.shown) of request \(request) saw "
                            + "\(value.shownValue) under \(key.shown), which was replaced before "
                            + "another value that this request had already seen"))
                break
            }
        }
        return found
    }
}

extension Call {
    /// Whether the value that its command carries was stored.
    fileprivate var hasWritten: Bool {
        switch answer {
        case .written, .swapped: true
        default: false
        }
    }

    /// The values that a read found, all in one state of the store.
    fileprivate var seenTogether: [(key: Key, value: Bytes)] {
        guard !command.isWrite else { return [] }
        return seenValues.compactMap { key, seen in
            if case .value(let value, _) = seen { (key, value) } else { nil }
        }
    }
}
