/// The problems with which the front itself responds, with the same texts for both protocols.
internal import API
internal import Base

enum FrontProblems {
    static func targetTooLong(_ actual: Int?) -> Problem {
        Problem(
            .targetTooLong, "The request target is longer than \(Limits.targetBytes) bytes.",
            limit: Limits.targetBytes, actual: actual)
    }

    static func headersTooLarge() -> Problem {
        Problem(
            .headersTooLarge,
            "A request may have at most \(Limits.headerFields) header fields "
                + "and \(Limits.headerBytes) bytes of them.",
            limit: Limits.headerBytes)
    }

    private static let divisionAdvice =
        "Nothing was written. Divide the data into several requests, which commit separately."

    static func bodyTooLarge(_ actual: Int) -> Problem {
        Problem(
            .requestTooLarge,
            "The request body is larger than \(Limits.bodyBytes) bytes. \(divisionAdvice)",
            limit: Limits.bodyBytes, actual: actual)
    }

    static func decodedBodyTooLarge() -> Problem {
        Problem(
            .requestTooLarge,
            "The decompressed request body is larger than \(Limits.bodyBytes) bytes. "
                + divisionAdvice,
            limit: Limits.bodyBytes)
    }

    static func bodyGrowsTooMuch() -> Problem {
        Problem(
            .requestTooLarge,
            """
            The decompressed request body is more than \(Limits.gunzipGrowth) times as large as \
            what was sent. Send it in parts, or without Content-Encoding.
            """)
    }

    static func notGzip(_ failure: GzipDecoder.Failure) -> Problem {
        let what =
            switch failure {
            case .malformed: "The request body is not gzip, although Content-Encoding says so."
            case .truncated: "The request body ends before the end of its gzip member."
            case .trailing: "Bytes follow the gzip member of the request body; send one member."
            }
        return malformed(what)
    }

    static func bodyTimeout() -> Problem {
        Problem(
            .requestTimeout,
            "The request body stopped arriving for \(Limits.stallTimeout.components.seconds) s.")
    }

    static func headerTimeout() -> Problem {
        Problem(
            .requestTimeout,
            "The request header took longer than \(Limits.headerTimeout.components.seconds) s.")
    }

    static func requestsTakeTooMuchMemory() -> Problem {
        Problem(
            .overloaded,
            "The request bodies in memory have reached their limit. Repeat the request later.")
    }

    static func tooManyUploads() -> Problem {
        Problem(
            .overloaded,
            "Other requests wait for the memory that the uploads of this caller hold. Nothing was "
                + "done. Repeat the request after Retry-After, and send fewer bodies at a time.")
    }

    static func unverifiedBody() -> Problem {
        Problem(
            .overloaded,
            "The JWT cannot be verified before this body is read. Repeat the request later, or "
                + "send GET /v1/token on its connection first.")
    }

    static func tooManyPeerStreams() -> Problem {
        Problem(
            .overloaded, "More than \(Limits.peerStreamsPerCore) streams of other stores are open.")
    }

    static func responsesTakeTooMuchMemory() -> Problem {
        Problem(
            .overloaded,
            "The unsent responses have reached their memory limit. Repeat the request later.")
    }

    static func responseNeverFits(_ byteCount: Int, limit: Int) -> Problem {
        Problem(
            .answerTooLarge,
            "The response would have \(byteCount) bytes, and this node sends at most \(limit) at "
                + "once. Read fewer values in one request, or binary ones with encoding=base64.",
            limit: limit, actual: byteCount)
    }

    /// A 429 promises that nothing was done. History with it here: (1) a transaction commits, (2)
    /// its large response finds no room, (3) the client repeats it, and it takes effect twice.
    static func responseWasDropped() -> Problem {
        Problem(
            .outcomeUnknown,
            "The request was handled, but the unsent responses have reached their memory limit. "
                + "Repeat it later if it has an Idempotency-Key; otherwise read its "
                + "keys first.")
    }

    /// Refuses CONNECT and targets of its form. No resource has such a name, so Allow is empty (RFC
    /// 9110 §10.2.1).
    static func noTunnel() -> Problem {
        Problem(
            .methodNotAllowed,
            "This server does not support CONNECT; a request target is an absolute path.",
            allow: "")
    }

    static func expectation() -> Problem {
        Problem(
            .expectationFailed, "The only supported value of the Expect field is 100-continue.")
    }

    /// With two fields, a proxy may have checked one and this server the other.
    static func repeatedOrigin() -> Problem {
        malformed("A request has at most one Origin field and one Sec-Fetch-Site field.")
    }

    static func upgradeSettings() -> Problem {
        malformed(
            "HTTP2-Settings is the payload of a SETTINGS frame in base64url without padding "
                + "(RFC 7540 section 3.2.1): six bytes for each setting, with a legal value. To "
                + "stay with HTTP/1.1, leave out Upgrade.")
    }

    static func versionNotSupported() -> Problem {
        Problem(
            .versionNotSupported,
            "This port supports HTTP/1.0, HTTP/1.1 and HTTP/2; a request line of the first two "
                + "ends in their name and CRLF.")
    }

    /// The problem for input that is not valid HTTP/1.1.
    static func problem(of failure: HTTP1Parser.Failure) -> Problem {
        switch failure {
        case .targetTooLong: targetTooLong(nil)
        case .headersTooLarge: headersTooLarge()
        case .bodyTooLarge(let actual): bodyTooLarge(actual)
        case .versionNotSupported: versionNotSupported()
        case .malformed(let detail): malformed(detail)
        }
    }

    static func illegalTarget() -> Problem {
        malformed(
            "The request target is not an absolute path of visible ASCII bytes; "
                + "others are percent-encoded (curl -G --data-urlencode prefix=TEXT).")
    }

    static func malformed(_ detail: String) -> Problem { Problem(.malformedRequest, detail) }
}
