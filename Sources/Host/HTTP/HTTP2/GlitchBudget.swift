/// A connection's budget for events that cost the server more than the client (nghttp2's
/// "glitches").
///
/// All kinds share one token bucket; otherwise an attacker could use several budgets. A normal
/// client uses a few tokens per connection.
internal import Base
internal import CNghttp2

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

extension HTTP2Session {
    /// Clients fill a frame of 16 KiB, or nearly so, before they continue a head.
    private static let fullFrameBytesMin = 15 << 10

    /// Charges the budget for a frame before nghttp2 reads it. Returns false if the connection has
    /// to end.
    func frameArrives(_ header: FrameScanner.Header) -> Bool {
        switch UInt32(header.type) {
        case NGHTTP2_HEADERS.rawValue:
            isContinuationPaid = header.length >= Self.fullFrameBytesMin
            return true  // charged later by its effect
        case NGHTTP2_DATA.rawValue: return streamMayGoOn(header)
        case NGHTTP2_PRIORITY.rawValue:
            if header.stream == 0 {
                // nghttp2 discards priorities without checking them (RFC 9113 §6.3).
                failure = (NGHTTP2_PROTOCOL_ERROR.rawValue, .malformed)
                return false
            }
            return spend(.priority)
        case NGHTTP2_RST_STREAM.rawValue:
            guard resetsPaid == 0 else {
                resetsPaid -= 1
                return true
            }
            return spend(.reset)
        case NGHTTP2_SETTINGS.rawValue:
            lastToAnswer = .settings
            return spend(.settings)
        case NGHTTP2_PING.rawValue:
            lastToAnswer = .ping
            return spend(.ping)
        case NGHTTP2_CONTINUATION.rawValue:
            defer { isContinuationPaid = false }
            return isContinuationPaid || spend(.continuation)
        case NGHTTP2_WINDOW_UPDATE.rawValue:
            guard windowUpdatesPaid == 0 else {
                windowUpdatesPaid -= 1
                return true
            }
            return spend(.window)
        default: return spend(.other)
        }
    }
}
