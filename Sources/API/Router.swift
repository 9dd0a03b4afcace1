/// Converts requests to operations: path, method, header fields, parameters and body.
///
/// The result depends only on the request. Any bytes give either an operation or a `Problem` with
/// the error, its location and the next step.
package import Base
internal import Commands
internal import Failpoints
internal import Telemetry

package struct Router: Sendable {
    private let hasFailpoints: Bool

    /// - Parameter hasFailpoints: whether the node was started with `--enable-failpoints`.
    package init(hasFailpoints: Bool = false) { self.hasFailpoints = hasFailpoints }

    /// - Parameter generatedID: the request id if the client has not sent one.
    package func route(_ request: Request, generatedID: Bytes) -> Routed {
        let question = request.target.firstIndex(of: UInt8(ascii: "?"))
        let path = request.target[..<(question ?? request.target.endIndex)]
        let query = question.map { request.target[($0 + 1)...] }
        let (route, tail) = Route.of(path)
        let requestID = RequestID.of(request.headers) ?? generatedID
        var timeout = Limits.requestTimeoutDefault
        do throws(Problem) {
            if route == .rawValue, query == nil, request.method == .get, request.headers.isPlain {
                // Hot path: a plain read needs no further checks.
                return Routed(
                    route: route, requestID: requestID, timeout: timeout,
                    result: .success(.commands(CommandRequest(reading: try Self.pathKey(tail)))))
            }
            guard route != .unknown else { throw Route.notFound(path) }
            guard hasFailpoints || !route.isDebug else {
                throw Problem(
                    .routeNotFound,
                    "Failpoints are disabled; start the node with --enable-failpoints.")
            }
            guard route.methods.contains(request.method) else {
                let advice =
                    (route == .rawValue || route == .value) && request.method == .post
                    ? " PUT writes a value (curl: -T FILE, or -X PUT -d TEXT)." : ""
                throw Problem(
                    .methodNotAllowed, "\(route.template) takes \(route.allow).\(advice)",
                    allow: route.allow)
            }
            if let name = request.headers.repeated {
                throw .mistake(
                    .invalidArgument, at: name.rawValue,
                    "This header field occurs twice. Send it once.")
            }
            if let field = request.headers[.requestTimeout] { timeout = try Self.timeout(field) }
            try route.versioned?.refuseIdempotencyKey(request)
            if route.isRaw, request.headers[.idempotencyKey] != nil {
                throw .mistake(
                    .idempotencyUnsupported, at: HeaderName.idempotencyKey.rawValue,
                    "The raw space does not store idempotency keys. "
                        + "Leave it out; If-None-Match: * or If-Match make a retry safe.")
            }
            let operation = try operation(route, request, tail: tail, query: query)
            if case .commands(let made) = operation {
                timeout = made.timeout ?? timeout
                if let call = made.commands[0].call {
                    timeout = min(timeout + call.wait, Limits.requestTimeoutMax)
                }
            }
            if case .stores(.settings(_, let rest), _) = operation {
                timeout = rest.timeout ?? timeout
            }
            return Routed(
                route: route, requestID: requestID, timeout: timeout, result: .success(operation))
        } catch {
            return Routed(
                route: route, requestID: requestID, timeout: timeout, result: .failure(error))
        }
    }

    private func operation(
        _ route: Route, _ request: Request, tail: ArraySlice<UInt8>, query: ArraySlice<UInt8>?
    ) throws(Problem) -> Operation {
        switch route {
        case .rawValue, .rawEntry, .rawScan, .rawCount, .rawBatch, .rawDeleteRange,
            .rawCompareAndSwap, .rawTouch, .rawIncrement:
            return .commands(try rawRequest(route, request, tail: tail, query: query))
        case .value, .entry, .scan, .count, .query, .columns, .ranges, .version, .batch,
            .transaction, .commit, .outcome, .begin, .commitOpen, .rollback, .keepalive,
            .deleteRange, .touch, .increment, .undo, .settings,
            .locks, .storedVersions:
            guard let versioned = route.versioned else { throw Route.notFound(tail) }
            let made = try versionedRequest(versioned, request, tail: tail, query: query)
            return versioned == .settings ? try settings(request, then: made) : .commands(made)
        case .watch, .changes: return .watch(try watch(route, request, query: query))
        case .limits: return .limits(pretty: try pretty(query))
        case .status: return .status(pretty: try pretty(query))
        case .root: return .root(pretty: try pretty(query))
        case .openAPIYAML:
            _ = try Fields(query: query, allowed: [])
            return .openAPI(.yaml)
        case .openAPIJSON:
            _ = try Fields(query: query, allowed: [])
            return .openAPI(.json)
        case .page: return .page(try PageRequest(tail: tail))
        case .liveness:
            _ = try Fields(query: query, allowed: [])
            return .liveness
        case .metrics:
            _ = try Fields(query: query, allowed: [])
            let accepted = request.headers.fields.filter { $0.name == .accept }.map(\.value)
            return .metrics(ExpositionFormat(accept: accepted))
        case .problem:
            _ = try Fields(query: query, allowed: [])
            return .problem(try Self.problemCode(tail))
        case .readiness:
            let fields = try Fields(query: query, allowed: FieldNames(.verbose, .serving))
            return .readiness(
                verbose: try fields.flag(.verbose) ?? false,
                serving: try fields.flag(.serving) ?? false)
        case .stores, .store, .drain, .regions, .region, .transferLeader, .split, .merge, .move,
            .moves,
            .load, .sizes:
            return try stores(route, request, tail: tail, query: query)
        case .tokens, .token, .ownToken: return try tokens(route, request, tail: tail, query: query)
        case .backup, .restore, .restores, .restoreByID:
            return .backup(try BackupOperation(route, request, tail: tail, query: query))
        case .failpoints, .failpoint:
            return try failpoints(route, request, tail: tail, query: query)
        case .unknown: throw Problem(.routeNotFound, "Nothing is here.")
        }
    }

    private static func problemCode(_ tail: ArraySlice<UInt8>) throws(Problem) -> ProblemCode {
        let name = text(tail)
        guard let code = ProblemCode(rawValue: name) else {
            let nearest = NearestName.find(name, among: ProblemCode.allCases.map(\.rawValue))
            throw Problem(
                .routeNotFound,
                "No problem has the code \(name.prefix(64))."
                    + (nearest.map { " Did you mean \($0)?" } ?? " GET /problems lists them."))
        }
        return code
    }

    /// Percent-decodes the text if possible. Invalid text matches no known name anyway.
    static func text(_ tail: ArraySlice<UInt8>) -> String {
        do {
            return String(
                decoding: try PercentCoding.decode(tail, plusIsSpace: false), as: UTF8.self)
        } catch {
            return String(decoding: tail, as: UTF8.self)
        }
    }

    func pretty(_ query: ArraySlice<UInt8>?) throws(Problem) -> Bool {
        try Fields(query: query, allowed: FieldNames(.pretty)).flag(.pretty) ?? false
    }

    /// Reads Request-Timeout: seconds, with an optional decimal fraction.
    static func timeout(_ text: Bytes) throws(Problem) -> Duration {
        let parts = text.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
        let isWhole = parts.count == 1
        if parts.count <= 2, let seconds = UInt64(decimal: parts[0]),
            seconds <= Limits.requestTimeoutMax.wholeNanoseconds / 1_000_000_000,
            isWhole || (1...9).contains(parts[1].count),
            isWhole || parts[1].allSatisfy({ $0 >= 0x30 && $0 <= 0x39 })
        {
            var nanoseconds: UInt64 = 0
            for place in 0..<9 {
                let digit = isWhole ? 0x30 : parts[1].dropFirst(place).first ?? 0x30
                nanoseconds = nanoseconds * 10 + UInt64(digit - 0x30)
            }
            let timeout = Duration.seconds(seconds) + .nanoseconds(Int64(nanoseconds))
            if timeout > .zero, timeout <= Limits.requestTimeoutMax { return timeout }
        }
        throw .mistake(
            .invalidArgument, at: HeaderName.requestTimeout.rawValue,
            "Must be seconds greater than 0 and at most "
                + "\(Limits.requestTimeoutMax.wholeNanoseconds / 1_000_000_000), such as 2.5.")
    }
}

