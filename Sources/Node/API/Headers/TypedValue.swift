/// A GET of a value with the parameter `type`: its Content-Type, and its Range (RFC 9110 §14).
///
/// A stored value must never run as a page, because it could read the token of `/ui/`. So only
/// passive types exist, and the response is sandboxed as well. Ranges need `type`, because earlier
/// releases promise to ignore them.
internal import Base

package struct TypedValue: Hashable, Sendable {
    private enum Part: Hashable, Sendable {
        case from(Int, through: Int)
        case last(Int)
    }

    private static let types: KeyValuePairs<String, ContentType> = [
        "bytes": .bytes, "json": .json, "text": .text, "csv": .csv, "png": .png, "jpeg": .jpeg,
        "gif": .gif, "webp": .webp,
    ]

    let preconditions: Preconditions
    private let type: ContentType
    private let part: Part?
    private let ifRange: Bytes?

    init(_ request: Request, _ fields: Fields, _ preconditions: Preconditions) throws(Problem) {
        let word = try fields.text(.type) { String(decoding: $0, as: UTF8.self) }
        guard let type = Self.types.first(where: { $0.key == word })?.value else {
            throw fields.mistake(
                .invalidArgument, .type,
                "Must be one of \(Self.types.map(\.key).joined(separator: ", ")). Serve HTML, SVG "
                    + "and scripts from a web server with another origin.")
        }
        let ranges = request.headers.fields.filter { $0.name == .range }
        part = request.method == .get && ranges.count == 1 ? Self.part(ranges[0].value) : nil
        (self.type, self.preconditions, ifRange) = (type, preconditions, request.headers[.ifRange])
    }

    /// Returns nil for several ranges, another unit or a malformed field, which are all ignored.
    private static func part(_ field: Bytes) -> Part? {
        let unit = "bytes=".utf8
        guard field.starts(with: unit, by: { $0 == $1 || $0 | 0x20 == $1 }) else { return nil }
        let bounds = field.dropFirst(unit.count).trimmingSpace
            .split(separator: UInt8(ascii: "-"), omittingEmptySubsequences: false)
        let digits = UInt8(ascii: "0")...UInt8(ascii: "9")
        guard bounds.count == 2, bounds.joined().allSatisfy(digits.contains) else { return nil }
        let numbers = bounds.map {
            $0.isEmpty ? nil : Int(String(decoding: $0, as: UTF8.self)) ?? .max
        }
        guard let first = numbers[0] else { return numbers[1].map { .last($0) } }
        let last = numbers[1] ?? .max
        return first <= last ? .from(first, through: last) : nil
    }

    /// Converts the response that the request would get without `type`.
    func applied(to whole: Response) -> Response {
        guard whole.status == 200 else { return whole }
        var response = whole
        (response.contentType, response.isWholeOnly) = (type, false)
        response.set(.acceptRanges, "bytes")
        response.set(.contentSecurityPolicy, "sandbox")
        guard let part, ifRange == nil || ifRange == whole[.entityTag] else { return response }
        let count = whole.body.count
        let (first, last): (Int, Int)
        switch part {
        case .from(let start, let end): (first, last) = (start, min(end, count - 1))
        // This range can be satisfied, but Content-Range has no form for it.
        case .last(1...) where count == 0: return response
        case .last(let length): (first, last) = (max(0, count - length), count - 1)
        }
        guard first <= last else {
            let problem = Problem(
                .rangeNotSatisfiable,
                "The value has \(count) bytes, and none is in the Range. Begin at a lower offset.")
            response = Response(problem, requestID: whole.requestID ?? [])
            response.set(.contentRange, "bytes */\(count)")
            return response
        }
        (response.status, response.body) = (206, Bytes(whole.body[first...last]))
        response.set(.contentRange, "bytes \(first)-\(last)/\(count)")
        return response
    }
}
