/// The metrics of storage quotas, which the leader of region 1 reports. No label contains a prefix.

extension Metric {
    package static let quotaUsed = Metric(
        "martlet_quota_used_bytes", .gauge, unit: .bytes, labels: ["quota"],
        help: "Size of one copy of the keys under a quota, with their old versions.")
    package static let quotaUsedRatio = Metric(
        "martlet_quota_used_ratio", .gauge, labels: ["quota"],
        help: "Used share of a quota; above 1, writes that store a value there are refused.")

    static let quotas = [quotaUsed, quotaUsedRatio]
}

extension Scrape {
    /// Adds a fraction with labels, for units that compute only with integers.
    package mutating func add(
        _ metric: Metric, _ part: UInt64, of whole: UInt64, _ labels: [String]
    ) {
        add(metric, real: Double(part) / Double(whole), labels)
    }
}
