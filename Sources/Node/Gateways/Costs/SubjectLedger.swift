/// The subjects of a core's running requests, and the busiest subjects of the last seconds.
///
/// There may be millions, so a subject can have only one of a few places, which follow from its id.
/// It takes the one with the least recent work. Busy subjects therefore stay while the others pass
/// through, and a count is never too high.
internal import API
package import Base
internal import Messages
package import Placement
package import TokenRules

package struct SubjectLedger: Sendable {
    /// It has no reference to the JWT, whose claims and rights may be large.
    package struct Caller: Sendable {
        let payer: Payer
        let token: String
        private let subjectBytes: Bytes

        package init?(_ caller: Token) {
            guard let signIn = caller.signIn else { return nil }
            (payer, token, subjectBytes) = (Payer(caller), caller.name, signIn.jwt.claims.subject)
        }

        var subject: String { String(decoding: subjectBytes, as: UTF8.self) }
    }

    /// The number of places among which a subject chooses.
    private static let choices = 4

    /// The callers, by the index of their entry. Each stays until another subject gets that index.
    private var running: [(entry: Ledger.Handle, caller: Caller)?] = []
    /// The subjects, by their places in `table`; empty until the first one arrives.
    private var payers: [Payer] = []
    private var table = CallerTable()

    package init() {}

    mutating func note(_ caller: Caller, of entry: Ledger.Handle) {
        while running.count <= entry.index { running.append(nil) }
        running[Int(entry.index)] = (entry, caller)
    }

    func caller(of entry: Ledger.Handle) -> Caller? {
        guard entry.index < running.count, let found = running[Int(entry.index)] else { return nil }
        return found.entry == entry ? found.caller : nil
    }

    // Hot path: every request and reply of a subject.
    package mutating func count(requests: UInt64, work: UInt64, of caller: Caller, at now: Instant)
    {
        if payers.isEmpty { payers = Array(repeating: .cluster, count: CallerTable.namesMax) }
        let place =
            place(of: caller.payer)
            ?? table.replaceLeast(
                of: Self.places(for: caller.payer), by: "\(caller.token) \(caller.subject)")
        payers[Int(place)] = caller.payer
        table.count(requests: requests, work: work, at: place, now)
    }

    /// The work of a request that has ended counts as long as its subject has a place.
    @inline(never)
    mutating func count(work: UInt64, on bill: Bill, at now: Instant) {
        if let place = place(of: bill.payer) {
            table.count(requests: 0, work: work, at: place, now)
        } else if let caller = caller(of: bill.entry) {
            count(requests: 0, work: work, of: caller, at: now)
        }
    }

    private func place(of payer: Payer) -> CallerTable.Place? {
        payers.isEmpty ? nil : Self.places(for: payer).first { payers[Int($0)] == payer }
    }

    private static func places(for payer: Payer) -> Range<CallerTable.Place> {
        let first = Int(payer.number % UInt64(CallerTable.namesMax / choices)) * choices
        return CallerTable.Place(first)..<CallerTable.Place(first + choices)
    }

    package func recent(at now: Instant) -> [String: LoadReport.Use] { table.recent(at: now) }
}
