/// A store's copy of the tokens. It asks region 1 for changes, passes them to the gateways and
/// to the file, and confirms them when both have them.
///
/// The age of the copy counts from the sending of the last report whose reply has shown that it is
/// current. So a delayed reply cannot make it look younger. A store without a copy sends nothing
/// until the leader nudges it.
package import Base
internal import Messages
package import Replication
package import TokenRules

package struct TokenReporter: Sendable {
    package enum Event: Sendable {
        case received(AccessMessage, from: StoreID)
        case adopted(revision: UInt64, core: Int)
        case saved(revision: UInt64?)
        case deadlineReached
    }

    package enum Effect: Sendable {
        case send(AccessMessage, to: StoreID)
        case tellGateways(AccessCopy)
        case save(TokenTable)
    }

    /// How soon a report without a reply is repeated.
    private static let retryPause = Limits.tokenReportPause / 4
    /// The same after a start, when the node serves no keys until it has a reply.
    private static let startPause = Limits.tokenReportPause / 20

    package private(set) var copy: AccessCopy?
    /// The revision in the file. Each start writes it once, which also completes a write that a
    /// crash has interrupted.
    private var saved: UInt64 = 0
    private var isSaving = false
    /// The revision at each gateway.
    private var adopted: [UInt64]
    private var dueAt = Instant.origin
    /// The replies to earlier times belong to an earlier start.
    private var firstSentAt: Instant?
    /// Where the last report went.
    private var asked: StoreID?

    /// - Parameter table: the copy from before the start, which counts as old.
    package init(_ table: TokenTable?, cores: Int) {
        copy = table.map { AccessCopy($0, confirmedAt: nil) }
        adopted = Array(repeating: table?.revision ?? 0, count: cores)
    }

    package var nextDeadline: Instant { copy == nil ? .distantFuture : dueAt }

    /// Whether a report is due, at its time or because another store leads region 1 now.
    package func isDue(for leader: StoreID?, at now: Instant) -> Bool {
        copy != nil && (dueAt <= now || leader != nil && leader != asked)
    }

    /// - Parameter leader: the store that is believed to lead region 1.
    package mutating func step(
        _ event: Event, leader: StoreID?, at now: Instant, into effects: inout [Effect]
    ) {
        let before = confirmed
        switch event {
        case .received(.nudge, let store): effects.append(.send(report(at: now), to: store))
        case .received(.reply(let sentAt, let revision, let changes), let store):
            guard let firstSentAt, firstSentAt <= sentAt, sentAt <= now else { break }
            take(changes, upTo: revision, sentAt: sentAt, from: store, into: &effects)
        case .received: break
        case .adopted(let revision, let core): adopted[core] = max(adopted[core], revision)
        case .saved(let revision):
            isSaving = false
            // A failed write is repeated after the next reply.
            guard let revision else { break }
            saved = revision
            save(into: &effects)
        case .deadlineReached: break
        }
        guard confirmed > before || isDue(for: leader, at: now) else { return }
        dueAt = now + (copy?.confirmedAt == nil ? Self.startPause : Self.retryPause)
        guard let leader else { return }
        asked = leader
        effects.append(.send(report(at: now), to: leader))
    }

    private var confirmed: UInt64 { min(saved, adopted.min() ?? 0) }

    private mutating func report(at now: Instant) -> AccessMessage {
        firstSentAt = firstSentAt ?? now
        return .report(sentAt: now, held: copy?.table.revision ?? 0, confirmed: confirmed)
    }

    private mutating func take(
        _ changes: [TokenTable.Changes], upTo revision: UInt64, sentAt: Instant,
        from leader: StoreID, into effects: inout [Effect]
    ) {
        if copy == nil, let whole = changes.first, whole.base == 0 {
            copy = AccessCopy(TokenTable(whole: whole), confirmedAt: nil)
        }
        guard var new = copy.take() else { return }
        for step in changes { new.table.apply(step) }
        if new.table.revision == revision, revision > 0 {
            new.confirmedAt = max(new.confirmedAt ?? sentAt, sentAt)
            dueAt = max(dueAt, sentAt + Limits.tokenReportPause)
        } else if new.table.revision > revision, new.confirmedAt.map({ $0 < sentAt }) ?? true {
            effects.append(.send(.offer(new.table.whole), to: leader))
        }
        copy = new
        effects.append(.tellGateways(new))
        save(into: &effects)
    }

    private mutating func save(into effects: inout [Effect]) {
        guard let table = copy?.table, table.revision > saved, !isSaving else { return }
        isSaving = true
        effects.append(.save(table))
    }
}
