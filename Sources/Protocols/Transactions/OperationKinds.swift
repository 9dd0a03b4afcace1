/// What the operations of a transaction have among them. Every step of a request asks for that.
internal import Base

struct OperationKinds: OptionSet, Sendable {
    static var write: Self { Self(rawValue: 1) }
    static var store: Self { Self(rawValue: 2) }
    static var read: Self { Self(rawValue: 4) }
    /// An operation with a transaction of its own.
    static var lone: Self { Self(rawValue: 8) }
    static var newKey: Self { Self(rawValue: 16) }
    static var json: Self { Self(rawValue: 32) }
    static var upgrade: Self { Self(rawValue: 64) }
    static var search: Self { Self(rawValue: 128) }

    let rawValue: UInt8
}

extension OperationTraits {
    @inline(__always)
    var kinds: OperationKinds {
        var kinds: OperationKinds = reads ? .read : OperationKinds(rawValue: 0)
        if change != .nothing { kinds.formUnion(.write) }
        if change == .stores { kinds.formUnion(.store) }
        if scope == .alone || scope == .leader { kinds.formUnion(.lone) }
        if case .newKey = target { kinds.formUnion(.newKey) }
        if needs.contains(.json) { kinds.formUnion(.json) }
        if needs.contains(.upgrade) { kinds.formUnion(.upgrade) }
        if needs.contains(.search) { kinds.formUnion(.search) }
        return kinds
    }
}

extension Transaction {
    /// Extends `then`. Unlike a change of the array itself, this keeps the summary.
    package mutating func append(_ operation: Operation) {
        let traits = operation.traits
        summary = summary.map { ($0.kinds.union(traits.kinds), $0.first ?? traits.label) }
        storage[0].then.append(operation)
    }

    package mutating func append(otherwise operation: Operation) {
        summary?.kinds.formUnion(operation.traits.kinds)
        storage[0].otherwise.append(operation)
    }

    /// Whether either branch has such an operation.
    @inline(__always)
    func has(_ kind: OperationKinds) -> Bool { summary?.kinds.contains(kind) ?? search(for: kind) }

    @inline(never)
    func search(for kind: OperationKinds) -> Bool {
        then.contains { $0.traits.kinds.contains(kind) }
            || otherwise.contains { $0.traits.kinds.contains(kind) }
    }

    /// The operation of the metrics as which it counts.
    package var label: OperationTraits.Label {
        guard then.count == 1, readSet == nil else { return .transaction }
        return summary?.first ?? then[0].traits.label
    }

    /// Whether its operation has a transaction of its own, like an undo or a query.
    package var hasLoneOperation: Bool { has(.lone) }

    /// Whether the gateway chooses one of its keys.
    package var hasNewKeys: Bool { has(.newKey) }

    package var scansJSON: Bool {
        has(.json)
            || comparisons.contains {
                switch $0.expectation {
                case .member, .noRow: true
                default: false
                }
            }
    }

    /// See `OperationTraits.Needs.upgrade`.
    package var needsUpgrade: Bool { has(.upgrade) || comparesRanges }
}
