/// The definition of a metric: its name, kind, unit, labels and description.
///
/// The names follow the conventions of Prometheus: base units as a plural suffix, `_total` at the
/// end of counters, and labels with a limited number of values. `Catalogue.swift` lists all
/// metrics.

package struct Metric: Hashable, Sendable {
    package enum Kind: Hashable, Sendable {
        /// A value that only increases. The values of several units are added.
        case counter
        /// A value that can decrease. The values of several units are added.
        case gauge
        /// Information in labels. The value is always 1, and the name ends in `_info`.
        case info
        case histogram(HistogramKind)
    }

    package enum Unit: String, Hashable, Sendable {
        case none = ""
        case seconds
        case bytes
    }

    /// The name as Prometheus stores it: with `_total` or `_info`, without `_bucket`, `_sum` or
    /// `_count`.
    package let name: String
    package let kind: Kind
    package let unit: Unit
    /// The names of the labels, in the order of the label values of a sample.
    package let labels: [String]
    /// The description for `# HELP`, one sentence.
    package let help: String

    package init(
        _ name: String, _ kind: Kind, unit: Unit = .none, labels: [String] = [], help: String
    ) {
        self.name = name
        self.kind = kind
        self.unit = unit
        self.labels = labels
        self.help = help
    }

    /// Whether the value is a point in time. Of several units the latest one counts.
    var isTime: Bool { name.hasSuffix("_timestamp_seconds") }

    /// The name of the family in OpenMetrics: the name without the suffix of its kind.
    package var familyName: Substring {
        switch kind {
        case .counter where name.hasSuffix("_total"): name.dropLast("_total".count)
        case .info where name.hasSuffix("_info"): name.dropLast("_info".count)
        default: name[...]
        }
    }
}