/// The request id of the client: Martlet-Request-Id, or the trace id of a W3C traceparent.
package enum RequestID {
    private static let countMax = 64

    /// Returns nil if there is none, or if it contains characters that headers and logs must not
    /// repeat.
    package static func of(_ headers: RequestHeaders) -> Bytes? {
        for field in headers.fields {
            switch field.name {
            case .requestID where isWellFormed(field.value): return field.value
            case .traceparent:
                if let trace = traceID(field.value), headers[.requestID].map(isWellFormed) != true {
                    return trace
                }
            default: break
            }
        }
        return nil
    }

    private static func isWellFormed(_ id: Bytes) -> Bool {
        (1...countMax).contains(id.count)
            && id.allSatisfy {
                switch $0 {
                case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
                    UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "-"), UInt8(ascii: "_"),
                    UInt8(ascii: "."), UInt8(ascii: ":"):
                    true
                default: false
                }
            }
    }

    /// Reads `00-<32 digits>-<16 digits>-<2 digits>`. Later versions may append more.
    private static func traceID(_ value: Bytes) -> Bytes? {
        func isLowerHex(_ range: Range<Int>) -> Bool {
            value[range].allSatisfy { $0 < 0x41 || $0 > 0x46 }
                && value[range].allSatisfy { PercentCoding.hexDigit($0) != nil }
        }
        guard value.count >= 55, value[2] == 0x2D, value[35] == 0x2D, value[52] == 0x2D,
            value.count == 55 || value[55] == 0x2D, isLowerHex(0..<2), isLowerHex(3..<35),
            isLowerHex(36..<52), isLowerHex(53..<55), value[0] != 0x66 || value[1] != 0x66,
            value[3..<35].contains(where: { $0 != 0x30 })
        else { return nil }
        return Bytes(value[3..<35])
    }
}
