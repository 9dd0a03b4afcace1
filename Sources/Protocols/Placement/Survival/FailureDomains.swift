/// The groups of stores that fail together, by their labels.
package import Replication

/// The stores with one value of a label, such as the host `db-2`.
package struct FailureDomain: Hashable, Comparable, Sendable {
    package var label: String
    package var name: String

    package init(_ label: String, _ name: String) { (self.label, self.name) = (label, name) }

    package static func < (a: Self, b: Self) -> Bool { (a.label, a.name) < (b.label, b.name) }
}

/// The domains of one label.
package struct FailureLevel: Hashable, Sendable {
    package static let zone = "zone"

    package let label: String
    /// The domain of each store that has the label.
    package let names: [StoreID: String]

    /// The zones, and each further label of `spreadBy`, unless no store has the label.
    ///
    /// As for the planner, a domain lies within those of the labels before it. So rack 1 of two
    /// zones is two racks, with the names `a/1` and `b/1`.
    package static func all(
        of labels: [StoreID: [String: String]], spreadBy: [String]
    ) -> [FailureLevel] {
        let zones = FailureLevel(label: zone, names: labels.compactMapValues { $0[zone] })
        let further = spreadBy.enumerated().filter { $1 != zone }.map { index, label in
            let names = labels.filter { $1[label] != nil }.mapValues { own in
                spreadBy[...index].compactMap { own[$0] }.joined(separator: "/")
            }
            return FailureLevel(label: label, names: names)
        }
        return ([zones] + further).filter { !$0.names.isEmpty }
    }

    /// Whether the operator expects the cluster to outlast the loss of such a domain. A cluster in
    /// one zone or rack is usual, but several stores on one host are no protection at all.
    var isMeantToFail: Bool { label == "host" ? names.count > 1 : Set(names.values).count > 1 }
}
