/// Requests that refer to the past: reads of old versions, repeated payments and expired leases.
internal import API
internal import Base
internal import Node

/// Overwrites a key, and reads it at recent versions, each of which is held for a while.
struct PastReads: SteadyWorkload {
    func request(
        _ step: Int, after reply: SteadyReply?, in context: inout SteadyContext
    ) -> SteadyRequest? {
        let key = context.generator.pick(["clock", "time"])
        guard step % 2 == 1, let version = context.recentVersion() else {
            return step < 4 ? .transaction([.put(key)]) : nil
        }
        return SteadyRequest(.get, "/v1/entry", query: ["key": .text(key), "at": "\(version)"])
            .with(\.expected, [.keyNotFound, .versionExpired])
    }
}

/// Makes payments with an `Idempotency-Key`, and returns to each of them in later rounds.
struct Payments: SteadyWorkload {
    private struct Payment {
        /// The payment has no earlier version than this one.
        var notBefore: UInt64
        var isCommitted = false
        /// The `txn_id`, if a response was `outcome_unknown`.
        var id: String?
    }

    private var payments: [Payment] = []
    /// The payment of the last request.
    private var current = 0

    mutating func request(
        _ step: Int, after reply: SteadyReply?, in context: inout SteadyContext
    ) -> SteadyRequest? {
        if let reply { judge(reply, in: &context) }
        switch step {
        case 0:
            current = payments.count
            payments.append(Payment(notBefore: context.lastVersion))
            let timeout = context.generator.pick([.milliseconds(1), Limits.requestTimeoutMax])
            return pay(isReordered: false).with(\.timeout, timeout)
        case 1: return pay(isReordered: false)
        case 2:
            current = context.generator.pick(0...payments.count - 1)
            // The gateway judges the age of an id by the period of the product.
            if let id = payments[current].id,
                context.shape.cleanup.outcomeKept == .seconds(Limits.outcomeKeptSeconds)
            {
                return SteadyRequest(.get, "/v1/txns/" + id).with(\.isRead, false)
                    .with(\.expected, [.outcomeExpired, .idempotencyKeyReused])
            }
            return pay(isReordered: context.generator.chance(1, in: 2))
        default: return nil
        }
    }

    /// Half of the payments stay in the lowest region.
    private func pay(isReordered: Bool) -> SteadyRequest {
        let keys = ["bill/\(current)", "\(current % 2 == 0 ? "cash" : "wallet")/\(current)"]
        return SteadyRequest.transaction(
            (isReordered ? keys.reversed() : keys).map { .increment($0) }
        )
        .with(\.headers, [(.idempotencyKey, "payment-\(current)")])
        .with(\.expected, [.idempotencyKeyReused, .transactionAborted])
    }

    private mutating func judge(_ reply: SteadyReply, in context: inout SteadyContext) {
        let payment = payments[current]
        if reply.codes == [.outcomeUnknown] { payments[current].id = reply.members?.text("txn_id") }
        if payment.isCommitted, reply.members?.text("state") == "not_committed" {
            context.report(.exactlyOnce, "payment \(current) has committed, and is denied later")
        }
        guard let count = reply.results.first?.text("value"), let version = reply.version else {
            return
        }
        payments[current].isCommitted = true
        let age = Duration.milliseconds(Int64(version >> 18) - Int64(payment.notBefore >> 18))
        if count != "1", age < context.shape.cleanup.outcomeKept {
            context.report(.exactlyOnce, "payment \(current) is made again after \(age.text)")
        }
    }
}

/// Takes a lease of its own again after it has expired. No other client can cause a conflict.
struct Leases: SteadyWorkload {
    private var key = ""

    mutating func request(
        _ step: Int, after reply: SteadyReply?, in context: inout SteadyContext
    ) -> SteadyRequest? {
        switch step {
        case 0:
            key = context.generator.pick(["hold/", "rent/"]) + "\(context.round)"
            return .transaction([.put(key) + ["ttl_seconds": 1]])
        case 1 where reply?.isSuccess == true:
            return SteadyRequest.transaction([["op": "get", "key": .text(key)]])
                .with(\.isRead, true)
                .with(\.pause, .seconds(1) + context.generator.pick(upTo: .milliseconds(200)))
        case 2 where reply?.results.first?.flags["found"] == false:
            let body: SimFields = [
                "read_version": "\(reply?.version ?? 0)",
                "ops": .objects([.put(key) + ["ttl_seconds": 1]]),
            ]
            return SteadyRequest(.post, "/v1/commit", body: body)
                .with(\.pause, context.generator.pick(upTo: .seconds(2)))
                .with(\.expected, [.versionExpired, .transactionConflict])
        case 3 where reply?.codes == [.transactionConflict]:
            context.report(.isolation, "\(key) was missing and has a conflict without a write")
            return nil
        default: return nil
        }
    }
}
