// curl, with what it was answered noted for the contract.
private import Foundation

extension Program {
    /// Runs curl, and notes the answer if it came whole, as it was on the wire, to standard output.
    /// - Parameter format: of `--write-out`, behind the body.
    package func runCurl(
        writing format: String = "", within limit: Duration = .seconds(30)
    ) throws -> Outcome {
        var program = self
        // The test's own options come later and take precedence.
        program.arguments = ["--write-out", format + CurlReport.format] + arguments
        var outcome = try program.run(within: limit)
        let parts = outcome.messages.components(separatedBy: CurlReport.mark)
        guard parts.count == 4 else { return outcome }
        outcome.messages = parts[0] + parts[3]
        guard outcome.status == 0, let report = try CurlReport(parts[1], parts[2]) else {
            return outcome
        }
        let isHead = report.method == "HEAD"
        let body = isHead ? Data() : outcome.output.prefix(report.byteCount ?? 0)
        let printed = format.replacing("%{http_code}", with: "\(report.status)").utf8.count
        guard isHead || report.byteCount == outcome.output.count - printed else { return outcome }
        Exchanges.note(
            report.method, report.target, accept: sent("accept"),
            acceptEncoding: sent("accept-encoding"), status: report.status, fields: report.fields,
            body: Array(body))
        return outcome
    }

    private func sent(_ name: String) -> String {
        let line = arguments.first { $0.lowercased().hasPrefix(name + ":") }
        return line.map { String($0.dropFirst(name.count + 1)) } ?? ""
    }
}

/// Everything that curl knows of an answer but its body, which it writes to standard error.
private struct CurlReport {
    static let mark = "\u{1}"
    static let format = "%{stderr}\(mark)%{json}\(mark)%{header_json}\(mark)"

    var method: String
    var target: String
    var status: Int
    var fields: [(name: String, value: String)]

    /// nil if there was no answer.
    init?(_ facts: String, _ header: String) throws {
        let facts = try JSONSerialization.jsonObject(with: Data(facts.utf8)) as? [String: Any]
        let header = try JSONSerialization.jsonObject(with: Data(header.utf8))
        guard let method = facts?["method"] as? String,
            let url = facts?["url_effective"] as? String,
            let status = facts?["response_code"] as? Int, status > 0,
            let values = header as? [String: [String]]
        else { return nil }
        self.method = method
        self.status = status
        let path = url.split(separator: "/", maxSplits: 3, omittingEmptySubsequences: false)
        target = "/" + (path.count > 3 ? path[3] : "")
        fields = values.flatMap { name, values in values.map { (name, $0) } }
    }

    var byteCount: Int? {
        fields.first { $0.name == "content-length" }.flatMap { Int($0.value) }
    }
}
