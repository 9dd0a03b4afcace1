/// The bank workload: clients transfer money in transactions, and audits read all accounts at one
/// version.
///
/// Each transfer also writes a ledger line, so the balances in a snapshot must match the ledger in
/// the same snapshot. An audit contains exactly the transfers committed up to its version. A
/// transaction has a higher version than every response received before it was sent. A version that
/// is read again returns the same data.
internal import API
internal import Base
internal import JSONBytes

struct Bank {
    /// Clients of the raw space have lower slots.
    static let firstSlot: UInt32 = 10_000
    private static let accounts = 4
    private static let balance = 100
    /// How many snapshots are kept to be read again.
    private static let remembered = 8

    enum Job: Equatable {
        case opening
        case transfer(id: Int)
        /// nil: the newest state.
        case audit(at: UInt64?)
    }

    struct Entry: Equatable {
        var value: Bytes
        var version: UInt64
    }

    struct Teller {
        var stream: Int32 = 1
        var task: Job?
        var exchange: ExchangeID?
        var node = 0
        var beganAt: Instant?
        /// The highest version that any client received before the task began.
        var toldBefore: UInt64 = 0
        /// The transfers that were acknowledged before the task began.
        var doneBefore: Set<Int> = []
        var cursor: Bytes?
        var entries: [Bytes: Entry] = [:]
        /// The version of the audit's first page.
        var version: UInt64?
        /// A transfer with an `Idempotency-Key`, which the client repeats until it knows the
        /// outcome. If it took effect twice, the balances would no longer match the ledger.
        var named: Request?
    }

    struct Transfer {
        var from: Int
        var to: Int
        var amount: Int
        /// The commit version; nil until the transfer is acknowledged.
        var version: UInt64?
        var isRefused = false
    }

    var generator: SeededGenerator
    var tellers: [Teller]
    /// The last audit, with everything healed, is under way or has yet to begin.
    var hasLastAudit = false
    /// Whether transfers treat the balances as JSON, which they compare and patch.
    var usesJSON = false
    private(set) var transfers: [Int: Transfer] = [:]
    private var opened: UInt64?
    private var told: UInt64 = 0
    private var views: [(version: UInt64, entries: [Bytes: Entry])] = []
    private(set) var auditCount = 0

    init(tellers count: Int, generator: SeededGenerator) {
        self.generator = generator
        tellers = Array(repeating: Teller(), count: count)
    }

    var isIdle: Bool { tellers.allSatisfy { $0.task == nil } }

    // MARK: Requests

    mutating func begin(_ teller: Int, auditsOnly: Bool) -> Request {
        if tellers[teller].task == nil {
            var next = Teller()
            next.stream = tellers[teller].stream
            next.toldBefore = told
            next.doneBefore = Set(transfers.filter { $0.value.version != nil }.keys)
            next.task = draw(auditsOnly: auditsOnly)
            tellers[teller] = next
        }
        switch tellers[teller].task {
        case .opening: return open()
        case .transfer(let id):
            if let named = tellers[teller].named { return named }
            var request = transfer(id, teller)
            if generator.chance(1, in: 2) {
                request.headers.append(.idempotencyKey, Bytes("transfer-\(id)".utf8))
                tellers[teller].named = request
            }
            return request
        case .audit(let version): return page(tellers[teller].cursor, version)
        case nil: return page(nil, nil)
        }
    }

    private mutating func draw(auditsOnly: Bool) -> Job {
        if auditsOnly { return .audit(at: nil) }
        if opened == nil { return .opening }
        switch generator.next() % 5 {
        case 0: return .audit(at: nil)
        case 1:
            guard !views.isEmpty else { return .audit(at: nil) }
            return .audit(at: views[Int(generator.next() % UInt64(views.count))].version)
        default: return .transfer(id: drawTransfer().id)
        }
    }

    private mutating func drawTransfer() -> (id: Int, Transfer) {
        let from = Int(generator.next() % UInt64(Self.accounts))
        let to = (from + 1 + Int(generator.next() % UInt64(Self.accounts - 1))) % Self.accounts
        let transfer = Transfer(
            from: from, to: to, amount: 1 + Int(generator.next() % 9), version: nil)
        transfers[transfers.count] = transfer
        return (transfers.count - 1, transfer)
    }

    /// A transfer that an open transaction carries out; nil before the accounts exist.
    mutating func beginOpenTransfer() -> (id: Int, writes: [VersionedRequest.Operation])? {
        guard opened != nil else { return nil }
        let (id, transfer) = drawTransfer()
        let writes: [VersionedRequest.Operation] = [
            .increment(Key(utf8: Self.account(transfer.from)), Int64(-transfer.amount)),
            .increment(Key(utf8: Self.account(transfer.to)), Int64(transfer.amount)),
            .put(Key(utf8: "bank/line/\(id)"), Bytes("line\(id)".utf8), seconds: nil),
        ]
        return (id, writes)
    }

