/// Compares the rate of another store's monotonic clock with that of this store's clock.
///
/// A leader's lease is shorter than the minimum time until another leader is elected. The
/// difference allows for clocks with different rates (Raft §6.4.1). If the rates differ by more, a
/// lease can be valid when another leader already exists. Only rates matter, so setting a clock or
/// restarting a machine has no effect. A reading can be delayed by the network and the event loops,
/// so rates are compared over a much longer period. A process that was suspended reads all messages
/// of that time at once, and thus late. Therefore a difference counts only after some time, and
/// until then a connection with such a delay is closed.
package import Base

package struct ClockRate: Sendable {
    private var first: (own: Instant, theirs: Instant)?
    /// When the readings started to differ without interruption.
    private var differsSince: Instant?

    package init() {}

    /// Adds a reading of the other clock that has just arrived. Returns a fault if the rates differ
    /// too much.
    package mutating func observe(_ theirs: Instant, at own: Instant) -> PeerFault? {
        guard let first else {
            self.first = (own, theirs)
            return nil
        }
        let passedHere = own.since(first.own)
        let passedThere = theirs.since(first.theirs)
        guard max(passedHere, passedThere) >= Limits.peerClockStretch else { return nil }
        let here = passedHere.wholeNanoseconds
        let there = passedThere.wholeNanoseconds
        let difference = here > there ? here - there : there - here
        // The maximum delay of two readings. With a longer delay the connection counts as silent.
        let excused = Limits.peerSilence.wholeNanoseconds
        guard difference > excused + max(here, there) / Limits.clockRateShare else {
            self.first = (own, theirs)
            differsSince = nil
            return nil
        }
        let since = differsSince ?? own
        differsSince = since
        guard own.since(since) >= Limits.peerSilence else { return nil }
        return .clocks(own: passedHere, theirs: passedThere)
    }
}
