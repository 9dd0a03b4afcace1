/// Checks the settings of traces before the node starts, and reads the files that they name.
internal import Base
internal import CommandSupport
internal import HTTP
internal import Runtime
internal import Settings

extension TraceSettings {
    private static let headerFileBytesMax = 16 << 10
    private static let ownHeaders = [
        "host", "connection", "content-length", "content-type", "content-encoding",
        "transfer-encoding",
    ]

    /// For `martlet doctor`, which does not call the collector.
    var verdict: StartChecks.Assessment {
        do throws(StartError) {
            return .fine("go to \(try makeCollector().origin)")
        } catch {
            return .failed(error)
        }
    }

    func makeCollector() throws(StartError) -> TraceCollector {
        var collector = TraceCollector(try origin())
        collector.partsPerMillion = partsPerMillion
        if let headerFile { collector.headers = try Self.readHeaders(headerFile) }
        guard let authorities else { return collector }
        guard collector.origin.scheme == .https else {
            throw .tracesInvalid(
                fact: "--otlp-ca has no effect on an endpoint without TLS",
                advice: "begin --otlp-endpoint with https://")
        }
        collector.trust = .authorities(path: authorities)
        do throws(TLSFileError) {
            _ = try ClientOptions(trust: collector.trust).makeTLSContext()
        } catch {
            throw StartError(error)
        }
        return collector
    }

    /// Also takes a URL that ends with the path for traces.
    private func origin() throws(StartError) -> Origin {
        let advice = "--otlp-endpoint http://127.0.0.1:4318   # credentials: --otlp-header-file"
        guard endpoint.hasPrefix("http://") || endpoint.hasPrefix("https://") else {
            throw .tracesInvalid(
                fact: "--otlp-endpoint must begin with http:// or https://", advice: advice)
        }
        let url = endpoint.replacing(/\/v1\/traces\/?$/, with: "")
        do throws(ClientError) {
            var origin = try Origin.parse(base: url)
            let port = origin.scheme == .https ? 443 : 80
            origin.port = try Origin.parse(url, portDefault: port).origin.port
            return origin
        } catch {
            throw .tracesInvalid(fact: "--otlp-endpoint: \(error)", advice: advice)
        }
    }

    /// No message repeats a line of the file, because it contains secrets.
    private static func readHeaders(_ path: String) throws(StartError) -> [ClientHeader] {
        func invalid(_ reason: String) -> StartError {
            .tracesInvalid(
                fact: "--otlp-header-file \(path): \(reason)",
                advice: "write one field per line into it, as in Authorization: Bearer SECRET")
        }
        try SecretAccess.refuseExposed(path)
        let file = readFile(path, limit: headerFileBytesMax).mapError { invalid($0.reason) }
        let lines = String(decoding: try file.get(), as: UTF8.self)
            .split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        var headers: [ClientHeader] = []
        for (index, line) in lines.enumerated() where !line.isEmpty && !line.hasPrefix("#") {
            guard let field = line.wholeMatch(of: /([A-Za-z0-9_.-]+): *([!-~][ -~]*?) */) else {
                throw invalid("line \(index + 1) is not a header field")
            }
            let name = field.1.lowercased()
            guard !ownHeaders.contains(name) else { throw invalid("the node sets \(name) itself") }
            headers.append(ClientHeader(name, String(field.2)))
        }
        return headers
    }
}
