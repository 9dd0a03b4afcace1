/// Lets the test of a date accept every spelling of its time.
///
/// A node compares dates as strings, but JavaScript writes three digits of a fraction, and Python
/// an offset. So the client reads the value first, and sends the stored spelling if that means the
/// expected time. The node still decides, so a value that changes in between cannot pass as equal.
internal import Base
private import FoundationEssentials
internal import JSONPatches

struct ExpectedDate: Sendable {
    private let path: String
    /// The time as this library spells it.
    private let text: String

    /// The bytes of a time up to its whole second, as in `2027-01-15T08:00:00`.
    private static let secondBytes = 19

    /// nil if the value is no date.
    init?(_ value: any Encodable, at path: String) throws {
        guard let date = value as? Date else { return nil }
        self.path = path
        text = try ValueCoding.text(of: date)
    }

    /// The JSON of the stored member, if it is this time.
    /// - Parameter keepsOrder: accepts only a spelling in UTC. One of another zone would have the
    ///   wrong order beside a value that is written in between.
    func spelling(in stored: Bytes?, keepsOrder: Bool = false) -> Bytes? {
        // A member that is missing or no date fails the test, which the node then reports.
        guard let stored, let member = try? member(of: stored) else { return nil }
        let isInUTC = member.json.dropFirst().starts(with: text.utf8.prefix(Self.secondBytes))
        return member.text == text && (isInUTC || !keepsOrder) ? member.json : nil
    }

    /// Follows the path with the node's own code, as a step that makes the member the whole value.
    private func member(of stored: Bytes) throws -> (json: Bytes, text: String) {
        let step = SentObject().with("op", text: "copy").with("from", text: path)
            .with("path", text: "")
        var work = PatchWork()
        let json = try Patch(.steps, SentObject.array([step]))
            .applied(to: stored, work: &work) { _ in true }
        return (json, try ValueCoding.text(of: ValueCoding.decode(Date.self, from: json)))
    }
}

/// A comparison or an operation in the body of a transaction.
enum TransactionPart: Sendable {
    case fixed(SentObject)
    /// It has an `ExpectedDate`, so its fields depend on the present value of a key.
    case withDates(key: Bytes, fields: @Sendable (_ stored: Bytes?) -> SentObject)

    var datedKey: Bytes? { if case .withDates(let key, _) = self { key } else { nil } }

    func fields(with stored: [Bytes: Bytes]) -> SentObject {
        switch self {
        case .fixed(let fields): fields
        case .withDates(let key, let fields): fields(stored[key])
        }
    }
}
