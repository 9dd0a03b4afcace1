/// Controls the transfer of a snapshot to another store. Chunks are sent one at a time, each after
/// the previous one is on disk there, and not faster than `SnapshotPace` allows. A broken transfer
/// continues later.
///
/// This is a value without sockets and disks. The receiver answers each chunk with the number of
/// the next one that it needs. A stream starts with the first chunk and continues with the
/// requested one, which is never one that was not sent before. The transfer ends after too many
/// restarts; only a response that is further than all earlier ones resets their number.
package import Base

package struct SnapshotSending: Sendable {
    package enum Event: Hashable, Sendable {
        /// The other store has accepted the stream.
        case welcomed
        /// The chunk was read and may be sent at the given time.
        case read(UInt64, goesAt: Instant)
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
        case held(until: Instant)
        case awaiting(until: Instant)
        case over
    }

    package let origin: UInt64
    private var state: State
    private var losses = 0
    /// The current chunk, and the first one that was never sent.
    private var number: UInt64 = 0
    private var unsent: UInt64 = 0
    /// The highest number that the other store has requested.
    private var reached: UInt64 = 0

    package init(origin: UInt64, at now: Instant) {
        self.origin = origin
        state = .resting(until: now)
    }

    package var nextDeadline: Instant? {
        switch state {
        case .resting(let until), .opening(let until), .held(let until), .awaiting(let until):
            until
        case .reading, .over: nil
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
        case (.welcomed, .opening): read(0, into: &effects)
        case (.read(number, let time), .reading):
            state = .held(until: time)
            if time <= now { send(at: now, into: &effects) }
        case (.answered(let answer), .awaiting) where answer.origin == origin:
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
        guard answer.wanted <= unsent else {
            // The other store cannot have chunks that were never sent.
            effects.append(.close)
            return rest(at: now, into: &effects)
        }
        if answer.wanted > reached {
            reached = answer.wanted
            losses = 0
        } else if answer.wanted <= number {
            // The other store has lost chunks, or has started to receive another snapshot.
            losses += 1
            guard losses < Limits.snapshotLosses else {
                effects.append(.close)
                return end(false, into: &effects)
            }
        }
        read(answer.wanted, into: &effects)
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
        case .held: send(at: now, into: &effects)
        case .opening, .awaiting:
            effects.append(.close)
            rest(at: now, into: &effects)
        case .reading, .over: break
        }
    }

    private mutating func send(at now: Instant, into effects: inout [Effect]) {
        state = .awaiting(until: now + Limits.snapshotPatience)
        unsent = max(unsent, number + 1)
        effects.append(.send)
    }

    private mutating func rest(at now: Instant, into effects: inout [Effect]) {
        losses += 1
        guard losses < Limits.snapshotLosses else { return end(false, into: &effects) }
        state = .resting(until: now + Limits.snapshotPause)
    }

    private mutating func end(_ isThere: Bool, into effects: inout [Effect]) {
        state = .over
        effects.append(.ended(isThere: isThere))
    }
}
