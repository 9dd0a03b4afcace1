/// Work that takes too long for an event loop. The host runs it on another thread, and passes the
/// result to the gateway.
internal import Base

package struct GatewayTask: Sendable {
    package struct Result: Sendable {
        let content: Content
    }

    enum Content: Sendable {
        case planned(LargeCommit.Planned)
        case encoded(LargeEvents)
    }

    let work: @Sendable () -> Content

    package func run() -> Result { Result(content: work()) }
}

extension Gateway {
    mutating func receive(_ result: GatewayTask.Result, at now: Now, into effects: inout Effects) {
        switch result.content {
        case .planned(let commit): begin(commit, at: now, into: &effects)
        case .encoded(let events): deliver(events, at: now, into: &effects)
        }
    }
}
