/// The two time limits of one exchange: its timeout, and the longest silence within it.
///
/// Received bytes are reported as they arrive. A socket does not report the bytes that it takes, so
/// the unsent ones are counted from time to time until none are left.
struct ExchangeClock {
    enum Verdict {
        /// The time until the next check.
        case wait(Duration)
        /// The limit that has passed.
        case expired(Duration)
    }

    private let timeout: Duration
    private let silence: Duration?
    private let start: ContinuousClock.Instant
    private var lastProgress: ContinuousClock.Instant
    /// The unsent bytes at the last check; nil before the first one.
    private var unsent: Int?

    /// The counts of unsent bytes within one silence. A server that stops reading is noticed at
    /// most one such part later.
    private static let countsPerSilence = 10

    init(timeout: Duration, silence: Duration?, at now: ContinuousClock.Instant) {
        self.timeout = timeout
        self.silence = silence
        start = now
        lastProgress = now
    }

    mutating func noteProgress(at now: ContinuousClock.Instant) { lastProgress = now }

    mutating func check(at now: ContinuousClock.Instant, countUnsent: () -> Int) -> Verdict {
        let remaining = timeout - (now - start)
        guard remaining > .zero else { return .expired(timeout) }
        guard let silence else { return .wait(remaining) }
        if unsent != 0 {
            let count = countUnsent()
            if count < unsent ?? 0 { lastProgress = now }
            unsent = count
        }
        let rest = silence - (now - lastProgress)
        guard rest > .zero else { return .expired(silence) }
        return .wait(min(remaining, rest, unsent == 0 ? rest : silence / Self.countsPerSilence))
    }
}
