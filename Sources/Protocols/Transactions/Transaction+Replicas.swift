/// Which transactions a replica may answer without a leader.
extension Transaction {
    /// Whether it only gets, scans and counts, in the newest state or at a given version.
    package var suitsReplica: Bool {
        switch asOf {
        case .latest, .version: break
        case .time, .age: return false
        }
        guard comparisons.isEmpty, identity == nil, readSet == nil, !then.isEmpty else {
            return false
        }
        return then.allSatisfy { $0.traits.scope == .everywhere && !$0.isWrite }
    }

    package var namedVersion: Timestamp? {
        if case .version(let named) = asOf { named } else { nil }
    }

    /// How the parts of this read in several regions use their version.
    package var useOfParts: VersionUse.Kind { asOf == .latest ? .part : use }

    package var readsOneKey: Bool {
        if then.count == 1, case .get = then[0] { true } else { false }
    }
}
