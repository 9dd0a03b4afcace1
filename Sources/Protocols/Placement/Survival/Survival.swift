/// What a cluster would survive. The commands, the page and the metrics all show this one verdict.
package import Replication

package struct Survival: Sendable {
    package struct Domain: Hashable, Sendable {
        package let label: String
        package let name: String
        package let stores: [StoreID]
        /// Whether every region keeps a majority without the domain; nil if that is not known.
        package let mayFail: Bool?
        /// See `FailureLevel.isMeantToFail`.
        package let isMeantToFail: Bool
    }

    /// A protection that the operator has asked for, and does not have.
    package struct Warning: Hashable, Sendable {
        package let code: String
        package let fact: String
        package let advice: String
    }

    private let domains: [Domain]
    /// The fewest good copies of a region; nil if that is not known.
    package let copies: Int?
    private let protection: Protection
    private let isHealthy: Bool

    package init(_ health: ClusterHealth) {
        let (count, protection) = (health.copies, health.copies.protection)
        // A store that has sent no `Protection` must not make its regions look safe.
        let running = count.counted.union(count.behind.keys).subtracting(count.absent)
        let isKnown = count.isComplete && running.isSubset(of: protection.isEncrypted.keys)
        domains = protection.levels.flatMap { level in
            let members = Dictionary(grouping: level.names, by: \.value)
            let isMeantToFail = level.isMeantToFail
            return members.sorted { $0.key < $1.key }.map { name, stores in
                let isNeeded =
                    health.state == .unavailable
                    || protection.needed.contains(FailureDomain(level.label, name))
                return Domain(
                    label: level.label, name: name, stores: stores.map(\.key).sorted(),
                    mayFail: isNeeded || isKnown ? !isNeeded : nil, isMeantToFail: isMeantToFail)
            }
        }
        copies = isKnown ? protection.fewestCopies : nil
        (self.protection, isHealthy) = (protection, health.state == .ok)
    }

    package var zones: [Domain] { domains.filter { $0.label == FailureLevel.zone } }

    /// The domains of the other labels, such as racks and hosts.
    package var otherDomains: [Domain] { domains.filter { $0.label != FailureLevel.zone } }

    /// That a region has fewer copies than `replicas`, and why; nil if none is known to.
    package var fewerCopies: String? {
        copies.flatMap { protection.goal?.explanation(ofCopies: $0) }
    }

    /// The most urgent one comes first.
    package var warnings: [Warning] {
        let ofCopies = isHealthy ? protection.fewerCopies : nil
        let ofLevels = protection.levels.map(warning(of:))
        return ([ofQuotas, ofArchive] + ofLevels + [ofCopies, ofPlainStores, ofPlainArchive])
            .compactMap { $0 }
    }

    private var ofQuotas: Warning? {
        let count = protection.exceededQuotas
        guard count > 0 else { return nil }
        return Warning(
            code: "quota_exceeded",
            fact: (count == 1 ? "a quota refuses" : "\(count) quotas refuse") + " new values",
            advice: "see martlet quota list, and delete keys or raise the limit")
    }

    private var ofArchive: Warning? {
        switch protection.archive?.state {
        case .starting?:
            Warning(
                code: "archive_not_restorable",
                fact: "the archive has reported no restorable moment yet",
                advice: "wait for its first backups, or read the log of martlet archive run")
        case .behind?:
            Warning(
                code: "archive_behind",
                fact: "the archive is behind, so new commits cannot be restored",
                advice: "read the log of martlet archive run, and start it if it has ended")
        case .current?, nil: nil
        }
    }

    /// Warns of domains whose loss would stop writes. A degraded cluster has a warning with the
    /// cause already.
    private func warning(of level: FailureLevel) -> Warning? {
        let (label, own) = (level.label, domains.filter { $0.label == level.label })
        let needed = own.filter { $0.mayFail == false }.map(\.name)
        guard level.isMeantToFail, isHealthy, !needed.isEmpty else { return nil }
        let isZone = label == FailureLevel.zone
        let ofFew =
            isZone
            ? "add a store in a third zone"
            : "spread the stores over at least three values of the label \(label)"
        let ofSettings =
            "see martlet moves; every store needs a \(label), and martlet settings needs balance"
            + (isZone
                ? ", three replicas or more, and zone first in spread_by"
                : " and three replicas or more; no \(label) may have half of a region's voters")
        return Warning(
            code: isZone ? "zone_needed" : "domain_needed",
            fact: "the loss of \(label) \(needed.joined(separator: " or ")) would stop writes",
            advice: own.count < 3 ? ofFew : ofSettings)
    }

    private var hasEncryptedStore: Bool { protection.isEncrypted.values.contains(true) }

    private var ofPlainStores: Warning? {
        let plain = protection.isEncrypted.filter { !$0.value }.keys.sorted().map { "\($0)" }
        guard hasEncryptedStore, !plain.isEmpty else { return nil }
        let names = plain.joined(separator: ", ")
        return Warning(
            code: "store_unencrypted",
            fact: (plain.count == 1 ? "store \(names) is" : "stores \(names) are")
                + " not encrypted, unlike the rest",
            advice: "stop one such node at a time, and run martlet encrypt")
    }

    private var ofPlainArchive: Warning? {
        guard hasEncryptedStore, protection.archive?.writer.isEncrypted == false else { return nil }
        return Warning(
            code: "archive_unencrypted",
            fact: "the archive of an encrypted cluster is not encrypted",
            advice: "begin a new archive with --archive-key-file")
    }
}
