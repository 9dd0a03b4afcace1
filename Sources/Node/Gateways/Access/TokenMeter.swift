/// The limits of tokens on one node: requests, bytes and work per second, stored bytes per day, and
/// open streams.
///
/// A rate is a bucket that holds one second's worth, kept as the time until which its use is paid.
/// A request passes while the bucket is not empty and may overdraw it, so a batch of any size can
/// pass, and the rate holds on average. Each core has all buckets, and tells the others what it has
/// used. So a node exceeds a limit by at most what its other cores admit in one pause. An
/// overdraft that would outlast the pause is told at once.
///
/// An allowance is a bucket that holds one day's worth. Its use is reserved in advance and partly
/// returned (`Allowances`), so only deletes overdraw it.
///
/// The events of watches have the rate of bytes, in a bucket of their own. History otherwise: (1) a
/// visitor watches a prefix, (2) others write much there, (3) the visitor's only write is refused.
///
/// Each subject of a JWT has buckets and streams of its own, under the id of its caller.
package import API
package import Base
package import TokenRules
internal import Transactions

package struct TokenMeter: Sendable {
    private typealias Bucket = TokenUse.Bucket
    /// Until when a bucket was paid before a use, and is paid after it.
    private typealias Payment = (before: Instant, after: Instant)

    private static let second: UInt64 = 1_000_000_000
    private static let day = 86_400 * second
    /// A bucket that is paid this far ahead stays empty until the next regular `share`.
    private static let longDebt = second + Limits.tokenUsePause.wholeNanoseconds
    /// The other cores learn at once of a write that takes this fraction of an allowance.
    private static let urgentFraction: UInt64 = 64
    /// The number of buckets above which new subjects are refused. Most have up to three.
    private static let bucketsMax = 3 * Limits.subjectsPerCore

    private let isAlone: Bool
    private var paidUntil: [Bucket: Instant] = [:]
    private var unshared: [Bucket: Int64] = [:]
    /// The open streams of limited tokens on all cores. Neither table contains a zero.
    private var streams: [UInt64: Int] = [:]
    private var unsharedStreams: [UInt64: Int] = [:]
    private var tidiedAt = Instant.origin
    /// When `share` is due.
    package private(set) var nextDeadline = Instant.distantFuture

    package init(cores: Int) { isAlone = cores == 1 }

    /// Counts a request, unless a limit refuses it.
    // Hot path: every request with a token, as far as the conditions.
    package mutating func admit(
        _ token: Token, weight: @autoclosure () -> Int, byteCount: Int, at now: Instant
    ) throws(Problem) {
        if paidUntil.count >= Self.bucketsMax { try refuseNewSubject(token, at: now) }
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

    /// Refuses a new watch while the events of earlier ones are not paid for.
    package func admitWatch(of token: Token, at now: Instant) throws(Problem) {
        guard let rate = token.terms.bytesPerSecond else { return }
        try refuseIfEmpty(Bucket(token: token.id, rate: rate, unit: .events), token, at: now)
    }

    package mutating func charge(
        _ token: Token, byteCount: Int, as unit: @autoclosure () -> TokenUse.Unit = .bytes,
        at now: Instant
    ) {
        guard let rate = token.terms.bytesPerSecond, byteCount > 0 else { return }
        use(byteCount, of: Bucket(token: token.id, rate: rate, unit: unit()), at: now)
    }

    package mutating func charge(_ token: Token, work: Int, at now: Instant) {
        guard let rate = token.terms.workPerSecond, work > 0 else { return }
        use(work, of: Bucket(token: token.id, rate: rate, unit: .work), at: now)
    }

    /// Until when a bucket of the token is empty; nil if it is not.
    package func endOfDebt(
        of token: Token, in unit: TokenUse.Unit = .work, at now: Instant
    ) -> Instant? {
        guard let rate = token.terms.rate(of: unit),
            let fullAt = paidUntil[Bucket(token: token.id, rate: rate, unit: unit)],
            fullAt.nanoseconds > now.nanoseconds + Self.second
        else { return nil }
        return Instant(nanoseconds: fullAt.nanoseconds - Self.second)
    }

    /// Until when the token's bucket of work or of bytes is empty; nil if neither is.
    func endOfDebts(of token: Token, at now: Instant) -> Instant? {
        [.bytes, .work].compactMap { endOfDebt(of: token, in: $0, at: now) }.max()
    }

    /// When one of the token's buckets is full again.
    package func fullAt(_ unit: TokenUse.Unit, rate: UInt64, of token: Token) -> Instant {
        paidUntil[Bucket(token: token.id, rate: rate, unit: unit)] ?? .origin
    }

    /// Counts a stream, unless its token has too many.
    package mutating func openStream(of token: Token, at now: Instant) throws(Problem) {
        if let limit = token.terms.streams, streams[token.id, default: 0] >= limit {
            throw .rateLimited(token, "streams", limit, wait: .zero)
        }
        count(streams: 1, of: token.id, at: now)
    }

    package mutating func closeStream(of token: UInt64, at now: Instant) {
        count(streams: -1, of: token, at: now)
    }

    private mutating func count(streams more: Int, of token: UInt64, at now: Instant) {
        streams.add(more, to: token)
        guard !isAlone else { return }
        unsharedStreams.add(more, to: token)
        shareSoon(at: now)
    }

    /// Refuses a new subject while there are too many buckets, and evicts none that has a debt.
    /// History otherwise: (1) a user runs up a debt, (2) it signs in as many other subjects, (3)
    /// its debt is forgotten.
    @inline(never)
    private mutating func refuseNewSubject(_ token: Token, at now: Instant) throws(Problem) {
        if tidiedAt + .seconds(1) <= now { tidy(at: now) }
        guard token.signIn != nil, paidUntil.count >= Self.bucketsMax else { return }
        let own = TokenUse.Unit.allCases.compactMap { unit in
            token.terms.rate(of: unit).map { Bucket(token: token.id, rate: $0, unit: unit) }
        }
        if !own.isEmpty, own.allSatisfy({ paidUntil[$0] == nil }) { throw .tooManySubjects }
    }

    private func refuseIfEmpty(_ bucket: Bucket, _ token: Token, at now: Instant) throws(Problem) {
        let fullAt = paidUntil[bucket] ?? now
        guard fullAt.nanoseconds >= now.nanoseconds + Self.second else { return }
        let bytes = bucket.unit == .events ? "bytes_per_second, for watches" : "bytes_per_second"
        let name = bucket.unit == .requests ? "requests_per_second" : bytes
        throw .rateLimited(token, name, bucket.rate, wait: fullAt.since(now) - .seconds(1))
    }

    /// One request costs at most a day, which also keeps the sums far from an overflow.
    mutating func use(_ count: Int, of bucket: TokenUse.Bucket, at now: Instant) {
        let (product, isHuge) = UInt64(count).multipliedReportingOverflow(by: Self.second)
        let exact =
            isHuge ? min(UInt64(count) / bucket.rate, 86_400) * Self.second : product / bucket.rate
        let (before, after) = payAndShare(Int64(min(exact, Self.day)), of: bucket, at: now)
        guard !isAlone else { return }
        // Only the use that begins a long debt is urgent. The other cores then refuse anyway, and a
        // client that stays at its limit causes no message for each request.
        let long = now.nanoseconds + Self.longDebt
        if before.nanoseconds <= long, long < after.nanoseconds { nextDeadline = now }
    }

    @discardableResult
    private mutating func payAndShare(_ cost: Int64, of bucket: Bucket, at now: Instant) -> Payment
    {
        if !isAlone {
            unshared[bucket, default: 0] += cost
            shareSoon(at: now)
        }
        return pay(cost, of: bucket, at: now)
    }

    @discardableResult
    private mutating func pay(_ cost: Int64, of bucket: Bucket, at now: Instant) -> Payment {
        let before = max(paidUntil[bucket] ?? now, now)
        let after = Instant(nanoseconds: UInt64(clamping: Int64(before.nanoseconds) + cost))
        paidUntil[bucket] = after
        return (before, after)
    }

    // MARK: Allowances

    /// The bytes that are left; negative after deletes have overdrawn the allowance.
    package func room(in bucket: TokenUse.Bucket, overdrawing: Bool = false, at now: Instant) -> Int
    {
        let used = max(paidUntil[bucket] ?? now, now).nanoseconds - now.nanoseconds
        let left = Int128(Self.day) * (overdrawing ? 2 : 1) - Int128(used)
        return Int(clamping: left * Int128(bucket.rate) / Int128(Self.day))
    }

    /// Takes bytes for which there is `room`, or returns them if the count is negative.
    package mutating func spend(_ count: Int, of bucket: TokenUse.Bucket, at now: Instant) {
        guard count != 0 else { return }
        let cost = Int64(clamping: Int128(count) * Int128(Self.day) / Int128(bucket.rate))
        payAndShare(cost, of: bucket, at: now)
        // A large use is shared at once, or each core could spend the whole bucket in one pause.
        if !isAlone, cost.magnitude > Self.day / Self.urgentFraction { nextDeadline = now }
    }

    // MARK: The other cores

    private mutating func shareSoon(at now: Instant) {
        if !isAlone, nextDeadline == .distantFuture { nextDeadline = now + Limits.tokenUsePause }
    }

    /// Called at `nextDeadline`. Returns nil if the others know everything.
    package mutating func share() -> TokenUse? {
        nextDeadline = .distantFuture
        guard !unshared.isEmpty || !unsharedStreams.isEmpty else { return nil }
        defer { (unshared, unsharedStreams) = ([:], [:]) }
        return TokenUse(used: unshared, streams: unsharedStreams)
    }

    package mutating func take(_ share: TokenUse, at now: Instant) {
        // The use lies up to a pause in the past, in which the bucket has filled again.
        let pause = Limits.tokenUsePause.wholeNanoseconds
        let then = Instant(nanoseconds: max(now.nanoseconds, pause) - pause)
        for (bucket, cost) in share.used { pay(cost, of: bucket, at: then) }
        for (token, more) in share.streams { streams.add(more, to: token) }
    }

    /// Forgets full buckets, so that those of revoked tokens and of idle subjects do not stay.
    package mutating func tidy(at now: Instant) {
        tidiedAt = now
        // Removes in place, because `filter` would hash all remaining buckets again.
        let full = paidUntil.compactMap { $0.value <= now ? $0.key : nil }
        for bucket in full { paidUntil[bucket] = nil }
    }
}

extension TokenTerms {
    fileprivate func rate(of unit: TokenUse.Unit) -> UInt64? {
        switch unit {
        case .requests: requestsPerSecond
        case .bytes, .events: bytesPerSecond
        case .work: workPerSecond
        case .allowance: writeBytesPerDay
        }
    }
}

extension [UInt64: Int] {
    fileprivate mutating func add(_ more: Int, to key: UInt64) {
        let sum = self[key, default: 0] + more
        self[key] = sum == 0 ? nil : sum
    }
}

extension Problem {
    package static let tooManySubjects = Problem(
        .overloaded,
        "This node counts the rates of too many other subjects. Nothing was done; repeat the "
            + "request after Retry-After, or use another node.")
}
