/// The connection of this store to another one: when it is opened, when it counts as lost, and when
/// it is opened again.
///
/// Nothing is repeated. Messages in flight are lost with the connection, and their senders handle
/// the loss. Without a connection no messages are queued. An unused connection stays closed. A
/// needed one is retried after a pause that doubles each time, with a random part, so that not all
/// stores connect to a restarted one at once.
package import Base

package struct PeerLink: Sendable {
    package enum State: Hashable, Sendable {
        case idle
        case connecting
        /// Connected; contains the lanes that the other side has accepted so far.
        case greeting(until: Instant, welcomed: Set<PeerLane>)
        case open
        /// No attempt is made before this time.
        case resting(until: Instant)
    }

    package enum Event: Hashable, Sendable {
        /// There is a message to send.
        case wanted
        case connected
        case welcomed(PeerLane)
        /// The other side has sent a response.
        case heard
        /// The other side has answered the oldest unanswered ping.
        case ponged
        /// The connection could not be opened, or has ended.
        case lost
        /// The other side has refused the hello.
        case refused
        /// The other side has closed an open connection. Only a hello shows whether the reason
        /// persists, so one more attempt follows soon. If an accepted connection is closed again,
        /// the longer pause applies.
        case dismissed
        /// The other side has connected, so it can be reached again.
        case called
        case deadlineReached
    }

    package enum Effect: Hashable, Sendable {
        case connect
        /// Open both streams and send a hello on each.
        case greet
        case opened
        /// Messages in flight are lost.
        case broke
        /// Close the connection.
        case close
        case ping
    }

    package private(set) var state = State.idle
    private var failures = 0
    /// A connection was requested since the last attempt.
    private var isWanted = false
    private var dismissedAt: Instant?
    private var heardAt = Instant.origin
    private var pingAt = Instant.origin
    /// When the unanswered pings were sent.
    private var pings: [Instant] = []
    private var pongs: [(at: Instant, roundTrip: Duration)] = []
    private var generator: SeededGenerator

    package init(generator: SeededGenerator) { self.generator = generator }

    package var isOpen: Bool { state == .open }

    /// The fastest recent ping; nil until an open connection has had a few.
    package var roundTrip: Duration? {
        isOpen && pongs.count >= Limits.roundTripPingsMin ? pongs.lazy.map(\.roundTrip).min() : nil
    }

    /// Whether the connection was lost or an attempt has failed, and none has succeeded since.
    package var hasFailed: Bool { failures > 0 }

    package var isAttempting: Bool {
        switch state {
        case .connecting, .greeting: true
        case .idle, .open, .resting: false
        }
    }

    /// The host has closed the connection for good.
    package mutating func stop() { state = .idle }

    package var nextDeadline: Instant? {
        switch state {
        case .idle, .connecting: nil
        case .greeting(let until, _), .resting(let until): until
        case .open: min(pingAt, heardAt + Limits.peerSilence)
        }
    }

    package mutating func step(
        _ event: Event, at now: Instant, into effects: inout [Effect]
    ) {
        switch event {
        case .wanted:
            isWanted = true
            if state == .idle { connect(into: &effects) }
        case .connected:
            guard state == .connecting else { return }
            state = .greeting(until: now + Limits.peerGreetingTimeout, welcomed: [])
            effects.append(.greet)
        case .welcomed(let lane):
            guard case .greeting(let until, var welcomed) = state else { return }
            welcomed.insert(lane)
            state = .greeting(until: until, welcomed: welcomed)
            guard welcomed.count == PeerLane.standing.count else { return }
            state = .open
            failures = 0
            (pings, pongs) = ([], [])
            heardAt = now
            pingAt = now + Limits.peerPingInterval
            effects.append(.opened)
        case .heard: heardAt = now
        case .ponged:
            heardAt = now
            guard !pings.isEmpty else { return }
            pongs.removeAll { $0.at + Limits.roundTripWindow <= now }
            pongs.append((now, now.since(pings.removeFirst())))
        case .called:
            if case .resting = state { state = .idle }
            isWanted = true
            if state == .idle { connect(into: &effects) }
        case .lost: end(at: now, into: &effects)
        case .refused: refused(at: now, into: &effects)
        case .dismissed:
            let wasDismissed = dismissedAt.map { now < $0 + Self.dismissalMemory } ?? false
            dismissedAt = now
            if wasDismissed { return refused(at: now, into: &effects) }
            effects.append(.close)
            end(at: now, into: &effects)
        case .deadlineReached: deadlineReached(at: now, into: &effects)
        }
    }

    private mutating func refused(at now: Instant, into effects: inout [Effect]) {
        // An operator has to solve the problem first, so the pause is long.
        failures = max(failures, Self.failuresOfRefusal)
        if state != .idle { effects.append(.close) }
        end(at: now, into: &effects)
    }

    private mutating func deadlineReached(at now: Instant, into effects: inout [Effect]) {
        switch state {
        case .idle, .connecting: break
        case .greeting(let until, _):
            guard until <= now else { return }
            effects.append(.close)
            end(at: now, into: &effects)
        case .open:
            guard heardAt + Limits.peerSilence > now else {
                effects.append(.close)
                return end(at: now, into: &effects)
            }
            guard pingAt <= now else { return }
            pingAt = now + Limits.peerPingInterval
            pings.append(now)
            effects.append(.ping)
        case .resting(let until):
            guard until <= now else { return }
            state = .idle
            if isWanted { connect(into: &effects) }
        }
    }

    private mutating func connect(into effects: inout [Effect]) {
        isWanted = false
        state = .connecting
        effects.append(.connect)
    }

    private mutating func end(at now: Instant, into effects: inout [Effect]) {
        switch state {
        case .idle, .resting: return
        case .connecting, .greeting: break
        case .open:
            isWanted = true
            effects.append(.broke)
        }
        state = .resting(until: now + pause())
        failures = min(failures + 1, Self.failuresMax)
    }

    /// Longer than the pause after a refusal.
    private static let dismissalMemory = Limits.peerPauseMax * 2
    private static let failuresMax = 16
    private static let failuresOfRefusal = 6

    /// A random duration between half of the pause and the whole pause.
    private mutating func pause() -> Duration {
        let longest = Limits.peerPauseMax.wholeNanoseconds
        let whole = min(Limits.peerPause.wholeNanoseconds << UInt64(failures), longest)
        let half = whole / 2
        return .nanoseconds(Int64(half + UInt64.random(in: 0...half, using: &generator)))
    }
}
