/// Controls the transfer of a snapshot to another store. Several chunks are in flight, as fast as
/// `SnapshotPace` allows. A broken transfer continues later.
///
/// This is a value without sockets and disks. The receiver answers each chunk, in order and when it
/// is on disk, with the number of the next one that it needs. A stream starts with the first chunk
/// alone and continues with the requested one, which is never one that was not sent before. The
/// transfer ends after too many restarts; only a response that is further than all earlier ones
/// resets their number.
package import Base

package struct SnapshotSending: Sendable {
    package enum Event: Hashable, Sendable {
        /// The other store has accepted the stream, and so many chunks may be in flight.
        case welcomed(window: Int = 1)
        /// The chunk was read and may be sent at the given time.
        case read(UInt64, goesAt: Instant, byteCount: Int = 0, isLast: Bool = false)
        case answered(SnapshotAnswer)
        /// The stream has ended or could not be opened.
        case lost
        /// The snapshot is not needed any more, or another one replaces it.
        case stopped
        case deadlineReached
    }

    package enum Effect: Hashable, Sendable {
        /// Open a new stream.
        case open
        /// Read the chunk and report it with `read`. Send it after the effect `send`.
        case read(UInt64)
        case send
        /// Close the stream.
        case close
        /// The transfer has ended, successfully or not.
        case ended(isThere: Bool)
    }

    private enum State: Hashable, Sendable {
        case resting(until: Instant)
        case opening(until: Instant)
        case reading
        /// The chunk was read and waits for its time.
        case held(until: Instant, byteCount: Int)
        /// Nothing is read before the next answer.
        case awaiting
        case over
    }

    package let origin: UInt64
    private var state: State
    private var losses = 0
    private var window = 1
    /// The unanswered chunks, the oldest first.
    private var inFlight: [(number: UInt64, byteCount: Int)] = []
    /// It counts from the last answer, because a slow link needs long for a whole window.
    private var answerDueAt = Instant.origin
    private var lastNumber: UInt64?
    /// The chunk that is sent next, and the first one that was never sent.
    private var number: UInt64 = 0
    private var unsent: UInt64 = 0
    /// The highest number that the other store has requested.
    private var reached: UInt64 = 0
    /// The size of the acknowledged chunks. A repeated one counts once.
    package private(set) var sentBytes: UInt64 = 0

    package init(origin: UInt64, at now: Instant) {
        self.origin = origin
        state = .resting(until: now)
    }

    package var nextDeadline: Instant? {
        let due = inFlight.isEmpty ? nil : answerDueAt
        switch state {
        case .resting(let until), .opening(let until): return until
        case .held(let until, _): return min(until, due ?? until)
        case .reading, .awaiting: return due
        case .over: return nil
        }
    }

    /// Whether a stream is open or being opened.
    private var hasStream: Bool {
        switch state {
        case .opening, .reading, .held, .awaiting: true
        case .resting, .over: false
        }
    }

    package mutating func step(
        _ event: Event, at now: Instant, into effects: inout [Effect]
    ) {
        switch (event, state) {
        case (_, .over): break
        case (.welcomed(let granted), .opening):
            window = granted
            read(0, into: &effects)
        case (.read(number, let time, let byteCount, let isLast), .reading):
            if isLast { lastNumber = number }
            state = .held(until: time, byteCount: byteCount)
            if time <= now { send(byteCount, at: now, into: &effects) }
        case (.answered(let answer), _) where answer.origin == origin && !inFlight.isEmpty:
            answered(answer, at: now, into: &effects)
        case (.stopped, _):
            if hasStream { effects.append(.close) }
            state = .over
        case (.lost, .resting): break
        case (.lost, _): rest(at: now, into: &effects)
        case (.deadlineReached, _): deadlineReached(at: now, into: &effects)
        default: break
        }
    }

    private mutating func answered(
        _ answer: SnapshotAnswer, at now: Instant, into effects: inout [Effect]
    ) {
        // After a refusal the snapshots of other regions go first, which may remove its reason.
        guard !answer.isComplete, answer.refusal == nil else {
            effects.append(.close)
            return end(answer.isComplete, into: &effects)
        }
        let (answered, byteCount) = inFlight.removeFirst()
        answerDueAt = now + Limits.snapshotPatience
        let isInOrder = answer.wanted == answered + 1
        // The other store cannot have chunks that were never sent. After a gap it would refuse each
        // chunk in flight, which together are one loss.
        guard answer.wanted <= unsent, isInOrder || inFlight.isEmpty else {
            effects.append(.close)
            return rest(at: now, into: &effects)
        }
        if answer.wanted > reached {
            reached = answer.wanted
            sentBytes += UInt64(byteCount)
            losses = 0
        } else if answer.wanted <= answered {
            // The other store has lost chunks, or has started to receive another snapshot.
            losses += 1
            guard losses < Limits.snapshotLosses else {
                effects.append(.close)
                return end(false, into: &effects)
            }
        }
        guard isInOrder else { return read(answer.wanted, into: &effects) }
        if state == .awaiting { readAhead(into: &effects) }
    }

    private mutating func readAhead(into effects: inout [Effect]) {
        if let newest = inFlight.last?.number {
            guard newest != 0, newest != lastNumber, inFlight.count < window,
                inFlight.reduce(0, { $0 + $1.byteCount }) < Limits.snapshotBytesInFlight
            else { return }
        }
        read(number, into: &effects)
    }

    private mutating func read(_ wanted: UInt64, into effects: inout [Effect]) {
        number = wanted
        state = .reading
        effects.append(.read(wanted))
    }

    private mutating func deadlineReached(at now: Instant, into effects: inout [Effect]) {
        guard let nextDeadline, nextDeadline <= now else { return }
        switch state {
        case .resting:
            state = .opening(until: now + Limits.snapshotPatience)
            effects.append(.open)
        case .held(let until, let byteCount) where until <= now:
            send(byteCount, at: now, into: &effects)
        case .opening, .reading, .held, .awaiting:
            effects.append(.close)
            rest(at: now, into: &effects)
        case .over: break
        }
    }

    private mutating func send(_ byteCount: Int, at now: Instant, into effects: inout [Effect]) {
        if inFlight.isEmpty { answerDueAt = now + Limits.snapshotPatience }
        inFlight.append((number, byteCount))
        (state, number) = (.awaiting, number + 1)
        unsent = max(unsent, number)
        effects.append(.send)
        readAhead(into: &effects)
    }

    private mutating func rest(at now: Instant, into effects: inout [Effect]) {
        inFlight = []
        losses += 1
        guard losses < Limits.snapshotLosses else { return end(false, into: &effects) }
        state = .resting(until: now + Limits.snapshotPause)
    }

    private mutating func end(_ isThere: Bool, into effects: inout [Effect]) {
        state = .over
        effects.append(.ended(isThere: isThere))
    }
}
