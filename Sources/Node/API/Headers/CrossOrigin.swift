/// What a web page of an allowed origin may request, and the CORS response fields for its browser.
///
/// The HTTP front decides whether an origin is allowed (`--allow-origin`). This type knows the
/// routes. A page may read everything and write keys. It may not change the cluster or set
/// failpoints: no application needs that in a browser, and a script injected into the page would
/// get the same rights.
package import Base

package enum CrossOrigin {
    /// Response fields that a script may read. Without this list a browser hides all of them, and a
    /// page could not send back the etag that it was given.
    private static let exposed: [ResponseHeaderName] = [
        .entityTag, .expiresAt, .nextCursor, .readVersion, .staleness, .servedBy, .requestID,
        .retryAfter, .serverTiming, .index,
        .allow, .acceptEncoding, .replayed, .acceptPatch, .acceptRanges, .contentRange, .location,
    ]
    fileprivate static let exposedText = Bytes(
        exposed.map(\.rawValue).joined(separator: ", ").utf8)
    private static let methods: [Method] = [.get, .head, .put, .post, .delete, .patch]
    private static let methodsText = Bytes(methods.map(\.name).joined(separator: ", ").utf8)

    package static func isOpen(_ method: Method, _ target: Bytes) -> Bool {
        if method.isSafe { return true }
        let route = Route(target: target)
        return route.kind == .raw || (route.kind == .versioned && route != .settings)
    }

    /// Whether a browser asks which requests a page may send.
    package static func isPreflight(_ request: Request) -> Bool {
        request.method == .options && request.headers[.accessControlRequestMethod] != nil
    }

    /// The response to such a request. It allows every header field, because unknown ones are
    /// ignored, as from any other client.
    package static func preflight(_ request: Request, requestID: Bytes) -> Response {
        let wanted = request.headers[.accessControlRequestMethod] ?? []
        let method = methods.first { $0.name.utf8.elementsEqual(wanted) } ?? .other
        guard isOpen(method, request.target) else {
            return Response(forbidden, requestID: requestID)
        }
        var response = Response(status: 204, contentType: nil)
        response.requestID = requestID
        response.isStorable = false
        response.set(.accessControlAllowMethods, methodsText)
        if let names = request.headers[.accessControlRequestHeaders] {
            response.set(.accessControlAllowHeaders, names)
        }
        response.set(.accessControlMaxAge, "\(Limits.preflightSeconds)")
        return response
    }

    package static let forbidden = Problem(
        .originForbidden,
        "A web page may read and write keys here, but not change the cluster. Use the martlet "
            + "command, or curl.")
}

extension Response {
    /// Lets the page of that origin read the response.
    package mutating func share(with origin: Bytes) {
        set(.accessControlAllowOrigin, origin)
        set(.accessControlExposeHeaders, CrossOrigin.exposedText)
        if headers.contains(where: { $0.name == .serverTiming }) { set(.timingAllowOrigin, origin) }
        vary(on: .origin)
    }
}
