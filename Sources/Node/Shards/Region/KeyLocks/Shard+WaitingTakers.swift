/// Shows the simulator the requests for locks that another transaction holds up. It does not ask
/// `CommitWaits`, so it also finds a wait that was never given an end.
package import Base
internal import Commands
internal import Transactions

extension Shard {
    package var waitingTakers: [(write: UInt64, key: Key, wait: Duration, patience: Duration)] {
        state.work.writes.handles { $0.command.hold?.purpose == .take }.compactMap { write in
            guard let task = state.work.writes[write], let hold = task.command.hold else {
                return nil
            }
            let region = table.regions[task.region]
            let keys = hold.keys.filter { !$0.isGranted }.map(\.key)
            let isQueued =
                region.admission.keyLocks.isQueued(write) && keys.count == hold.keys.count
            guard !region.admission.hasLetIn(task),
                let key = isQueued ? keys.first : region.undecidedLock(on: keys)?.key
            else { return nil }
            return (write.number, key, hold.wait, region.patienceWithCommits(on: state))
        }
    }
}
