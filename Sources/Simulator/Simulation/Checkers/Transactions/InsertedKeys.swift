/// An insert makes at most one key, however often it is repeated. Its key is greater than that of
/// every insert that was answered before it was sent, and the keys of one request ascend.
internal import Base

struct InsertedKeys {
    /// One for each request, from its first attempt to its first final response.
    let calls: [VersionedCall]
    let replay: VersionReplay

    func violations() -> [Violation] {
        let inserting = calls.filter { !$0.request.insertedValues.isEmpty }
        guard !inserting.isEmpty else { return [] }
        let writes = Dictionary(grouping: replay.writes.values.joined(), by: \.value)
        var found: [Violation] = []
        var made: [(call: VersionedCall, numbers: [Key])] = []
        for call in inserting {
            let keys = call.request.insertedValues.map { (writes[$0] ?? []).map(\.key).sorted() }
            if let twice = keys.first(where: { $0.count > 1 }) {
                let message = "\(call.request.shown) made \(twice[0].shown) and \(twice[1].shown)"
                found.append(Violation(checker: .exactlyOnce, message: message))
            }
            made.append((call, keys.joined().map(Self.number)))
        }
        for (call, numbers) in made {
            let earlier = made.filter {
                $0.call.reply?.outcome != nil && $0.call.answeredAt < call.askedAt
            }
            let before = [earlier.flatMap(\.numbers).max() ?? .least] + numbers
            for (last, next) in zip(before, numbers) where next <= last {
                let message = "\(call.request.shown) got the key \(next.shown) after \(last.shown)"
                found.append(Violation(checker: .timestamps, message: message))
            }
        }
        return found
    }

    private static func number(of key: Key) -> Key {
        Key(Bytes(key.bytes.split(separator: UInt8(ascii: "/")).last ?? []))
    }
}

extension VersionedRequest {
    var insertedValues: [Bytes] {
        (then + otherwise).compactMap { if case .insert(_, let value) = $0 { value } else { nil } }
    }
}
