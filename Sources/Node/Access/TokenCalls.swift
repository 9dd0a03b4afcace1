/// The changes of tokens that this store's gateways wait for. Each goes to the leader of region 1,
/// and ends exactly once.
///
/// A change is sent again only if its receiver has said that it did nothing. Otherwise a late
/// repetition could bring back a token that was revoked meanwhile.
internal import API
package import Base
package import Replication

package struct TokenCalls: Sendable {
    package enum Effect: Hashable, Sendable {
        case send(AccessMessage, to: StoreID)
        case ended(core: Int, ScrapeToken, TokenAnswer)
    }

    private struct Call: Sendable {
        let number: UInt64
        let core: Int
        let ticket: ScrapeToken
        let request: TokenRequest
        /// Until then it waits for a leader.
        var lastTry: Instant
        var dueAt: Instant
        /// The store that has it.
        var receiver: StoreID?
        /// The answer of a leader that has applied the change, and then stepped down.
        var applied: TokenAnswer?
        var revision: UInt64 = 0

        func ending(with answer: TokenAnswer) -> Effect {
            guard let applied else { return .ended(core: core, ticket, answer) }
            guard case .done(_, _, let pending) = answer else {
                return .ended(core: core, ticket, applied)
            }
            return .ended(core: core, ticket, applied.lacking(pending))
        }
    }

    private static let retryPause = Duration.milliseconds(50)
    /// Each of the three steps of a first token may wait for the stores.
    private static let answerWait = Limits.tokenConfirmation * 3 + Limits.leaderWait

    private var calls: [Call] = []
    package private(set) var nextDeadline = Instant.distantFuture

    package init() {}

    /// Returns false if too many wait.
    /// - Parameter number: unlike the ticket, it differs from those of earlier starts.
    package mutating func add(
        _ request: TokenRequest, number: UInt64, core: Int, ticket: ScrapeToken, at now: Instant
    ) -> Bool {
        guard calls.count < Limits.tokenChangesWaiting else { return false }
        calls.append(
            Call(
                number: number, core: core, ticket: ticket, request: request,
                lastTry: now + Limits.leaderWait, dueAt: now))
        nextDeadline = now
        return true
    }

    /// - Parameter unconfirmed: the revision for which the next leader has to wait.
    package mutating func receive(
        _ answer: TokenAnswer, unconfirmed: UInt64? = nil, number: UInt64, from store: StoreID,
        at now: Instant
    ) -> Effect? {
        guard let place = calls.firstIndex(where: { $0.number == number && $0.receiver == store })
        else { return nil }
        defer { nextDeadline = calls.map(\.dueAt).min() ?? .distantFuture }
        if let unconfirmed, calls[place].applied == nil {
            calls[place].revision = unconfirmed
            (calls[place].applied, calls[place].lastTry) = (answer, now + Limits.leaderWait)
        }
        guard unconfirmed != nil || answer == .refused(.notLeader) else {
            return calls.remove(at: place).ending(with: answer)
        }
        (calls[place].receiver, calls[place].dueAt) = (nil, now + Self.retryPause)
        return nil
    }

    /// The connection to that store has broken, so its answers may never come.
    package mutating func lose(_ store: StoreID, at now: Instant) {
        for place in calls.indices where calls[place].receiver == store {
            (calls[place].dueAt, nextDeadline) = (now, now)
        }
    }

    /// - Parameter leader: the store that is believed to lead region 1, if it is connected.
    package mutating func takeDue(
        leader: (store: StoreID, level: ProgramLevel)?, at now: Instant
    ) -> [Effect] {
        var (effects, waiting): ([Effect], [Call]) = ([], [])
        for var call in calls {
            guard call.dueAt <= now else {
                waiting.append(call)
                continue
            }
            if call.receiver != nil || call.lastTry <= now {
                let refusal: TokenAnswer.Refusal = call.receiver == nil ? .notLeader : .unknown
                effects.append(call.ending(with: .refused(refusal)))
            } else if let leader, leader.level < .services {
                effects.append(
                    call.ending(with: .refused(.storeOutdated, leader.store)))
            } else {
                call.receiver = leader?.store
                call.dueAt = now + (leader == nil ? Self.retryPause : Self.answerWait)
                waiting.append(call)
                guard let store = call.receiver else { continue }
                let message: AccessMessage =
                    call.applied == nil
                    ? .ask(number: call.number, call.request)
                    : .confirm(number: call.number, revision: call.revision)
                effects.append(.send(message, to: store))
            }
        }
        calls = waiting
        nextDeadline = calls.map(\.dueAt).min() ?? .distantFuture
        return effects
    }
}
