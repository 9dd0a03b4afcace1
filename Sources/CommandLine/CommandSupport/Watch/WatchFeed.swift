/// The events of a command's watch. A watch that has not begun fails like any other command.
/// Afterwards it waits for the cluster without a limit.
internal import API
package import Base
private import Glibc
internal import HTTPCore
internal import MartletClient

package struct WatchFeed {
    package struct Event {
        /// The JSON of the event, as the node has sent it.
        package var line: Bytes
        /// False for a progress event.
        package var isCommit: Bool
    }

    private let server: NodeClient
    private var position: WatchPosition
    private var outage: Outage

    /// The version up to which all commits have been returned.
    package var version: String? { position.version }

    /// Whether the reader of a pipe has ended, as `head` does. A watch of idle keys would otherwise
    /// not notice it.
    package static var isOutputClosed: Bool {
        var output = pollfd(fd: STDOUT_FILENO, events: 0, revents: 0)
        return poll(&output, 1, 0) > 0 && Int32(output.revents) & POLLERR != 0
    }

    /// - Parameter hasBegun: a snapshot has been delivered, so a failure is no reason to give up.
    package init(_ query: [String], since version: String?, hasBegun: Bool, at server: NodeClient) {
        self.server = server
        position = WatchPosition(query, since: version)
        outage = Outage(of: .waiting, at: server)
        if hasBegun { outage.end() }
    }

    package mutating func next() async throws(CommandFailure) -> Event {
        while true {
            do throws(CommandFailure) {
                guard let event = try await read() else { continue }
                outage.end()
                return event
            } catch {
                try await outage.wait(after: error)
            }
        }
    }

    /// Returns nil if the watch has to connect again.
    private mutating func read() async throws(CommandFailure) -> Event? {
        if position.reader == nil {
            position.reader = try await server.stream(position.request(timeout: server.timeout))
        }
        let event: WatchPosition.Event
        do { event = try await position.next() } catch { throw await server.explain(error) }
        switch event {
        case .commit(let line): return Event(line: line, isCommit: true)
        case .progress(let line): return Event(line: line, isCommit: false)
        case .refusal(let response): throw failure(ServerProblem(response))
        case .secretEnded: return nil
        }
    }

    private func failure(_ problem: ServerProblem) -> CommandFailure {
        let advice = "--initial   # begins again with the present entries"
        let isGap = [ProblemCode.historyLost, .answerTooLarge].contains {
            $0.rawValue == problem.code
        }
        return problem.failure(of: server, advice: isGap ? advice : nil, json: false)
    }
}
