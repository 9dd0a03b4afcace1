/// The rules of raw writes: from a command and the current value they produce writes and an
/// outcome.
///
/// The result depends only on these inputs, and applying the writes needs no further reads. The
/// expiry of a value is computed here once, from the time of the write, so that every replica
/// stores the same bytes. The shard reads the current value and prevents other writes to the key
/// meanwhile.
package import Base
package import Storage

extension RawCommand {
    /// The time to live of the value that a write stores; nil if the value never expires.
    package var timeToLive: UInt64? {
        switch self {
        case .put(let put): put.timeToLive
        case .compareAndSwap(let swap):
            if case .put(_, let timeToLive) = swap.replacement { timeToLive } else { nil }
        case .touch(let touch): touch.timeToLive
        case .increment(let increment): increment.timeToLive
        case .get, .delete, .scan, .count, .deleteRange: nil
        }
    }
}

extension RawCondition {
    package func holds(for current: RawValue?) -> Bool {
        switch self {
        case .none: true
        case .absent: current == nil
        case .present: current != nil
        case .matchesAny(let tags):
            current.map { tags.contains(Fingerprint(of: $0.value)) } ?? false
        case .matchesNone(let tags):
            current.map { !tags.contains(Fingerprint(of: $0.value)) } ?? true
        case .presentMatchingNone(let tags):
            current.map { !tags.contains(Fingerprint(of: $0.value)) } ?? false
        }
    }
}

package enum RawRules {
    /// Decides one write. `current` is the result of a read at `wall`, and is used only with
    /// `needsCurrentValue`. If a condition fails, nothing is added to `batch`.
    package static func decide(
        _ command: RawCommand, current: RawValue?, at wall: WallTime, into batch: inout WriteBatch
    ) -> RawOutcome {
        switch command {
        case .put(let put):
            guard put.condition.holds(for: current) else { return failed(current) }
            let expiresAt = put.timeToLive.map { wall.adding(seconds: $0) }
            store(put.key, put.value, expiresAt, into: &batch)
            return .written(previous: put.returnPrevious ? current : nil)
        case .delete(let delete):
            guard delete.condition.holds(for: current) else { return failed(current) }
            batch.delete(.raw, RawSpace.key(delete.key))
            return .deleted(previous: delete.returnPrevious ? current : nil)
        case .compareAndSwap(let swap):
            guard swap.expected == current?.value else { return .notSwapped(previous: current) }
            switch swap.replacement {
            case .put(let value, let timeToLive):
                let expiresAt = timeToLive.map { wall.adding(seconds: $0) }
                store(swap.key, value, expiresAt, into: &batch)
            case .delete:
                batch.delete(.raw, RawSpace.key(swap.key))
            }
            return .swapped(previous: current)
        case .touch(let touch):
            guard let current else {
                return touch.condition == .none ? .missing : failed(nil)
            }
            guard touch.condition.holds(for: current) else { return failed(current) }
            let expiresAt = touch.timeToLive.map { wall.adding(seconds: $0) }
            store(touch.key, current.value, expiresAt, into: &batch)
            return .touched(Fingerprint(of: current.value), expiresAt: expiresAt)
        case .increment(let increment):
            return self.increment(increment, current, at: wall, into: &batch)
        case .get, .scan, .count, .deleteRange:
            invariant(false, "\(command) is not a write of one key")
            return .missing
        }
    }

    private static func failed(_ current: RawValue?) -> RawOutcome {
        .conditionFailed(actual: current.map { Fingerprint(of: $0.value) })
    }

    private static func increment(
        _ increment: RawIncrement, _ current: RawValue?, at wall: WallTime,
        into batch: inout WriteBatch
    ) -> RawOutcome {
        var (number, expiresAt) = (0 as Int64, current?.expiresAt)
        if let current {
            guard let found = Int64(canonical: current.value) else { return .notIncremented(nil) }
            number = found
        } else {
            expiresAt = increment.timeToLive.map { wall.adding(seconds: $0) }
        }
        let (sum, overflows) = number.addingReportingOverflow(increment.delta)
        guard !overflows else { return .notIncremented(number) }
        store(increment.key, Bytes("\(sum)".utf8), expiresAt, into: &batch)
        return .incremented(sum, expiresAt: expiresAt)
    }

    private static func store(
        _ key: Key, _ value: Bytes, _ expiresAt: WallTime?, into batch: inout WriteBatch
    ) {
        batch.put(
            .raw, key: { RawSpace.append(key, to: &$0) },
            value: { RawRecord.append(value, expiresAt: expiresAt, to: &$0) })
    }
}
