/// Describes calls and their commands for the record of a request.
internal import Base
internal import Commands
internal import Messages
internal import Raw
internal import Replication
internal import Transactions

extension Parcel {
    /// Ends the time of a call at its reply. The parcel may be sent again.
    /// - Returns: nil if no client pays for it.
    @inline(__always)
    mutating func endCall(on store: StoreID, at now: Instant) -> (Bill, TimedCall)? {
        let since = exchange(&unbilledSince, with: now)
        guard bill.payer.isClient else { return nil }
        // Within a node, an envelope waits for an event loop.
        var rest: RequestPhase = target?.store == nil ? .queue : .network
        if patience == .step, commands[0].asksForTimestamp { rest = .timestamp }
        let call = TimedCall(
            since: since, sentAt: sentAt, rest: rest, region: route.region, store: store)
        return (bill, call)
    }

    /// The call as far as the gateway knows it without a reply.
    func awaitedCall(from own: StoreID) -> TimedCall {
        let purpose = commands[0].hold?.purpose
        let rest: RequestPhase =
            if commands[0].asksForTimestamp {
                .timestamp
            } else if target == nil {
                .retry
            } else {
                purpose == .wait || purpose == .take ? .lock : .other
            }
        return TimedCall(
            since: unbilledSince, sentAt: sentAt, rest: rest, region: route.region,
            store: target.map { $0.store ?? own })
    }
}

extension Deliveries {
    /// The oldest call that each request waits for.
    func awaitedCalls(from own: StoreID) -> [Ledger.Handle: TimedCall] {
        let calls = parcels.handles.compactMap { handle in
            parcels[handle].map { ($0.bill.entry, $0.awaitedCall(from: own)) }
        }
        return Dictionary(calls) { $0.since <= $1.since ? $0 : $1 }
    }
}

extension Command {
    fileprivate var asksForTimestamp: Bool { if case .timestamps = self { true } else { false } }

    var spanName: String {
        switch self {
        case .commitStep(.prewrite): "prewrite"
        case .commitStep(.probe), .commitStep(.listCells): "read"
        case .commitStep: "finish"
        case .timestamps: "timestamp"
        case .open: "transaction"
        case .raw, .transaction, .feed, .rangeDeletion, .restore, .index: isWrite ? "write" : "read"
        }
    }

    private var clientWork: Transaction? {
        if case .transaction(let transaction) = self { transaction } else { call?.work }
    }

    /// The first key that the client has named, or the start of its first range.
    var firstKey: Key? {
        guard let work = clientWork else { return rawExtent?.start }
        return work.comparisons.first?.key
            ?? (work.then.first ?? work.otherwise.first)?.extent?.start
    }

    /// Whether its work depends on the stored data, and it can wait without keeping others waiting.
    var readsRange: Bool {
        if case .raw = self { return rawRange != nil }
        guard let work = clientWork, work.hold == nil, call?.isRead != false else { return false }
        func isRange(_ operation: Transaction.Operation) -> Bool {
            switch operation.traits.target {
            case .range, .firstRegion: true
            case .key, .newKey, .settings, .records: false
            }
        }
        return work.then.contains(where: isRange) || work.otherwise.contains(where: isRange)
            || work.comparesRanges
    }
}

extension Key {
    /// Bytes of a key in the lists of requests.
    private static let shownBytes = 128

    /// nil for the empty key. Text is cut between two characters, so that it remains text.
    var shortened: Bytes? {
        guard bytes.count > Self.shownBytes else { return bytes.isEmpty ? nil : bytes }
        let end = (Self.shownBytes - 3...Self.shownBytes).last { bytes[$0] & 0xC0 != 0x80 }
        return Bytes(bytes.prefix(end ?? Self.shownBytes))
    }
}
