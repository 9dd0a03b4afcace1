/// Reads inserts: `POST /v1/kv/{prefix}`, and the operation `insert`.
internal import Base
internal import Commands
internal import Transactions

private let slash = UInt8(ascii: "/")

extension Router {
    /// Terraform posts its state, and expects it at the same address. It must get an error instead
    /// of a new key.
    static func refusePost(unlessPrefix tail: ArraySlice<UInt8>) throws(Problem) {
        guard tail.last != slash, text(tail.suffix(3)) != "/" else { return }
        let allow = Route.value.methods.filter { $0 != .post }.map(\.name).joined(separator: ", ")
        throw Problem(
            .methodNotAllowed,
            "\(Route.value.template) takes \(allow). PUT writes a value (curl: -T FILE, or -X PUT "
                + "-d TEXT). POST makes a new key, and needs a prefix that ends with /.",
            allow: allow)
    }

    static func insert(
        _ request: Request, _ fields: Fields, under prefix: Key, _ tail: ArraySlice<UInt8>
    ) throws(Problem) -> CommandRequest {
        for name in [HeaderName.ifMatch, .ifNoneMatch] where request.headers[name] != nil {
            throw .mistake(
                .invalidArgument, at: name.rawValue,
                "Does not go with a new key. An Idempotency-Key makes a repetition safe.")
        }
        try request.refuseForm()
        let insert = try fields.insert(valueBody(request), under: prefix)
        // A reference replaces the last segment of the path, which is empty unless `/` is encoded.
        let segment = tail[(tail.lastIndex(of: slash).map { $0 + 1 } ?? tail.startIndex)...]
        let base = segment.isEmpty ? [] : Bytes("./".utf8) + segment
        return CommandRequest(
            commands: [.transaction(Transaction(then: [insert]))],
            answer: AnswerFormat(.versioned(.inserted(locationBase: base))))
    }
}

extension Fields {
    func insert(_ value: Bytes, under prefix: Key?) throws(Problem) -> Transaction.Operation {
        guard let prefix, prefix.bytes.last == slash else {
            throw mistake(
                .invalidArgument, given(.prefix),
                "Required: a prefix that ends with /, such as posts/. To name the key, use put.")
        }
        let count = prefix.bytes.count + Insert.digitCount
        guard count <= Limits.keyBytes else {
            throw .keyTooLarge(count, at: place.pointer(to: given(.prefix).text))
        }
        return .insert(Insert(prefix: prefix, value, timeToLive: try timeToLive()))
    }
}
