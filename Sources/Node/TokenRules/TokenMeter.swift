/// The limits of tokens on one node: requests, bytes and work per second, and open streams.
///
/// A rate is a bucket that holds one second's worth, kept as the time until which its use is paid.
/// A request passes while the bucket is not empty and may overdraw it, so a batch of any size can
/// pass, and the rate holds on average. Each core has all buckets, and tells the others what it has
/// used. So a node exceeds a limit by at most what its other cores admit in one pause.
package import API
package import Base
internal import Transactions

package struct TokenMeter: Sendable {
    fileprivate enum Unit { case requests, bytes, work }

    /// A new rate begins with a full bucket.
    fileprivate struct Bucket: Hashable, Sendable {
        let token: UInt64
        let rate: UInt64
        let unit: Unit
    }

    /// What one core tells the others.
    package struct Share: Sendable {
        /// Nanoseconds of each bucket since the last share.
        fileprivate var used: [Bucket: UInt64]
        /// The open streams by the id of their token.
        fileprivate var streams: [UInt64: Int]
    }

    private static let second: UInt64 = 1_000_000_000
    /// One request costs at most a day, which also keeps the sums far from an overflow.
    private static let costMax = 86_400 * second

    private let isAlone: Bool
    private var paidUntil: [Bucket: Instant] = [:]
    private var unshared: [Bucket: UInt64] = [:]
    /// The streams of limited tokens on this core. It may contain some that have ended.
    private var streams: [UInt64: [ExchangeID]] = [:]
    private var sharedStreams: [UInt64: Int] = [:]
    private var streamsByCore: [Int: [UInt64: Int]] = [:]
    /// When `share` is due.
    package private(set) var nextDeadline = Instant.distantFuture

    package init(cores: Int) { isAlone = cores == 1 }

    /// Counts a request, unless a limit refuses it.
    // Hot path: every request with a token, as far as the conditions.
    package mutating func admit(
        _ token: Token, weight: @autoclosure () -> Int, byteCount: Int, at now: Instant
    ) throws(Problem) {
        if let rate = token.terms.bytesPerSecond {
            try refuseIfEmpty(Bucket(token: token.id, rate: rate, unit: .bytes), token, at: now)
        }
        if let rate = token.terms.requestsPerSecond {
            let bucket = Bucket(token: token.id, rate: rate, unit: .requests)
            try refuseIfEmpty(bucket, token, at: now)
            use(weight(), of: bucket, at: now)
        }
        charge(token, byteCount: byteCount, at: now)
        charge(token, work: Limits.workPerRequest, at: now)
    }

    package mutating func charge(_ token: Token, byteCount: Int, at now: Instant) {
        guard let rate = token.terms.bytesPerSecond, byteCount > 0 else { return }
        use(byteCount, of: Bucket(token: token.id, rate: rate, unit: .bytes), at: now)
    }

    package mutating func charge(_ token: Token, work: Int, at now: Instant) {
        guard let rate = token.terms.workPerSecond, work > 0 else { return }
        use(work, of: Bucket(token: token.id, rate: rate, unit: .work), at: now)
    }

    /// Until when the token's bucket of work is empty; nil if it is not.
    package func endOfDebt(of token: Token, at now: Instant) -> Instant? {
        guard let rate = token.terms.workPerSecond,
            let fullAt = paidUntil[Bucket(token: token.id, rate: rate, unit: .work)],
            fullAt.nanoseconds > now.nanoseconds + Self.second
        else { return nil }
        return Instant(nanoseconds: fullAt.nanoseconds - Self.second)
    }

    /// Counts a stream, unless its token has too many.
    package mutating func open(
        _ exchange: ExchangeID, of token: Token, isOpen: (ExchangeID) -> Bool, at now: Instant
    ) throws(Problem) {
        guard let limit = token.terms.streams else { return }
        let elsewhere = streamsByCore.values.reduce(0) { $0 + ($1[token.id] ?? 0) }
        if elsewhere + (streams[token.id]?.count ?? 0) >= limit {
            streams[token.id]?.removeAll { !isOpen($0) }
        }
        guard elsewhere + (streams[token.id]?.count ?? 0) < limit else {
            throw .rateLimited(token, "streams", limit, wait: .zero)
        }
        streams[token.id, default: []].append(exchange)
        shareSoon(at: now)
    }

    private func refuseIfEmpty(_ bucket: Bucket, _ token: Token, at now: Instant) throws(Problem) {
        let fullAt = paidUntil[bucket] ?? now
        guard fullAt.nanoseconds >= now.nanoseconds + Self.second else { return }
        let name = bucket.unit == .bytes ? "bytes_per_second" : "requests_per_second"
        throw .rateLimited(token, name, bucket.rate, wait: fullAt.since(now) - .seconds(1))
    }

    private mutating func use(_ count: Int, of bucket: Bucket, at now: Instant) {
        let (product, isHuge) = UInt64(count).multipliedReportingOverflow(by: Self.second)
        let exact =
            isHuge ? min(UInt64(count) / bucket.rate, 86_400) * Self.second : product / bucket.rate
        let cost = min(exact, Self.costMax)
        pay(cost, of: bucket, at: now)
        guard !isAlone else { return }
        unshared[bucket, default: 0] += cost
        shareSoon(at: now)
    }

    private mutating func pay(_ cost: UInt64, of bucket: Bucket, at now: Instant) {
        let start = max(paidUntil[bucket] ?? now, now)
        paidUntil[bucket] = Instant(nanoseconds: start.nanoseconds + cost)
    }

    // MARK: The other cores

    private mutating func shareSoon(at now: Instant) {
        if !isAlone, nextDeadline == .distantFuture { nextDeadline = now + Limits.tokenUsePause }
    }

    /// Called at `nextDeadline`. Returns nil if the others know everything.
    package mutating func share(isOpen: (ExchangeID) -> Bool, at now: Instant) -> Share? {
        forgetStreams(unless: isOpen)
        let counts = streams.mapValues(\.count)
        nextDeadline = counts.isEmpty ? .distantFuture : now + Limits.tokenUsePause
        guard !unshared.isEmpty || counts != sharedStreams else { return nil }
        defer { (unshared, sharedStreams) = ([:], counts) }
        return Share(used: unshared, streams: counts)
    }

    package mutating func take(_ share: Share, fromCore core: Int, at now: Instant) {
        // The use lies up to a pause in the past, in which the bucket has filled again.
        let pause = Limits.tokenUsePause.wholeNanoseconds
        let then = Instant(nanoseconds: max(now.nanoseconds, pause) - pause)
        for (bucket, cost) in share.used { pay(cost, of: bucket, at: then) }
        streamsByCore[core] = share.streams
    }

    /// Forgets full buckets and ended streams, so that those of revoked tokens do not stay.
    package mutating func tidy(isOpen: (ExchangeID) -> Bool, at now: Instant) {
        paidUntil = paidUntil.filter { $0.value > now }
        forgetStreams(unless: isOpen)
    }

    private mutating func forgetStreams(unless isOpen: (ExchangeID) -> Bool) {
        streams = streams.mapValues { $0.filter(isOpen) }.filter { !$0.value.isEmpty }
    }
}
