// How a step of an open transaction takes its locks.
import Base
import Commands
import Coordination
import Replication
import Testing
import Transactions

@Suite struct StepRunTests {
    @Test func aStepWithoutAWaitRepeatsTheKeysThatALeaderHasRefused() {
        let keys = [Key([1]), Key([2])]
        var call = OpenCall(.step, OpenID(anchor: .least))
        (call.work.then, call.wait) = (keys.map { .delete($0, returnPrevious: false) }, .zero)
        var buffer = OpenBuffer()
        var run = StepRun(call, in: buffer, limits: OpenLimits(), until: .origin)
        let taken = Outcome.transaction(TransactionOutcome(version: .zero, results: []))
        var asked: [[Key]] = []
        for outcomes in [[.refused(.noLeader), taken], [taken]] {
            guard case .lock(let commands) = run.next(in: &buffer, by: RegionMap(), at: .origin)
            else { break }
            asked.append(run.awaited.map(\.key))
            run.receive(locks: outcomes, of: commands, in: &buffer)
        }
        #expect(asked == [keys, [keys[0]]])
        #expect(buffer.locks.map(\.key) == keys)
    }
}