    /// - Parameter version: nil if it has not committed.
    mutating func endOpenTransfer(_ id: Int, at version: UInt64?) {
        transfers[id]?.version = version
        transfers[id]?.isRefused = version == nil
        told = max(told, version ?? 0)
    }

    private func open() -> Request {
        post { json in
            json.name("compare")
            json.beginArray()
            json.beginObject()
            json.member("key", Self.account(0))
            json.member("exists", false)
            json.endObject()
            json.endArray()
            json.name("then")
            json.beginArray()
            for account in 0..<Self.accounts {
                json.beginObject()
                json.member("op", "put")
                json.member("key", Self.account(account))
                json.member("value", "\(Self.balance)")
                json.endObject()
            }
            json.endArray()
        }
    }

    /// Builds a transfer from increments, or from puts that compare the versions read earlier.
    private mutating func transfer(_ id: Int, _ teller: Int) -> Request {
        let transfer = transfers[id] ?? Transfer(from: 0, to: 1, amount: 0)
        let known = views.last?.entries ?? [:]
        let before = [transfer.from, transfer.to].map { known[Bytes(Self.account($0).utf8)] }
        let isCompared = generator.chance(1, in: 2) && !before.contains(nil)
        return post { json in
            json.name("compare")
            json.beginArray()
            for (account, entry) in zip([transfer.from, transfer.to], before) where isCompared {
                json.beginObject()
                json.member("key", Self.account(account))
                if usesJSON {
                    json.member("path", "")
                    json.member("op", "eq")
                    json.member("value_json", Self.number(entry?.value ?? []))
                } else {
                    json.member("version", "\(entry?.version ?? 0)")
                }
                json.endObject()
            }
            json.endArray()
            json.name("then")
            json.beginArray()
            let changes = [(transfer.from, -transfer.amount), (transfer.to, transfer.amount)]
            for ((account, change), entry) in zip(changes, before) {
                json.beginObject()
                json.member("op", isCompared ? "put" : usesJSON ? "patch" : "increment")
                json.member("key", Self.account(account))
                if isCompared {
                    json.member("value", "\(Self.number(entry?.value ?? []) + change)")
                } else if usesJSON {
                    json.member("value", VersionedRequest.steps(adding: Int64(change), at: ""))
                } else {
                    json.name("delta")
                    json.integer(change)
                }
                json.endObject()
            }
            json.beginObject()
            json.member("op", "put")
            json.member("key", "bank/line/\(id)")
            json.member("value", "\(transfer.from) \(transfer.to) \(transfer.amount)")
            json.endObject()
            json.endArray()
        }
    }

    private func page(_ cursor: Bytes?, _ version: UInt64?) -> Request {
        var target = Bytes("/v1/scan?limit=7".utf8)
        if let cursor {
            target += Bytes("&cursor=".utf8) + cursor
        } else {
            target += Bytes("&prefix=bank/".utf8)
            if let version { target += Bytes("&at=\(version)".utf8) }
        }
        return Request(method: .get, target: target)
    }

    private func post(_ write: (inout JSONWriter) -> Void) -> Request {
        var json = JSONWriter()
        json.beginObject()
        write(&json)
        json.endObject()
        var headers = RequestHeaders()
        headers.append(.contentType, Bytes("application/json".utf8))
        return Request(
            method: .post, target: Bytes("/v1/txn".utf8), headers: headers, body: json.bytes)
    }

    private static func account(_ number: Int) -> String { "bank/account/\(number)" }

    private static func number(_ value: Bytes) -> Int {
        Int(String(decoding: value, as: UTF8.self)) ?? .min
    }

    // MARK: Answers

