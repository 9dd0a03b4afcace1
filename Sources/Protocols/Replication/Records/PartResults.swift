/// What one part of an async commit adds to the recorded outcome of its request. See
/// `records.proto`.
///
/// The lock has it, and after a commit the verdict. History otherwise: (1) all parts are locked,
/// and the coordinator dies, (2) a resolver commits them, but has no results for the record, (3)
/// the repeated request takes effect again.
package import Base
package import Transactions

package struct PartResults: Hashable, Sendable {
    /// Those of the request's identity, in the primary part.
    private var fingerprint: Fingerprint?
    private var body: Fingerprint?
    /// For each result, the position of its operation in the request.
    private var positions: [UInt64] = []
    private var results: [OperationResult] = []
    /// The open transaction whose locks end with the commit of the part.
    package private(set) var holder: OpenID?

    package init(of prewrite: Prewrite, _ results: [OperationResult]) {
        if prewrite.id.part == 0, let identity = prewrite.work.identity {
            (fingerprint, body) = (identity.fingerprint, identity.body)
        }
        positions = prewrite.positions ?? []
        self.results = Array(results.prefix(positions.count))
        if let hold = prewrite.work.hold, hold.purpose == .commit { holder = hold.holder }
    }

    /// The record of a request that has committed at this version.
    /// - Parameter parts: the primary first; nil for a part whose results a recovery has lost.
    package static func record(of parts: [PartResults?], at version: Timestamp) -> Bytes {
        var identity = TransactionIdentity(
            anchor: .least, name: [], fingerprint: parts[0]?.fingerprint)
        identity.body = parts[0]?.body
        guard !parts.contains(nil) else {
            return RecordedOutcome.encode(TransactionOutcome(failure: .forgotten), of: identity)
        }
        let placed = parts.compactMap(\.self).flatMap { zip($0.positions, $0.results) }
        var results = placed.sorted { $0.0 < $1.0 }.map(\.1)
        for place in results.indices { results[place].settleOwn(at: version) }
        return RecordedOutcome.encode(
            TransactionOutcome(version: version, results: results), of: identity)
    }

    /// Returns nil if the results need more bytes than that.
    package func encoded(within limit: Int) -> Bytes? {
        guard results.byteCount <= limit else { return nil }
        var bytes = Bytes(capacity: 96)
        RecordVersion.append(to: &bytes)
        if let fingerprint { bytes.appendField(2, tag: fingerprint) }
        TransactionOutcomeRecord.append(
            TransactionOutcome(version: .zero, results: results), 3, to: &bytes)
        if let body { bytes.appendField(4, tag: body) }
        bytes.appendField(5, packed: positions)
        guard bytes.count <= limit else { return nil }
        if let holder { bytes.appendField(6, use: KeyUse(holder, .least)) }
        return bytes
    }

    package init(decoding bytes: Bytes) throws(DecodeError) {
        var reader = WireReader(bytes)
        var version = RecordVersion(of: "the results of a part")
        while let field = try reader.next() {
            switch field.number {
            case 1: try version.read(field, &reader)
            case 2: fingerprint = try reader.tag(field)
            case 3: results = try TransactionOutcomeRecord.read(reader.message(field)).results
            case 4: body = try reader.tag(field)
            case 5: try reader.numbers(field, into: &positions)
            case 6: holder = try reader.use(field).id
            default: try reader.skip(field)
            }
        }
        try version.finish(reader)
        guard positions.count == results.count else {
            throw DecodeError(expected: "a position for each result", offset: reader.offset)
        }
    }
}
