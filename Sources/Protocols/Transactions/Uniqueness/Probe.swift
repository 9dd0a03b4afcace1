/// Asks one region whether other rows have the cells that a locked transaction claims.
///
/// A probe never waits. It reports its doubts, and its coordinator sends it again with them. Once
/// they have ended, only committed values count: every claim that the first search has not seen was
/// stored after this one, so its own probe waits for this transaction. History without that rule:
/// (1) many clients want one address, (2) each search meets a new rival, (3) no client ever wins.
package import Base
package import Storage

package struct Probe: Hashable, Sendable {
    /// The writes that may still give a claimed value to another row, or leave it there.
    package struct Doubts: Hashable, Sendable {
        package var locks: [LockID] = []
        /// Rows that have expired. A touch from before the expiry may still be on its way.
        package var expired: [Key] = []
        /// Whether the leader knows that none of these writes waits for a lock of the probing
        /// transaction.
        package var willEnd = false

        package init(locks: [LockID] = [], expired: [Key] = []) {
            (self.locks, self.expired) = (locks, expired)
        }

        var byteCount: Int {
            (expired + locks.map(\.anchor)).reduce(0) { $0 + $1.bytes.count }
        }
    }

    /// The claims to check. The probe goes to the region of the first key of `claims.keys`.
    package var claims: IndexClaims
    /// Identifies the transaction. Expiries are judged at this time, which precedes its commit.
    package let start: Timestamp
    /// The doubts that the first search has reported; nil before that search.
    package var doubts: Doubts?
    /// Whether the report lists the holders, instead of refusing the first claim that has one.
    package var namesHolders = false

    package init(_ claims: IndexClaims, of start: Timestamp) {
        (self.claims, self.start) = (claims, start)
    }

    package var byteCount: Int { claims.byteCount + (doubts?.byteCount ?? 0) }

    /// The first half of a probe, which finds the rivals on a reader thread. The outcome is
    /// `undecided` if the section cannot answer.
    package func search(
        in view: any EngineView, records: RegionRecords = .first, isWanted: () -> Bool = { true }
    ) throws(StorageError) -> TransactionRuling {
        guard let rows = try SectionRows(of: claims.index, at: claims.keys.start, in: view, records)
        else { return .stepped(StepDecision(.undecided)) }
        var report = ProbeReport(rest: rows.rest(of: claims.keys))
        let own = claims.keys.intersection(rows.keys)
        var searched: Set<Bytes> = []
        // Of equal claims the last one finds the intents of the others.
        let distinct = claims.all.reversed().filter { searched.insert($0.cells).inserted }
        guard let contested = try rows.contested(distinct, isWanted) else { return .unwanted }
        for claim in contested {
            guard isWanted() else { return .unwanted }
            var stored = rows.section.entries(cells: claim.cells, rows: own)
            while let other = try rows.take(from: &stored) {
                guard other.row != claim.row else { continue }
                guard isWanted() else { return .unwanted }
                let value = try rows.value(with: other, isWanted)
                let intent = try rows.intentHas(other)
                guard value != nil || intent == true else { continue }
                let holds = value.map { $0.expiresAt.map { $0 > start.wall } ?? true } ?? false
                report.rivals.append(
                    .init(row: other.row, claim: claim, holds: holds, willHold: intent))
                if holds, intent != false { break }
            }
        }
        return .stepped(StepDecision(.probed(report)))
    }

    /// The second half of a probe. It runs at the leader, because an intent does not name its
    /// transaction.
    /// - Parameter lock: returns the lock that may write a row; nil if it has ended meanwhile.
    package func judge(_ found: ProbeReport, lock: (Key) -> LockID?) -> ProbeReport {
        var report = ProbeReport(rest: found.rest)
        var room = Limits.holderBytesPerProbe
        for rival in found.rivals.reversed() {
            let owner = rival.willHold == nil ? nil : lock(rival.row)
            let isOwn = owner?.start == start
            let holder = Holder(
                rival.row, of: rival.claim, isLeaving: isOwn && rival.willHold != true)
            if holder.isLeaving {
                // The transaction's own intents commit with the claim, so two rows can swap cells.
                if namesHolders, rival.holds { report.holders.append(holder) }
            } else if isOwn || rival.holds && (rival.willHold != false || doubts != nil) {
                guard namesHolders else { return ProbeReport(refused: rival.claim.row) }
                if room > 0 { report.holders.append(holder) }
                room -= holder.byteCount
            } else if doubts == nil {
                var open = report.doubts.take() ?? Doubts()
                if rival.willHold == nil { open.expired.append(rival.row) }
                if let owner, !open.locks.contains(owner) { open.locks.append(owner) }
                report.doubts = open
            }
        }
        return report
    }
}

/// Without a refused row, doubts and holders that stay, the claims are unique in this region.
package struct ProbeReport: Hashable, Sendable {
    /// Another row that has claimed cells in its newest value or in its intent.
    package struct Rival: Hashable, Sendable {
        package let row: Key
        let claim: Claim
        /// Whether its committed value has the claimed cells, and has not expired.
        package let holds: Bool
        /// Whether its intent has the claimed cells; nil without an intent.
        package let willHold: Bool?
    }

    /// The row of a claim that is not unique.
    package var refused: Key?
    package var doubts: Probe.Doubts?
    /// See `Probe.namesHolders`. Of those that stay it may list only the first ones.
    package var holders: [Holder] = []
    /// The keys of the probe that lie behind the section.
    package var rest: KeyRange?
    /// What `Probe.search` leaves to `Probe.judge`. They never leave the leader.
    package var rivals: [Rival] = []

    package init(refused: Key? = nil, doubts: Probe.Doubts? = nil, rest: KeyRange? = nil) {
        (self.refused, self.doubts, self.rest) = (refused, doubts, rest)
    }

    var byteCount: Int { holders.reduce(doubts?.byteCount ?? 0) { $0 + $1.byteCount } }
}
