/// The metrics of declared indexes, which the leader of region 1 reports.

extension Metric {
    package static let indexState = Metric(
        "martlet_index_state", .gauge, labels: ["index", "state"],
        help: "Is 1 for the state of each index: building, ready, violated or removing.")
    package static let indexBuiltRatio = Metric(
        "martlet_index_built_ratio", .gauge, labels: ["index"],
        help: "Estimated share of the stored rows that the build of an index has passed.")

    static let indexes = [indexState, indexBuiltRatio]
}
