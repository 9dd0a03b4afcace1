/// A response, independent of the HTTP version.
package import Base

package enum ContentType: String, CaseIterable, Hashable, Sendable {
    case json = "application/json"
    case problem = "application/problem+json"
    case bytes = "application/octet-stream"
    case text = "text/plain; charset=utf-8"
    case csv = "text/csv; charset=utf-8"
    case png = "image/png"
    case jpeg = "image/jpeg"
    case gif = "image/gif"
    case webp = "image/webp"
    case yaml = "application/yaml"
    case ndjson = "application/x-ndjson"
    case events = "text/event-stream"
    case arrow = "application/vnd.apache.arrow.stream"
    case html = "text/html; charset=utf-8"
    case css = "text/css; charset=utf-8"
    case javaScript = "text/javascript; charset=utf-8"
    case prometheus = "text/plain; version=0.0.4; charset=utf-8"
    case openMetrics = "application/openmetrics-text; version=1.0.0; charset=utf-8"

    /// Whether the service itself writes this text, so that it may be compressed. Values are
    /// returned unchanged, and plain text has only a few lines.
    var isCodable: Bool {
        switch self {
        case .json, .problem, .yaml, .ndjson, .prometheus, .openMetrics, .html, .css, .javaScript:
            true
        case .bytes, .text, .events, .arrow, .csv, .png, .jpeg, .gif, .webp: false
        }
    }
}

/// The response header fields of Martlet. The HTTP front adds `content-type`, `content-length` and
/// `date`. The raw value is the lower-case field name.
package enum ResponseHeaderName: String, CaseIterable, Hashable, Sendable {
    case acceptEncoding = "accept-encoding"
    case acceptPatch = "accept-patch"
    case acceptRanges = "accept-ranges"
    case accessControlAllowHeaders = "access-control-allow-headers"
    case accessControlAllowMethods = "access-control-allow-methods"
    case accessControlAllowOrigin = "access-control-allow-origin"
    case accessControlExposeHeaders = "access-control-expose-headers"
    case accessControlMaxAge = "access-control-max-age"
    case allow
    case cacheControl = "cache-control"
    case challenge = "www-authenticate"
    case contentEncoding = "content-encoding"
    case contentRange = "content-range"
    case contentSecurityPolicy = "content-security-policy"
    case contentTypeOptions = "x-content-type-options"
    case entityTag = "etag"
    case expiresAt = "martlet-expires-at"
    case index = "martlet-index"
    case location
    case nextCursor = "martlet-next-cursor"
    case proxyBuffering = "x-accel-buffering"
    case readVersion = "martlet-read-version"
    case replayed = "martlet-replayed"
    case requestID = "martlet-request-id"
    case retryAfter = "retry-after"
    case servedBy = "martlet-served-by"
    case serverTiming = "server-timing"
    case staleness = "martlet-staleness-ms"
    case timingAllowOrigin = "timing-allow-origin"
    case vary

    /// Whether a property of `Response` determines the field, so that `headers` never contains it.
    var isProperty: Bool {
        switch self {
        case .cacheControl, .contentTypeOptions, .requestID, .servedBy:
            true
        default: false
        }
    }
}

