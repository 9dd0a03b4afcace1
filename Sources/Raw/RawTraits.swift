/// The properties of each raw command that the rest of the node needs.
///
/// Latches, disk space, batches, failpoints and the traffic between stores use this table instead
/// of the commands themselves. A new command needs a case in `RawCommand`, a row here, its rule in
/// `RawRules`, and its fields between stores in `RawCommandRecord`. The compiler reports each
/// missing place, because no switch over commands has a `default`.
package import Base
internal import Transactions

package struct RawTraits: Sendable {
    /// The number of the command between stores (`peers.proto`). It never changes.
    package enum Kind: UInt64, CaseIterable, Hashable, Sendable {
        case get, put, delete, swap, scan, count, deleteRange, touch, increment, transaction, step
        case deletion
    }

    package var kind: Kind
    /// The level of the first program that understands the command.
    package var level = ProgramLevel.first
    package var isWrite = false
    /// Whether the rule needs the current value.
    package var needsCurrentValue = false
    /// Whether the write frees disk space, so that it is allowed on a full disk.
    package var freesSpace = false
}

extension RawCommand {
    package var traits: RawTraits {
        switch self {
        case .get: RawTraits(kind: .get)
        case .put(let put):
            RawTraits(
                kind: .put, isWrite: true,
                needsCurrentValue: put.condition != .none || put.returnPrevious)
        case .delete(let delete):
            RawTraits(
                kind: .delete, isWrite: true,
                needsCurrentValue: delete.condition != .none || delete.returnPrevious,
                freesSpace: true)
        case .compareAndSwap(let swap):
            RawTraits(
                kind: .swap, isWrite: true, needsCurrentValue: true,
                freesSpace: swap.replacement == .delete)
        case .scan: RawTraits(kind: .scan)
        case .count: RawTraits(kind: .count)
        case .deleteRange(_, let isDryRun):
            RawTraits(kind: .deleteRange, isWrite: !isDryRun, freesSpace: true)
        case .touch:
            RawTraits(kind: .touch, level: .counters, isWrite: true, needsCurrentValue: true)
        case .increment:
            RawTraits(kind: .increment, level: .counters, isWrite: true, needsCurrentValue: true)
        case .transaction(let transaction):
            RawTraits(
                kind: .transaction, level: transaction.level, isWrite: transaction.isWrite,
                needsCurrentValue: true, freesSpace: transaction.freesSpace)
        case .deletion(let step):
            RawTraits(
                kind: .deletion, level: .regions, isWrite: step.action != .readMarks,
                freesSpace: true)
        case .step(let step):
            RawTraits(kind: .step, level: step.level, isWrite: true, needsCurrentValue: true)
        }
    }

    package var level: ProgramLevel { traits.level }
    package var isWrite: Bool { traits.isWrite }
    package var needsCurrentValue: Bool { traits.needsCurrentValue }
    package var freesSpace: Bool { traits.freesSpace }

    /// The one key that a write changes.
    package var writtenKey: Key? {
        switch self {
        case .put(let put): put.key
        case .delete(let delete): delete.key
        case .compareAndSwap(let swap): swap.key
        case .touch(let touch): touch.key
        case .increment(let increment): increment.key
        case .get, .scan, .count, .deleteRange, .transaction, .step, .deletion: nil
        }
    }

    /// The approximate size that a write adds to a batch. For a range deletion these are the
    /// bounds, because its keys are only known after it is measured.
    /// - Parameter current: the current value, if the rule needs it.
    package func storedBytes(over current: RawValue?) -> Int {
        switch self {
        case .put(let put): put.key.bytes.count + put.value.count
        case .delete(let delete): delete.key.bytes.count
        case .compareAndSwap(let swap):
            if case .put(let value, _) = swap.replacement {
                swap.key.bytes.count + value.count
            } else {
                swap.key.bytes.count
            }
        case .deleteRange(let range, _):
            range.start.bytes.count + (range.end?.bytes.count ?? 0)
        // The value is written again with a new expiry.
        case .touch(let touch): touch.key.bytes.count + (current?.value.count ?? 0)
        case .increment(let increment): increment.key.bytes.count + Self.numberBytes
        // The size of a transaction is known only after it is decided.
        case .get, .scan, .count, .transaction, .step, .deletion: 0
        }
    }

    /// The length of the longest number of 64 bits.
    private static let numberBytes = 20
}

extension Transaction {
    /// A program of a lower level would skip the fields that it does not know, and commit without
    /// the check that they ask for.
    fileprivate var level: ProgramLevel {
        if identity?.subject != nil { return .comparisons }
        for comparison in comparisons {
            switch comparison.expectation {
            case .otherValue, .number: return .comparisons
            case .present, .absent, .value, .anyVersion, .noVersion: break
            }
        }
        return readSet == nil && identity == nil ? .versions : .commits
    }
}

extension CommitStep {
    fileprivate var level: ProgramLevel {
        if case .prewrite(let part) = self { max(part.work.level, .commits) } else { .commits }
    }
}
