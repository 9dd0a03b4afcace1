/// A connection's budget for events that cost the server more than the client (nghttp2's
/// "glitches").
///
/// All kinds share one token bucket; otherwise an attacker could use several budgets. A normal
/// client uses a few tokens per connection.
internal import Base

struct GlitchBudget {
    private var tokens = Limits.glitchBurst
    private var refilledAt: UInt32

    init(tick: UInt32) { refilledAt = tick }

    /// Returns false if the budget is used up and the connection has to be closed.
    mutating func spend(_ count: Int = 1, tick: UInt32) -> Bool {
        if tick != refilledAt {
            let seconds = min(Int(tick &- refilledAt), Limits.glitchBurst)
            tokens = min(Limits.glitchBurst, tokens + seconds * Limits.glitchesPerSecond)
            refilledAt = tick
        }
        tokens -= count
        return tokens >= 0
    }
}