package struct Response: Hashable, Sendable {
    package struct Field: Hashable, Sendable {
        package var name: ResponseHeaderName
        package var value: Bytes
    }

    /// Lets the front ask for the response to a read again, when there is memory for it.
    package struct Repetition: Hashable, Sendable {
        package var startedAt: Instant
        /// Until the deadline of the request.
        package var secondsLeft: UInt16
        /// Set if this response is a refusal of the gateway.
        package var shortage: Shortage?
        /// The version at which a long poll without `since` began; otherwise 0. A repetition has to
        /// name it, or it would begin after the commits of this response.
        package var since: UInt64 = 0

        package enum Shortage: Hashable, Sendable {
            case memory, scans, backups
        }

        package init(startedAt: Instant, within time: Duration, shortage: Shortage? = nil) {
            self.startedAt = startedAt
            secondsLeft = UInt16(clamping: time.components.seconds)
            self.shortage = shortage
        }
    }

    package var status: Int
    /// nil for a response without content (204, 304).
    package var contentType: ContentType?
    /// The request id. This property and the next three are separate from the other fields, because
    /// nearly every response has them; this saves an array and strings.
    package var requestID: Bytes?
    /// The entity tag in the raw space. In the versioned space the version is set as a field.
    package var entityTag: Fingerprint?
    /// The store whose data the response contains; nil if it contains no stored data.
    package var servedBy: ServedBy?
    /// If false, `cache-control: no-store` is sent.
    package var isStorable = true
    /// If true, `accept-ranges: none` is sent: ranges need the parameter `type` (RFC 9110 §14.3).
    package var isWholeOnly = false
    /// The other fields, which only few responses have.
    package private(set) var headers: [Field]
    /// The body. For HEAD it is the body of the corresponding GET, of which the front sends only
    /// the length.
    package var body: Bytes
    /// The client must not send more requests on this connection: `Connection: close`, or GOAWAY.
    package var closesConnection: Bool
    /// An open transaction ends with this connection, which therefore gets `ownerIdleTimeout`.
    package var ownsTransaction = false
    /// The error code for logs and metrics; nil for a success.
    package var problem: ProblemCode?
    package var repetition: Repetition?

    package init(
        status: Int, contentType: ContentType?, body: Bytes = [],
        closesConnection: Bool = false
    ) {
        self.status = status
        self.contentType = contentType
        headers = []
        self.body = body
        self.closesConnection = closesConnection
    }

    package mutating func set(_ name: ResponseHeaderName, _ value: Bytes) {
        invariant(!name.isProperty, "a field that is a property is sent once, for the property")
        if headers.isEmpty { headers.reserveCapacity(Self.usualFieldCount) }
        headers.append(Field(name: name, value: value))
    }

    private static let usualFieldCount = 4

    /// Replaces the body by a coded form.
    package mutating func encode(_ coded: Bytes, as coding: String) {
        body = coded
        set(.contentEncoding, coding)
    }

    /// Adds a request field to the Vary field.
    package mutating func vary(on name: HeaderName) {
        guard let index = headers.firstIndex(where: { $0.name == .vary }) else {
            return set(.vary, name.rawValue)
        }
        let named = headers[index].value.split { $0 == UInt8(ascii: ",") || $0 == 0x20 }
        guard !named.contains(where: { $0.elementsEqual(name.rawValue.utf8) }) else { return }
        headers[index].value += Bytes(", \(name.rawValue)".utf8)
    }

    package mutating func set(_ name: ResponseHeaderName, _ value: String) {
        set(name, Bytes(value.utf8))
    }

    package subscript(_ name: ResponseHeaderName) -> Bytes? {
        fields.first { $0.name == name }?.value
    }

    /// All fields except those that the front adds, in the order of sending.
    package var fields: [Field] {
        var fields: [Field] = []
        if let requestID { fields.append(Field(name: .requestID, value: requestID)) }
        fields.append(Field(name: .contentTypeOptions, value: Bytes(Self.noSniff)))
        if !isStorable { fields.append(Field(name: .cacheControl, value: Bytes(Self.noStore))) }
        if isWholeOnly { fields.append(Field(name: .acceptRanges, value: Bytes(Self.none))) }
        if let entityTag { fields.append(Field(name: .entityTag, value: entityTag.quotedTag)) }
        if let servedBy { fields.append(Field(name: .servedBy, value: servedBy.text)) }
        return fields + headers
    }

    /// The value of `x-content-type-options`. Every response has this field, so that browsers never
    /// execute a stored value as a script.
    package static let noSniff: StaticString = "nosniff"
    package static let noStore: StaticString = "no-store"
    /// The value of `accept-ranges`.
    package static let none: StaticString = "none"
}

extension Bytes {
    fileprivate init(_ text: StaticString) {
        self.init(UnsafeBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount))
    }
}
