/// Responses that the front itself creates. They have a request id, are counted and are logged.
///
/// The log contains a limited number of lines per second and then the number of omitted ones, so
/// that a client cannot fill the disk. A line contains the front's own text, the request id and a
/// refused host. The latter two consist of letters, digits and a few other characters.
internal import API
internal import Base
internal import Logging
internal import NIOCore

extension FrontState {
    /// Responds with a problem to a request, or to bytes that are not a request.
    func refuse(
        _ problem: Problem, _ headers: RequestHeaders = RequestHeaders(),
        closesConnection: Bool = false, isLogged: Bool = true
    ) -> Response {
        counters.requestsRefused += 1
        let requestID = RequestID.of(headers) ?? names.next()
        if isLogged { log.write(problem, requestID) }
        return Response(problem, requestID: requestID, closesConnection: closesConnection)
    }

    /// Answers a browser's preflight request, which no route has to handle.
    func preflight(_ request: Request) -> Response {
        CrossOrigin.preflight(request, requestID: RequestID.of(request.headers) ?? names.next())
    }

    /// Replaces a response for which there is not enough memory.
    func shed(_ answer: Response, ofSafeMethod isSafe: Bool) -> Response {
        let isRead = isSafe || answer.repetition != nil
        var refusal = shed(answer.requestID, isRead: isRead, byteCount: answer.body.count)
        refusal.closesConnection = answer.closesConnection
        return refusal
    }

    func shed(_ requestID: Bytes?, isRead: Bool, byteCount: Int) -> Response {
        counters.answersShed += 1
        shedAt = tick
        let problem =
            if !isRead {
                FrontProblems.responseWasDropped()
            } else if byteCount > Limits.responseBytes {
                FrontProblems.responseNeverFits(byteCount, limit: Limits.responseBytes)
            } else {
                FrontProblems.responsesTakeTooMuchMemory()
            }
        let requestID = requestID ?? names.next()
        log.write(problem, requestID)
        return Response(problem, requestID: requestID)
    }
}

struct RefusalLog {
    let logger: Logger
    private var linesLeft = Limits.refusalLinesPerSecond
    private var unwritten = 0

    init(logger: Logger) { self.logger = logger }

    mutating func write(_ problem: Problem, _ requestID: Bytes) {
        // Overload is the node's own state; the other problems are errors of the client.
        let level: Logger.Level = problem.code == .overloaded ? .notice : .info
        guard takeLine(level) else { return }
        logger.log(
            level: level, "request refused",
            metadata: [
                "status": "\(problem.code.status)", "code": "\(problem.code.rawValue)",
                "detail": "\(problem.detail)",
                "request_id": "\(String(decoding: requestID, as: UTF8.self))",
            ])
    }

    /// Logs a connection that failed during the TLS handshake, because no request will report it.
    mutating func write(_ failure: TLSFailure, from address: SocketAddress?) {
        guard takeLine(.info) else { return }
        var metadata: Logger.Metadata = ["event": "tls_failed", "reason": "\(failure)"]
        if let address { metadata["from"] = "\(address.shownInLog)" }
        guard failure.isRefusalOfCertificate else {
            return logger.info("TLS with a client failed", metadata: metadata)
        }
        metadata["try"] = """
            --peer-ca (a store) or --tls-ca (a command) there, naming the authority of the \
            certificate here
            """
        logger.info("a client does not accept this node's certificate", metadata: metadata)
    }

    /// Logs a rejected client certificate. The client is served like one without a certificate.
    mutating func writeRejected(_ reason: String) {
        guard takeLine(.info) else { return }
        logger.info(
            "a client's certificate was rejected, so it cannot connect as a store",
            metadata: ["event": "client_certificate_rejected", "reason": "\(reason)"])
    }

    mutating func writeFailure(toAccept error: any Error) {
        guard takeLine(.warning) else { return }
        logger.warning(
            "accepting a connection failed",
            metadata: ["event": "accept_failed", "error": "\(error)"])
    }

    /// Logs that a connection was closed. `martlet_http_floods_total` counts the reasons.
    mutating func writeFlood(from address: SocketAddress?) {
        guard takeLine(.notice) else { return }
        logger.notice(
            "connection closed: the client used up its budget for costly frames",
            metadata: [
                "event": "connection_cut_off", "from": "\(address?.shownInLog ?? "unknown")",
            ])
    }

    private mutating func takeLine(_ level: Logger.Level) -> Bool {
        guard level >= logger.logLevel else { return false }
        guard linesLeft > 0 else {
            unwritten += 1
            return false
        }
        linesLeft -= 1
        return true
    }

    /// Starts a new limit and logs the number of omitted lines; called once per tick.
    mutating func passSecond() {
        linesLeft = Limits.refusalLinesPerSecond
        guard unwritten > 0 else { return }
        logger.notice(
            "further refused requests were not logged one by one",
            metadata: ["count": "\(unwritten)"])
        unwritten = 0
    }
}

extension SocketAddress {
    /// The address without the port, which differs for each connection.
    var shownInLog: String { ipAddress ?? "unknown" }
}