    /// - Returns: whether the task is over.
    mutating func answered(
        _ teller: Int, _ response: Response
    ) throws(UnreadableResponse) -> Bool {
        let object = try Members(of: response)
        guard response.status == 200 else {
            let code = object.texts["code"].map { String(decoding: $0, as: UTF8.self) } ?? ""
            // An audit of an old version either returns all of its data or has expired.
            if code == "snapshot_expired", case .audit? = tellers[teller].task { return true }
            let isExpected = [
                "no_leader", "overloaded", "deadline_exceeded", "outcome_unknown", "disk_full",
                "not_ready", "internal", "replica_too_stale", "store_outdated",
            ].contains(code)
            guard isExpected else {
                throw UnreadableResponse(reason: "the bank got \(response.status) \(code)")
            }
            if tellers[teller].named != nil { return true }
            if case .transfer(let id)? = tellers[teller].task, code != "outcome_unknown" {
                transfers[id]?.isRefused = true
            }
            return true
        }
        guard let version = object.texts["version"].flatMap({ UInt64(decimal: $0) }) else {
            throw UnreadableResponse(reason: "the bank got no version")
        }
        tellers[teller].named = nil
        switch tellers[teller].task {
        case .audit(let asked): return try audited(teller, object, version, asked)
        case .opening, .transfer, nil: break
        }
        guard version >= tellers[teller].toldBefore else {
            throw UnreadableResponse(
                reason: "a transaction at \(version), after \(tellers[teller].toldBefore) was told")
        }
        told = max(told, version)
        guard object.flags["succeeded"] == true else {
            if case .transfer(let id)? = tellers[teller].task { transfers[id]?.isRefused = true }
            if tellers[teller].task == .opening { opened = version }
            return true
        }
        if case .transfer(let id)? = tellers[teller].task {
            guard version > tellers[teller].toldBefore else {
                throw UnreadableResponse(reason: "a commit at \(version), which was told before")
            }
            transfers[id]?.version = version
        } else {
            opened = version
        }
        return true
    }

    private mutating func audited(
        _ teller: Int, _ object: Members, _ version: UInt64, _ asked: UInt64?
    ) throws(UnreadableResponse) -> Bool {
        let first = tellers[teller].version ?? asked ?? version
        guard version == first else {
            throw UnreadableResponse(reason: "a page at \(version) follows one at \(first)")
        }
        tellers[teller].version = version
        for element in object.arrays["entries"] ?? [] {
            guard let key = try element.bytes("key"), let value = try element.bytes("value"),
                let written = element.texts["version"].flatMap({ UInt64(decimal: $0) })
            else { throw UnreadableResponse(reason: "an entry of the bank lacks members") }
            let entry = Entry(value: value, version: written)
            guard tellers[teller].entries.updateValue(entry, forKey: key) == nil else {
                throw UnreadableResponse(reason: "a scan shows \(key.shownValue) twice")
            }
        }
        tellers[teller].cursor = object.texts["next_cursor"]
        guard tellers[teller].cursor == nil else { return false }
        if asked == nil, version < tellers[teller].toldBefore {
            throw UnreadableResponse(
                reason: "a snapshot at \(version), after \(tellers[teller].toldBefore) was told")
        }
        told = max(told, version)
        try check(tellers[teller].entries, at: version, tellers[teller])
        auditCount += 1
        return true
    }

    /// Checks a complete snapshot against the ledger and the acknowledged transfers.
    private mutating func check(
        _ entries: [Bytes: Entry], at version: UInt64, _ teller: Teller
    ) throws(UnreadableResponse) {
        if let known = views.first(where: { $0.version == version }) {
            guard known.entries == entries else {
                throw UnreadableResponse(reason: "the snapshot at \(version) has changed")
            }
            return
        }
        var balances = Array(repeating: Self.balance, count: Self.accounts)
        for (id, transfer) in transfers {
            let line = entries[Bytes("bank/line/\(id)".utf8)]
            if let line {
                balances[transfer.from] -= transfer.amount
                balances[transfer.to] += transfer.amount
                guard !transfer.isRefused else {
                    throw UnreadableResponse(reason: "transfer \(id) was refused and has happened")
                }
                guard line.version <= version else {
                    throw UnreadableResponse(
                        reason: "transfer \(id) at \(line.version) is in the snapshot at \(version)"
                    )
                }
            } else if let committed = transfer.version, committed <= version {
                throw UnreadableResponse(
                    reason: "transfer \(id) at \(committed) is not in the snapshot at \(version)")
            }
        }
        let found = (0..<Self.accounts).map { entries[Bytes(Self.account($0).utf8)]?.value }
        let isOpen = found.contains { $0 != nil }
        guard isOpen || entries.isEmpty && (opened.map { $0 > version } ?? true) else {
            throw UnreadableResponse(reason: "the accounts are not in the snapshot at \(version)")
        }
        let expected = balances.map { Bytes("\($0)".utf8) }
        guard !isOpen || found == expected else {
            let shown = found.map { $0?.shownValue ?? "nothing" }.joined(separator: ", ")
            throw UnreadableResponse(
                reason: "balances \(shown) instead of \(balances) at \(version)")
        }
        views.append((version, entries))
        if views.count > Self.remembered { views.removeFirst() }
    }

    /// Ends the client's task, unless it has an idempotency key and must be repeated.
    mutating func lost(_ teller: Int) {
        if tellers[teller].named == nil { tellers[teller].task = nil }
    }
}
