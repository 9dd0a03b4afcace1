/// Converts requests to operations: path, method, header fields, parameters and body.
///
/// The result depends only on the request. Any bytes give either an operation or a `Problem` with
/// the error, its location and the next step.
package import Base
internal import Commands
internal import Failpoints
internal import Placement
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
            guard hasFailpoints || route.kind != .failpoints else {
                throw Problem(
                    .routeNotFound,
                    "Failpoints are disabled; start the node with --enable-failpoints.")
            }
            guard let allowed = route.parameters(request.method) else {
                let advice =
                    route == .rawValue && request.method == .post
                    ? " PUT writes a value (curl: -T FILE, or -X PUT -d TEXT)." : ""
                throw Problem(
                    .methodNotAllowed, "\(route.template) takes \(route.allow).\(advice)",
                    allow: route.allow)
            }
            if route == .value, request.method == .post { try Self.refusePost(unlessPrefix: tail) }
            if let name = request.headers.repeated {
                throw .mistake(
                    .invalidArgument, at: name.rawValue,
                    "This header field occurs twice. Send it once.")
            }
            if let field = request.headers[.requestTimeout] { timeout = try Self.timeout(field) }
            if request.headers.idempotencyKey != nil {
                try route.refuseIdempotencyKey(request.method)
            }
            let conditions = try Self.checkHeaders(of: request, on: route)
            let fields = try Self.fields(query, allowed: allowed, on: route)
            let operation = try operation(route, request, tail, fields, conditions, &timeout)
            return Routed(
                route: route, requestID: requestID, timeout: timeout, result: .success(operation))
        } catch {
            return Routed(
                route: route, requestID: requestID, timeout: timeout, result: .failure(error))
        }
    }

    /// Refuses the header fields that the route does not take, and returns the conditions on a key.
    private static func checkHeaders(
        of request: Request, on route: Route
    ) throws(Problem) -> Preconditions {
        switch route.kind {
        case .raw, .versioned:
            let conditions =
                try route.kind == .raw
                ? rawPreconditions(route, request) : versionedPreconditions(route, request)
            try refuseCodings(request)
            return conditions
        case .tokens: _ = try mustBeNew(request)
        case .watch, .backup, .service, .failpoints, .page:
            if !request.method.isSafe { try refuseConditions(of: request, on: route) }
        }
        return Preconditions()
    }

    /// A condition that was ignored would let a request replace what its client wanted to keep.
    private static func refuseConditions(of request: Request, on route: Route) throws(Problem) {
        for name in [HeaderName.ifMatch, .ifNoneMatch] where request.headers[name] != nil {
            throw .mistake(
                .invalidArgument, at: name.rawValue,
                "\(route.template) takes no conditions. Nothing was changed. Leave it out.")
        }
    }

    private static let repeatable = Fields.furtherKeys.union(FieldNames(.conditions, .whereAny))

    private static func fields(
        _ query: ArraySlice<UInt8>?, allowed: FieldNames, on route: Route
    ) throws(Problem) -> Fields {
        guard let query, route.kind != .page else { return Fields(.query) }
        let misplaced = route.misplacedParameters(beside: allowed)
        let fields = try Fields(
            query: query, allowed: allowed.union(misplaced), unnamed: misplaced,
            repeatable: repeatable)
        try fields.refuse(misplaced)
        return fields
    }

    /// Calls the parser of the route. The routes for keys then get their common parameters.
    private func operation(
        _ route: Route, _ request: Request, _ tail: ArraySlice<UInt8>, _ fields: Fields,
        _ conditions: Preconditions, _ timeout: inout Duration
    ) throws(Problem) -> Operation {
        let made: CommandRequest
        switch route {
        case .rawValue: made = try rawValue(request, fields, tail, conditions)
        case .rawEntry: made = try rawEntry(request, fields, conditions)
        case .rawScan: made = try rawScan(request, fields)
        case .rawCount: made = try rawCount(fields)
        case .rawBatch: made = try rawBatch(request)
        case .rawDeleteRange: made = try rawAlone(.deleteRange, request)
        case .rawCompareAndSwap: made = try rawAlone(.compareAndSwap, request)
        case .rawTouch: made = try rawAlone(.touch, request)
        case .rawIncrement: made = try rawAlone(.increment, request)
        case .value: made = try value(request, fields, tail, conditions)
        case .entry: made = try entry(request, fields, conditions)
        case .scan: made = try scan(request, fields)
        case .count: made = try count(fields)
        case .query: made = try query(request, fields)
        case .columns: made = try columns(fields)
        case .ranges: made = try ranges(fields)
        case .version: made = try version(fields)
        case .batch where fields.isStep(on: route), .begin, .commitOpen, .rollback, .keepalive:
            made = try call(route, request, fields, tail)
        case .batch: made = try batch(request)
        case .transaction: made = try transaction(request)
        case .commit: made = try commit(request)
        case .outcome: made = try outcome(tail)
        case .deleteRange: made = try alone(.deleteRange, request)
        case .touch: made = try alone(.touch, request)
        case .increment: made = try alone(.increment, request)
        case .undo: made = try undo(request)
        case .settings: made = try settings(request)
        case .locks: made = try inspection(of: nil, fields)
        case .storedVersions: made = try inspection(of: fields.key(), fields)
        case .watch, .changes: return .watch(try watch(route, request, fields))
        case .backupChanges: return .watch(try WatchRequest(ofArchive: fields, request.headers))
        case .backup, .restore, .restores, .restoreByID:
            return .backup(try BackupOperation(route, request, fields, tail))
        case .stores where request.method.isSafe:
            return try Self.listStores(fields)
        case .stores, .store, .drain, .region, .transferLeader, .split, .merge, .move, .moves,
            .sizes, .quotas, .quota:
            return try stores(route, request, fields, tail)
        case .indexes, .index: return try Self.indexes(route, request, fields, tail)
        case .regions: return try Self.regions(fields)
        case .load: return try Self.load(fields)
        case .requests, .request, .slowRequests: return try Self.requests(route, tail, fields)
        case .events, .report: return try Self.inquire(route == .events ? .events : .report, fields)
        case .log: return try Self.log(request, fields)
        case .profile: return try Self.profile(fields, &timeout)
        case .tokens, .token, .ownToken: return try tokens(route, request, fields, tail)
        case .failpoints, .failpoint: return try failpoints(route, request, fields, tail)
        case .limits: return .service(.limits(pretty: try fields.isPretty()))
        case .status: return .service(.status(pretty: try fields.isPretty()))
        case .root: return .service(.root(pretty: try fields.isPretty()))
        case .openAPIYAML: return .service(.openAPI(.yaml))
        case .openAPIJSON: return .service(.openAPI(.json))
        case .liveness: return .service(.liveness)
        case .readiness: return try Self.readiness(fields)
        case .metrics: return Self.metrics(request.headers)
        case .problem: return .service(.problem(try Self.problemCode(tail)))
        case .page: return .service(.page(PageRequest(tail: tail)))
        case .unknown: throw Problem(.routeNotFound, "Nothing is here.")
        }
        return try complete(consume made, route, request, fields, conditions, &timeout)
    }

    /// Adds the common parameters to a request for keys. Only a valid request changes the timeout.
    private func complete(
        _ made: consuming CommandRequest, _ route: Route, _ request: Request, _ fields: Fields,
        _ conditions: Preconditions, _ timeout: inout Duration
    ) throws(Problem) -> Operation {
        if route.kind == .raw {
            try made.takeRawOptions(fields)
        } else {
            try made.takeVersionedOptions(route, request, fields, conditions)
        }
        made.timeout = try fields.timeout()
        guard made.timeout == nil || request.headers[.requestTimeout] == nil else {
            throw fields.mistake(
                .invalidArgument, .timeout, "Give timeout_ms or Request-Timeout, not both.")
        }
        var total = made.timeout ?? timeout
        if let call = made.commands[0].call {
            total = min(total + call.wait, Limits.requestTimeoutMax)
        }
        let operation = route == .settings ? try settings(request, then: made) : .commands(made)
        timeout = total
        return operation
    }

    private static func readiness(_ fields: Fields) throws(Problem) -> Operation {
        .readiness(
            verbose: try fields.flag(.verbose) ?? false,
            serving: try fields.flag(.serving) ?? false)
    }

    private static func metrics(_ headers: RequestHeaders) -> Operation {
        .metrics(headers.prefers(.openMetrics, to: .prometheus) ? .openMetrics : .prometheus)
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
