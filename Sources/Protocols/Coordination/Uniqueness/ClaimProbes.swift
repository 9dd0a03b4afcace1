/// The probes of one attempt whose parts are all locked: each claim in each region of its keys.
///
/// Probes with doubts are repeated in rounds. An attempt waits only for younger transactions, and
/// gives way to older ones, so the oldest of any rivals wins (wait-die). It waits until its
/// deadline for rivals that have all their locks, because those cannot be waiting for it.
internal import Base
internal import Commands
internal import Replication
internal import Transactions

struct ClaimProbes: Sendable {
    enum Next {
        case send([Probe])
        /// Wait for this time, and then call `nextRound`.
        case pause(Duration)
        case commit
        case fail(TransactionOutcome.Failure)
        /// The same with all rows that the named holders refuse, and the map of the probes.
        case refuseRows([RefusedRow], RegionMap)
        /// Roll back, and begin again after a pause.
        case giveWay
        case refuse(Refusal)
    }

    /// Set before the first round if the probes have to name the holders.
    var holders: ClaimHolders?
    /// The map may be outdated, because each region reports the keys of a probe that it lacks.
    private let map: RegionMap
    /// The probes that are not sent yet. The last one is next, and may span regions.
    private var waiting: [Probe] = []
    private var doubtful: [Probe] = []
    private var inFlight = 0
    private var roundCount = 0
    /// The time that is left for pauses that may be part of a deadlock.
    private var patience: Duration
    /// Whether the attempt gives way, which it does only at the end of the round. History
    /// otherwise: (1) a value is taken, (2) each of many claims learns of an older claim before it
    /// learns of the holder, (3) they fail one at a time.
    private var mustGiveWay: Bool

    /// - Parameter lockTime: how long the prewrites took. Those of rivals may be as slow.
    init(_ claimed: [IndexClaims], of start: Timestamp, by map: RegionMap, lockTime: Duration) {
        self.map = map
        patience = lockTime + Limits.probePatience
        mustGiveWay = claimed.contains(where: \.isHidden)
        var byteCount = 0
        for var claims in claimed.sorted(by: { $0.index < $1.index }) {
            for claim in exchange(&claims.all, with: []) {
                if byteCount >= Limits.bytesPerProbe || waiting.last?.claims.index != claims.index
                    || waiting.last?.claims.keys != claims.keys
                {
                    waiting.append(Probe(claims, of: start))
                    byteCount = 0
                }
                waiting[waiting.count - 1].claims.all.append(claim)
                byteCount += claim.byteCount
            }
        }
        waiting.reverse()
    }

    /// The pause of a transaction that has given way `restartCount` times. It differs between
    /// rivals.
    /// - Parameter round: how long its last probes took. History with short pauses alone: (1) the
    ///   losers keep all queues full, (2) the heartbeats of the oldest are late, (3) it expires.
    static func pause(after restartCount: Int, of start: Timestamp, round: Duration) -> Duration {
        var generator = SeededGenerator(seed: start.rawValue)
        let least = 1 << min(restartCount + 1, Limits.probePauseDoublings)
        let unit = max(Limits.firstProbePause, round * min(least, Limits.roundsPerPause) / least)
        return unit * Int.random(in: least...2 * least, using: &generator)
    }

    mutating func nextRound() -> Next {
        waiting += exchange(&doubtful, with: [])
        return next()
    }

    mutating func receive(_ outcome: Outcome, of sent: Probe) -> Next {
        inFlight -= 1
        switch outcome {
        case .commitStep(.probed(let report)):
            if let key = report.refused {
                return .fail(.notUnique(index: sent.claims.name, key: key))
            }
            holders?.add(report.holders, in: sent.claims)
            var probe = sent
            if let rest = report.rest { cut(&probe, at: rest.start) }
            guard let doubts = report.doubts else { return next() }
            if doubts.locks.contains(where: { $0.start < sent.start }) { mustGiveWay = true }
            probe.doubts = doubts
            doubtful.append(probe)
            return next()
        // An overloaded probe is repeated, so that the probes of rivals cannot fail the oldest
        // claim.
        case .refused(.overloaded(resource: .readerQueue)),
            .refused(.overloaded(resource: .peerRequests)):
            doubtful.append(sent)
            return next()
        // The section may be waiting for a lock of this attempt.
        case .commitStep(.undecided): return .giveWay
        default: return .refuse(outcome.definiteRefusal ?? .noLeader)
        }
    }

    private mutating func next() -> Next {
        var probes: [Probe] = []
        while inFlight < Limits.probesInFlight, var probe = waiting.popLast() {
            let piece = map.firstPiece(of: probe.claims.keys, in: .versioned)
            if let border = piece.end, piece != probe.claims.keys { cut(&probe, at: border) }
            probe.namesHolders = holders != nil
            probes.append(probe)
            inFlight += 1
        }
        guard inFlight == 0 else { return .send(probes) }
        if let rows = holders?.refusedRows, !rows.isEmpty { return .refuseRows(rows, map) }
        guard !mustGiveWay else { return .giveWay }
        guard !doubtful.isEmpty else { return .commit }
        let pause = Limits.firstProbePause * (1 << min(roundCount, Limits.probePauseDoublings))
        roundCount += 1
        if doubtful.contains(where: { $0.doubts?.willEnd != true }) {
            guard patience > .zero else { return .giveWay }
            patience -= pause
        }
        return .pause(pause)
    }

    /// Leaves the keys from the border on to another probe.
    private mutating func cut(_ probe: inout Probe, at border: Key) {
        var rest = probe
        (rest.claims.keys.start, probe.claims.keys.end) = (border, border)
        waiting.append(rest)
    }
}
