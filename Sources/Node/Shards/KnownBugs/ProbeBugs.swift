/// The known bugs of probes. Each hides one kind of row from `Probe.judge`.
internal import KnownBugs
internal import Transactions

extension RegionRules {
    @inline(__always)
    var hidesYoungerClaims: Bool { !mutations.has(.probeMissesClaims) }

    @inline(__always)
    func injectBug(in found: inout ProbeReport, of probe: Probe, among locks: LockTable) {
        func isOwn(_ rival: ProbeReport.Rival) -> Bool {
            locks.writer(of: rival.row)?.start == probe.start
        }
        if mutations.has(.probeMissesClaims) {
            found.rivals.removeAll { !$0.holds && $0.willHold == true && !isOwn($0) }
        }
        if mutations.has(.probeTrustsPendingDelete) {
            found.rivals.removeAll { $0.willHold == false }
        }
        if mutations.has(.probeIgnoresOwnIntents) {
            found.rivals.removeAll { !$0.holds && isOwn($0) }
        }
        if mutations.has(.probePassesTouch) {
            found.rivals.removeAll { !$0.holds && $0.willHold == nil }
        }
    }
}
