/// Counts the values of a client's JSON before it is parsed.
///
/// The parser takes up to 50 bytes for a value of two. History without the count: (1) a body of 16
/// MiB is one list of digits, (2) parsing it takes 200 MiB, (3) a small node is killed before it
/// can refuse the request.
internal import Base

extension Limits {
    /// Maximum number of members and elements in a request, outside of `value_json`. The largest
    /// transaction has fewer, also if each of its operations has a null for every unused field.
    static let jsonValues = 1 << 20
}

extension Problem {
    static let tooManyValues = Problem(
        .requestTooLarge,
        "The JSON has more than \(Limits.jsonValues) members and elements, and a list has at most "
            + "\(Limits.operationsPerBatch). Nothing was done. Divide the request.",
        limit: Limits.jsonValues)
}

extension JSONValue {
    @inline(__always)
    static func refuseManyValues(in document: Bytes) throws(Problem) {
        guard document.count > Limits.jsonValues else { return }
        if document.withUnsafeBytes(hasTooManyValues) { throw .tooManyValues }
    }

    /// Each member and element follows a comma or an opening bracket.
    private static func hasTooManyValues(_ text: UnsafeRawBufferPointer) -> Bool {
        var (count, offset, isInString) = (0, 0, false)
        while offset < text.count, count <= Limits.jsonValues {
            switch text[offset] {
            case UInt8(ascii: "\""): isInString.toggle()
            case UInt8(ascii: "\\"): offset += isInString ? 1 : 0
            case UInt8(ascii: ","), UInt8(ascii: "["), UInt8(ascii: "{"):
                count += isInString ? 0 : 1
            default: break
            }
            offset += 1
        }
        return count > Limits.jsonValues
    }
}
