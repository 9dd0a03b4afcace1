/// The current values of many metrics, as a unit reports them.
///
/// The scrapes of all units are merged, and the gateway writes the result. Values with the same
/// metric and labels are added, so a unit does not need to know the others.
private import Base

package struct Scrape: Hashable, Sendable {
    package enum Value: Hashable, Sendable {
        case whole(UInt64)
        case real(Double)
        case histogram(Histogram)
    }

    package struct Sample: Hashable, Sendable {
        package var metric: Metric
        /// One for each name in `metric.labels`.
        package var labels: [String]
        package var value: Value
    }

    private struct Series: Hashable {
        var name: String
        var labels: [String]
    }

    /// The samples in the order in which they were added. A series may occur several times.
    package private(set) var samples: [Sample] = []

    package init() {}

    /// The sum has each series once, so the cost of writing it does not grow with the parts.
    package init(sumOf parts: [Scrape]) {
        self.init()
        for part in parts { merge(part) }
        samples = merged()
    }

    package mutating func add(_ metric: Metric, _ value: UInt64, _ labels: [String] = []) {
        append(metric, labels, .whole(value))
    }

    package mutating func add(_ metric: Metric, real value: Double, _ labels: [String] = []) {
        append(metric, labels, .real(value))
    }

    /// Adds a fraction, for units that compute only with integers.
    package mutating func add(_ metric: Metric, _ numerator: Int, over denominator: Int) {
        append(metric, [], .real(Double(numerator) / Double(denominator)))
    }

    package mutating func add(_ metric: Metric, _ value: Histogram, _ labels: [String] = []) {
        append(metric, labels, .histogram(value))
    }

    package mutating func merge(_ other: Scrape) {
        samples.append(contentsOf: other.samples)
    }

    /// Returns each series once, ordered by metric and labels, so that the result does not depend
    /// on the order in which the units reported.
    package func merged() -> [Sample] {
        var result: [Sample] = []
        // Values are added before they are sorted, because every core reports most series.
        var places: [Series: Int] = [:]
        for sample in samples {
            let series = Series(name: sample.metric.name, labels: sample.labels)
            if let place = places[series] {
                result[place].value.add(sample.value, isTime: sample.metric.isTime)
            } else {
                places[series] = result.count
                result.append(sample)
            }
        }
        return result.sorted(by: Scrape.inOrder)
    }

    private mutating func append(_ metric: Metric, _ labels: [String], _ value: Value) {
        invariant(labels.count == metric.labels.count, "\(metric.name) has a value for each label")
        switch (metric.kind, value) {
        case (.histogram(let kind), .histogram(let histogram)):
            invariant(kind == histogram.kind, "\(metric.name) has a histogram of its kind")
        case (.histogram, _), (_, .histogram):
            invariant(false, "\(metric.name) has a value of its kind")
        default:
            break
        }
        samples.append(Sample(metric: metric, labels: labels, value: value))
    }

    private static func inOrder(_ a: Sample, _ b: Sample) -> Bool {
        if a.metric.name != b.metric.name { return a.metric.name < b.metric.name }
        return a.labels.lexicographicallyPrecedes(b.labels)
    }
}

extension Scrape.Value {
    fileprivate mutating func add(_ other: Scrape.Value, isTime: Bool) {
        switch (self, other) {
        case (.whole(let a), .whole(let b)): self = .whole(isTime ? max(a, b) : a &+ b)
        case (.histogram(var a), .histogram(let b)):
            a.merge(b)
            self = .histogram(a)
        case (.real(let a), .real(let b)): self = .real(a + b)
        case (.real(let a), .whole(let b)), (.whole(let b), .real(let a)):
            self = .real(a + Double(b))
        case (.histogram, _), (_, .histogram):
            invariant(false, "a histogram is only added to a histogram")
        }
    }
}
