/// Checks the headers of read responses: the minimum version, the staleness bound and the role of
/// the replica must match the request.
///
/// The linearizability search checks that these headers are true (`KeyHistories`). A stale read may
/// return data as old as its header states, and a read with a write's version follows that write.
internal import Base
internal import Commands
internal import Raw

struct StaleReads {
    let history: History

    func violations() -> [Violation] {
        history.calls.flatMap { call -> [Violation] in
            guard let ask = call.ask, call.isAcknowledged else { return [] }
            return faults(of: call, ask).map {
                Violation(
                    checker: .staleReads, message: "call \(call.id) \(call.command.shown) \($0)")
            }
        }
    }

    /// Versions are comparable only if the read and the write that it follows are in one region.
    private func spansRegions(_ call: Call, _ ask: SimReadOptions) -> Bool {
        guard let written = ask.seenCall.flatMap({ history.calls[$0].command.extent }),
            let read = call.command.extent
        else { return false }
        let both = KeyRange(
            start: min(written.start, read.start).successor,
            end: written.end.flatMap { end in read.end.map { max($0, end) } })
        return history.borders.contains { $0.at <= call.effectBefore && both.contains($0.key) }
    }

    private func faults(of call: Call, _ ask: SimReadOptions) -> [String] {
        var faults: [String] = []
        guard let stamp = call.stamp, let version = stamp.version, let role = stamp.role else {
            return ["has no version or role header"]
        }
        if version < ask.minVersion, !spansRegions(call, ask) {
            faults.append("read version \(version), and wanted \(ask.minVersion)")
        }
        let isOther =
            ask.replica == .leader && role != "leader"
            || ask.replica == .follower && role != "follower"
        if isOther { faults.append("was served by a \(role)") }
        if let bound = ask.staleMilliseconds {
            if stamp.ageMilliseconds.map({ $0 <= bound }) != true {
                faults.append("may be \(stamp.ageMilliseconds ?? .max) ms old, of \(bound)")
            }
        } else if stamp.ageMilliseconds != nil {
            faults.append("is stale although a linearizable read was requested")
        }
        return faults
    }
}
