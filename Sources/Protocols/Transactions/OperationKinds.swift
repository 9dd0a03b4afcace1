/// What the operations of a transaction have among them. Every step of a request asks for that.
struct OperationKinds: OptionSet, Sendable {
    static var write: Self { Self(rawValue: 1) }
    static var store: Self { Self(rawValue: 2) }
    static var read: Self { Self(rawValue: 4) }
    /// An operation with a transaction of its own.
    static var lone: Self { Self(rawValue: 8) }

    let rawValue: UInt8
}

extension OperationTraits {
    @inline(__always)
    var kinds: OperationKinds {
        var kinds: OperationKinds = reads ? .read : OperationKinds(rawValue: 0)
        if change != .nothing { kinds.formUnion(.write) }
        if change == .stores { kinds.formUnion(.store) }
        if scope == .alone || scope == .leader { kinds.formUnion(.lone) }
        return kinds
    }
}

extension Transaction {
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

    /// Whether it is an undo, a query, an expiry, an inspection or a change of the settings.
    package var hasLoneOperation: Bool { has(.lone) }
}
