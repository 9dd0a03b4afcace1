/// Why a watch is refused or ends, and how its client goes on.
package import Base
package import Commands
package import Transactions

extension Problem {
    package static func tooManyWatches(limit: Int) -> Problem {
        Problem(
            .overloaded,
            "This node has reached its limit of \(limit) watches. Repeat the "
                + "request later, ask another node, or watch one common prefix instead of many.",
            limit: limit)
    }

    package static let watchOfStoppingNode = Problem(
        .notReady,
        "This node is stopping. Continue on any other node, with the last version as since.")

    package static let watchTimeout = Problem(
        .deadlineExceeded,
        "The request timeout passed before the changes were read. Repeat the request. A "
            + "transaction may have locked the range: GET /v1/locks.")

    package init(ofWatch refusal: Refusal) {
        switch refusal {
        case .versionExpired(let oldest):
            self = .historyDeleted(
                before: oldest,
                "Earlier changes are gone. Read the present state again: GET /v1/watch with "
                    + "initial=true. The setting history_seconds keeps more.")
            code = .historyLost
        case .outcomeUnknown, .deadlineExceeded, .noLeader, .staleRoute, .replicaTooStale:
            self.init(
                .noLeader,
                "No leader has answered for these keys. Continue with the last version as since, "
                    + "on any node. A leader needs more than half of the voters: GET /v1/stores.")
        // The lock may begin at a key that the token of the watch may not read.
        case .locked: self.init(Refusal.deadlineExceeded)
        default: self.init(refusal)
        }
    }

    /// - Parameter next: the first later version that belongs to this cluster's history.
    package static func watchOfAnotherHistory(next: Timestamp) -> Problem {
        var problem = Problem(
            .historyLost,
            "This version \(ofAnotherHistory). Drop what you have, and read the present state "
                + "again: GET /v1/watch with initial=true.")
        problem.oldestVersion = String(next.rawValue)
        return problem
    }

    static let ofAnotherHistory =
        "is not in the history of this cluster: it is of another cluster, from before a recovery, "
        + "or was undone by a return to a disk snapshot"

    package static func commitTooLarge(at version: Timestamp, limit: Int) -> Problem {
        Problem(
            .answerTooLarge,
            "The changes of version \(version.rawValue) exceed the \(limit) bytes of one event. "
                + "Continue without previous, with keys_only=true or with a smaller range, or "
                + "read the present state again with initial=true.", limit: limit)
    }
}

extension WatchRequest {
    /// The response to a watch that does not begin. An `EventSource` closes for good after any
    /// status but 200, so it gets a problem that passes as an event, and then reconnects.
    package func refusal(_ problem: Problem, requestID: Bytes) -> Response {
        guard isEventSource, let seconds = problem.retryAfter else {
            return Response(problem, requestID: requestID)
        }
        var response = format.head(requestID: requestID)
        response.problem = problem.code
        response.body = Bytes("retry: \(seconds * 1_000)\n".utf8)
        response.body += format.problem(problem, at: since, requestID: requestID)
        return response
    }

    /// - Parameter last: the newest version of the cluster.
    package func unissuedVersion(last: Timestamp) -> Problem {
        .mistake(
            .invalidArgument, at: sinceName,
            "This version does not exist yet: the cluster is at \(last.rawValue). It may come from "
                + "another cluster. Leave it out to begin now.")
    }
}

extension Routed {
    /// The response to a request that is not admitted, in the form that its client can take.
    package func refusal(_ problem: Problem) -> Response {
        guard case .success(.watch(let watch)) = result else {
            return Response(problem, requestID: requestID)
        }
        return watch.refusal(problem, requestID: requestID)
    }
}
