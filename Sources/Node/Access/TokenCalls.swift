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
        let lastTry: Instant
        var dueAt: Instant
        /// The store that has it.
        var receiver: StoreID?
    }

    private static let retryPause = Duration.milliseconds(50)
    /// Both steps of a first token may wait for the stores.
    private static let answerWait = Limits.tokenConfirmation * 2 + Limits.leaderWait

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

    package mutating func receive(
        _ answer: TokenAnswer, number: UInt64, from store: StoreID, at now: Instant
    ) -> Effect? {
        guard let place = calls.firstIndex(where: { $0.number == number && $0.receiver == store })
        else { return nil }
        defer { nextDeadline = calls.map(\.dueAt).min() ?? .distantFuture }
        guard answer == .refused(.notLeader) else {
            let call = calls.remove(at: place)
            return .ended(core: call.core, call.ticket, answer)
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
                effects.append(.ended(core: call.core, call.ticket, .refused(refusal)))
            } else if let leader, leader.level < .services {
                effects.append(
                    .ended(core: call.core, call.ticket, .refused(.storeOutdated, leader.store)))
            } else {
                call.receiver = leader?.store
                call.dueAt = now + (leader == nil ? Self.retryPause : Self.answerWait)
                waiting.append(call)
                guard let store = call.receiver else { continue }
                effects.append(.send(.ask(number: call.number, call.request), to: store))
            }
        }
        calls = waiting
        nextDeadline = calls.map(\.dueAt).min() ?? .distantFuture
        return effects
    }
}
