/// Requests that are small and cause much work: range deletes, counts, folders and touches.
internal import API
internal import Base

/// Fills a new range, and deletes it in one request.
struct Purges: SteadyWorkload {
    let prefix: String
    /// Whether a key of the range expires during each read of it.
    let expires: Bool
    private var range = ""
    private var hasFailed = false

    init(prefix: String, expires: Bool) {
        self.prefix = prefix
        self.expires = expires
    }

    mutating func request(
        _ step: Int, after reply: SteadyReply?, in context: inout SteadyContext
    ) -> SteadyRequest? {
        hasFailed = step > 0 && (hasFailed || reply?.isSuccess != true)
        switch step {
        case 0:
            guard context.round % 6 == 1 else { return nil }
            range = "\(prefix)\(context.round)/"
            return fill(in: context)
        case 1: return delete(in: &context)
        case 2: return SteadyRequest(.get, "/v1/count", query: ["prefix": .text(range)])
        default:
            if !hasFailed, let count = reply?.members?.numbers["count"], count > 0 {
                context.report(.serializability, "\(range) has \(count) keys after its deletion")
            }
            return nil
        }
    }

    private func fill(in context: SteadyContext) -> SteadyRequest {
        let shape = context.shape
        let secondsApart = max(1, (shape.visitTime * shape.rangeKeys).wholeMilliseconds / 1_200)
        return .transaction(
            (0..<shape.rangeKeys).map { number in
                let expiry: SimFields = ["ttl_seconds": .number(secondsApart * (number + 1))]
                return .put(context.longKey(range, number)) + (expires ? expiry : [:])
            })
    }

    /// A put of a low key makes the range a secondary part, for which no client waits.
    private func delete(in context: inout SteadyContext) -> SteadyRequest {
        let whole: SimFields = ["prefix": .text(range)]
        let tenths = (10...16).map { tenth -> SimFields in
            ["op": "delete_range", "prefix": "\(range)\(tenth)"]
        }
        return context.generator.pick([
            SteadyRequest(.post, "/v1/delete-range", body: whole),
            .transaction([.put("a/\(prefix)"), ["op": "delete_range"] + whole]),
            .transaction([.put("a/\(prefix)")] + tenths),
        ])
    }
}

/// Occupies a reader thread with counts.
struct Reports: SteadyWorkload {
    static let countsPerReport = 8

    func request(
        _ step: Int, after reply: SteadyReply?, in context: inout SteadyContext
    ) -> SteadyRequest? {
        guard step == 0 else { return nil }
        guard context.round > 1 else {
            return .transaction((0..<context.shape.rangeKeys).map { .put("stock/\($0)") })
        }
        guard context.generator.chance(2, in: 3) else { return nil }
        let count: SimFields = ["op": "count", "prefix": "stock/"]
        let counts = Array(repeating: count, count: Self.countsPerReport)
        return context.generator.pick([
            SteadyRequest.transaction(counts).with(\.isRead, true),
            .transaction(counts + [.put("stock/counted")]),
        ])
    }
}

/// Sends small requests for keys of its own, which must not wait for the reports.
struct Probes: SteadyWorkload {
    func request(
        _ step: Int, after reply: SteadyReply?, in context: inout SteadyContext
    ) -> SteadyRequest? {
        guard step == 0 else { return nil }
        let requests: [SteadyRequest] = [
            SteadyRequest(.get, "/v1/version"), .transaction([.put("a/probe"), .put("z/probe")]),
        ]
        return context.generator.pick(requests).with(\.isIndependent, true)
            .with(\.pause, context.shape.roundTrip * 4)
    }
}

/// Lists many folders with long names, in both key spaces and in transactions that write.
struct Folders: SteadyWorkload {
    static let scansPerTransaction = 12
    private static let count = 32
    private var isFilled = false

    mutating func request(
        _ step: Int, after reply: SteadyReply?, in context: inout SteadyContext
    ) -> SteadyRequest? {
        guard context.round > 1 else {
            isFilled = step == 0 || isFilled && reply?.isSuccess == true && reply?.codes == []
            let puts = (0..<Self.count).map { SimFields.put(context.longKey("dir/", $0) + "/file") }
            return step == 0 ? .transaction(puts) : step == 1 ? .batch(puts, in: "/v1/raw") : nil
        }
        guard step == 0 else {
            let page = reply?.results.first ?? reply?.members
            let isWhole = isFilled && page?.texts["next_cursor"] == nil
            if isWhole, let count = page?.arrays["common_prefixes"]?.count, count != Self.count {
                context.report(.scans, "a scan lists \(count) of \(Self.count) folders")
            }
            return nil
        }
        guard context.generator.chance(1, in: 2) else { return nil }
        let scan: SimFields = ["prefix": "dir/", "delimiter": "/"]
        let work = SimJSON.objects(
            Array(repeating: ["op": "scan"] + scan, count: Self.scansPerTransaction)
                + [.put("directory")])
        let fails = SimJSON.objects([["key": "dir", "exists": true]])
        return context.generator.pick([
            SteadyRequest(.get, "/v1/scan", query: scan),
            SteadyRequest(.get, "/v1/raw/scan", query: scan),
            SteadyRequest(.post, "/v1/txn", body: ["then": work]),
            SteadyRequest(.post, "/v1/txn", body: ["compare": fails, "otherwise": work]),
        ])
    }
}

/// Touches many large values at once, each of which passes through the log again.
struct Touches: SteadyWorkload {
    private static let count = 16

    func request(
        _ step: Int, after reply: SteadyReply?, in context: inout SteadyContext
    ) -> SteadyRequest? {
        if context.round == 1, step < Self.count {
            let value = String(repeating: "v", count: context.shape.valueBytes)
            return .transaction([.put("cache/\(step)", value)])
        }
        guard step == 0, context.round.isMultiple(of: 8) else { return nil }
        let touches = (0..<Self.count).map { number -> SimFields in
            ["op": "touch", "key": "cache/\(number)", "persist": true]
        }
        return SteadyRequest.batch(touches).with(\.expected, [.keyNotFound])
    }
}
