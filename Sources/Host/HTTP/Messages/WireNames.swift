/// Constant field names and values as static strings.
///
/// Hot path: nghttp2 takes pointers, and a `String` per field would cost more than the rest of the
/// response. A test compares these strings with the raw values of the enumerations.
package import API

extension ResponseHeaderName {
    package var wire: StaticString {
        switch self {
        case .acceptEncoding: "accept-encoding"
        case .acceptPatch: "accept-patch"
        case .acceptRanges: "accept-ranges"
        case .accessControlAllowHeaders: "access-control-allow-headers"
        case .accessControlAllowMethods: "access-control-allow-methods"
        case .accessControlAllowOrigin: "access-control-allow-origin"
        case .accessControlExposeHeaders: "access-control-expose-headers"
        case .accessControlMaxAge: "access-control-max-age"
        case .allow: "allow"
        case .cacheControl: "cache-control"
        case .challenge: "www-authenticate"
        case .contentEncoding: "content-encoding"
        case .contentRange: "content-range"
        case .contentSecurityPolicy: "content-security-policy"
        case .contentTypeOptions: "x-content-type-options"
        case .entityTag: "etag"
        case .expiresAt: "martlet-expires-at"
        case .index: "martlet-index"
        case .location: "location"
        case .proxyBuffering: "x-accel-buffering"
        case .nextCursor: "martlet-next-cursor"
        case .readVersion: "martlet-read-version"
        case .replayed: "martlet-replayed"
        case .requestID: "martlet-request-id"
        case .retryAfter: "retry-after"
        case .servedBy: "martlet-served-by"
        case .serverTiming: "server-timing"
        case .staleness: "martlet-staleness-ms"
        case .timingAllowOrigin: "timing-allow-origin"
        case .vary: "vary"
        }
    }

    /// Whether the next response will rarely repeat the value. Such values stay out of HPACK's
    /// table, where they would displace other entries.
    var isUnique: Bool {
        switch self {
        case .entityTag, .expiresAt, .nextCursor, .readVersion, .requestID, .staleness: true
        case .contentRange, .location, .serverTiming: true
        default: false
        }
    }
}

extension ContentType {
    package var wire: StaticString {
        switch self {
        case .json: "application/json"
        case .problem: "application/problem+json"
        case .bytes: "application/octet-stream"
        case .text: "text/plain; charset=utf-8"
        case .csv: "text/csv; charset=utf-8"
        case .png: "image/png"
        case .jpeg: "image/jpeg"
        case .gif: "image/gif"
        case .webp: "image/webp"
        case .yaml: "application/yaml"
        case .ndjson: "application/x-ndjson"
        case .events: "text/event-stream"
        case .arrow: "application/vnd.apache.arrow.stream"
        case .html: "text/html; charset=utf-8"
        case .css: "text/css; charset=utf-8"
        case .javaScript: "text/javascript; charset=utf-8"
        case .prometheus: "text/plain; version=0.0.4; charset=utf-8"
        case .openMetrics: "application/openmetrics-text; version=1.0.0; charset=utf-8"
        }
    }
}

enum StatusLine {
    /// The reason phrase of HTTP/1.1. HTTP/2 has none, and clients ignore it.
    static func phrase(_ status: Int) -> StaticString {
        switch status {
        case 200: "OK"
        case 201: "Created"
        case 202: "Accepted"
        case 204: "No Content"
        case 206: "Partial Content"
        case 304: "Not Modified"
        case 308: "Permanent Redirect"
        case 400: "Bad Request"
        case 401: "Unauthorized"
        case 403: "Forbidden"
        case 404: "Not Found"
        case 405: "Method Not Allowed"
        case 408: "Request Timeout"
        case 409: "Conflict"
        case 410: "Gone"
        case 412: "Precondition Failed"
        case 413: "Content Too Large"
        case 414: "URI Too Long"
        case 415: "Unsupported Media Type"
        case 416: "Range Not Satisfiable"
        case 417: "Expectation Failed"
        case 421: "Misdirected Request"
        case 429: "Too Many Requests"
        case 431: "Request Header Fields Too Large"
        case 500: "Internal Server Error"
        case 501: "Not Implemented"
        case 503: "Service Unavailable"
        case 504: "Gateway Timeout"
        case 505: "HTTP Version Not Supported"
        case 507: "Insufficient Storage"
        default: ""
        }
    }
}

extension Response {
    /// False for 204 and 304, which end with their header section (RFC 9112 §6.3).
    var mayHaveBody: Bool { status != 204 && status != 304 && status >= 200 }
}
