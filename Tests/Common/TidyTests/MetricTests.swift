// The catalogue of metrics against the documents and the sources. The rules that need no compiled
// code are in make/rules.
import Foundation
import Telemetry
import Testing

@Suite struct MetricTests {
    @Test func metricsInTheDocsAreTheMetricsInTheCode() throws {
        let rows = MetricTable.rows(in: try SourceTree.text("docs/reference/metrics.md"))
        let differences = MetricTable.differences(docs: rows, code: MetricTable.fromCode)
        #expect(differences == [])
    }

    @Test(
        arguments:
            SourceTree.paths.filter { path in
                ["docker/", "docs/", "Sources/Page/"].contains(where: path.hasPrefix)
                    && !path.hasSuffix(".png")
            })
    func monitoringSpeaksOnlyOfMetricsThatExist(_ path: String) throws {
        let unknown = MetricTable.unknownNames(
            in: try SourceTree.text(path), code: MetricTable.fromCode)
        #expect(unknown == [], "\(path)")
    }

    @Test func everyMetricIsFed() throws {
        var declared: [String] = []
        var users = Data()
        for path in SourceTree.paths where path.hasPrefix("Sources/") && path.hasSuffix(".swift") {
            let text = try SourceTree.text(path)
            if path.hasPrefix("Sources/Common/Telemetry/Catalogue") {
                declared += text.matches(of: /static let (\w+) = Metric\(/).map { String($0.1) }
            } else {
                users += Data(text.utf8)
            }
        }
        let unfed = declared.filter { name in
            [".\(name),", "Metric.\(name)"].allSatisfy { users.range(of: Data($0.utf8)) == nil }
        }
        #expect(declared.count == Metric.all.count)
        #expect(unfed == [])
    }

    @Test func aMetricInOnePlaceOnlyIsCaught() {
        let docs = """
            | name | type | labels | what it tells |
            |---|---|---|---|
            | `martlet_a_total` | counter | `route` `code` | A. |
            | `martlet_b` | gauge | | B. |
            """
        let rows = MetricTable.rows(in: docs)
        let a = MetricTable.Row(
            name: "martlet_a_total", kind: "counter", labels: ["route", "code"])
        let b = MetricTable.Row(name: "martlet_b", kind: "gauge", labels: [])
        let c = MetricTable.Row(name: "martlet_c", kind: "histogram", labels: [])
        #expect(rows == [a, b])
        #expect(MetricTable.differences(docs: rows, code: [b, a]) == [])
        #expect(MetricTable.differences(docs: rows, code: [a, b, c]).count == 1)
        #expect(MetricTable.differences(docs: rows, code: [a]).count == 1)
        var changed = a
        changed.labels = ["route"]
        #expect(MetricTable.differences(docs: rows, code: [changed, b]).count == 2)
        let rules = "rate(martlet_c_bucket[5m]) / job:martlet_z:rate5m + martlet_b_sum + martlet_d"
        #expect(
            MetricTable.unknownNames(in: rules, code: [a, b, c]) == ["martlet_b_sum", "martlet_d"])
    }
}
