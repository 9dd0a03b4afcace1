/// What the gateway has to do or check before it sends the commands of a request.
internal import Base
internal import Commands
package import Replication
internal import Transactions

extension CommandRequest {
    /// Collects the needs from the traits of all operations and comparisons.
    mutating func noteNeeds() {
        for command in commands {
            guard let work = command.work else { continue }
            if work.hasNewKeys { hasNewKeys = true }
            if work.levelOfAllStores != nil { needsAllStores = true }
        }
    }

    /// Refuses the request if it needs a level of all stores that one of them lacks.
    @inline(__always)
    package func outdatedStore(in levels: ClusterLevel) -> Problem? {
        guard needsAllStores,
            let level = commands.lazy.compactMap({ $0.work?.levelOfAllStores }).max(),
            let store = levels.store(below: level)
        else { return nil }
        var problem = Problem(Refusal.notUnderstood(.outdated(store)))
        if isNamed { problem.warnOfEarlierAttempts() }
        return problem
    }
}

extension Command {
    @inline(__always)
    fileprivate var work: Transaction? { transaction ?? call?.work }
}
