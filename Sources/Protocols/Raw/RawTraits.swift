/// The properties of each raw command that the rest of the node needs.
///
/// Latches, disk space, batches and failpoints use these instead of the commands themselves. A new
/// command needs a case in `RawCommand`, a row here and in `CommandTraits`, its rule in `RawRules`,
/// and its fields between stores in `PeerCommandRecord`. The compiler reports each missing place,
/// because no switch over commands has a `default`.
package import Base

extension RawCommand {
    package var isWrite: Bool {
        switch self {
        case .put, .delete, .compareAndSwap, .touch, .increment: true
        case .deleteRange(_, let isDryRun): !isDryRun
        case .get, .scan, .count: false
        }
    }

    /// Whether the rule needs the current value.
    package var needsCurrentValue: Bool {
        switch self {
        case .put(let put): put.condition != .none || put.returnPrevious
        case .delete(let delete): delete.condition != .none || delete.returnPrevious
        case .compareAndSwap, .touch, .increment: true
        case .get, .scan, .count, .deleteRange: false
        }
    }

    /// Whether the write frees disk space, so that it is allowed on a full disk.
    package var freesSpace: Bool {
        switch self {
        case .delete, .deleteRange: true
        case .compareAndSwap(let swap): swap.replacement == .delete
        case .get, .put, .scan, .count, .touch, .increment: false
        }
    }

    /// The keys of a command on a range.
    package var range: KeyRange? {
        switch self {
        case .scan(let scan): scan.range
        case .count(let range), .deleteRange(let range, _): range
        case .get, .put, .delete, .compareAndSwap, .touch, .increment: nil
        }
    }

    /// The one key that a write changes.
    package var writtenKey: Key? {
        switch self {
        case .put(let put): put.key
        case .delete(let delete): delete.key
        case .compareAndSwap(let swap): swap.key
        case .touch(let touch): touch.key
        case .increment(let increment): increment.key
        case .get, .scan, .count, .deleteRange: nil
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
        case .get, .scan, .count: 0
        }
    }

    /// The length of the longest number of 64 bits.
    private static let numberBytes = 20
}
