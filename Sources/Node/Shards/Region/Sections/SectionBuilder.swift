/// Decides when a leader takes the next step of building or sweeping, and for which section.
///
///     idle ─▶ the cleanup pauses ─▶ the core's turn ─▶ reader thread ─▶ log entry ─▶ idle
///
/// The position of each section is in the log, so a new leader continues by itself. The sections
/// take turns, so that a small index does not wait for a large one.
package import Base
package import Transactions

package struct SectionBuilder: Sendable {
    package enum Phase: Hashable, Sendable {
        case idle
        case awaitingCleanup
        case awaitingTurn
        case reading
        case writing(entry: UInt64)
    }

    package private(set) var phase = Phase.idle
    /// When `wake` has to be called.
    package private(set) var deadline: Instant?
    /// What the builds of this leader have counted, by the id of the index.
    package private(set) var fits: [Timestamp: IndexFit] = [:]
    private let pause: Duration
    private var stepCount = 0
    /// Until this time only sweeps run, because they free space.
    private var buildsResumeAt = Instant.origin

    /// - Parameter pause: the time after which a failed step is repeated.
    package init(pause: Duration) { self.pause = pause }

    /// Called with the sections of a new leader, and after each change.
    package mutating func note(_ sections: IndexSections, at now: Instant) {
        if phase == .idle, sections.all.contains(where: \.hasWork) { deadline = deadline ?? now }
        let ids = Set(sections.all.map(\.definition.id))
        fits = fits.filter { ids.contains($0.key) }
    }

    /// Adds the rows of a step that has led to these sections. The upper half that is built for a
    /// split has them a second time.
    package mutating func count(_ step: SectionStep, in sections: IndexSections) {
        let id = step.before.definition.id
        guard !step.freesSpace, sections.all.first(where: { $0.definition.id == id }) == step.after
        else { return }
        fits[id, default: IndexFit()].add(step.fit)
    }

    package mutating func wake(_ sections: IndexSections, at now: Instant) {
        guard let due = deadline, due <= now else { return }
        deadline = nil
        if !candidates(among: sections, at: now).isEmpty {
            phase = .awaitingCleanup
        } else if sections.all.contains(where: \.hasWork) {
            deadline = buildsResumeAt
        }
    }

    package mutating func noteCleanupPaused() { phase = .awaitingTurn }

    /// The section for a reader thread; nil if a split has taken all work away.
    package mutating func begin(among sections: IndexSections, at now: Instant) -> IndexSection? {
        let candidates = candidates(among: sections, at: now)
        guard !candidates.isEmpty else { return nil }
        phase = .reading
        stepCount += 1
        return candidates[stepCount % candidates.count]
    }

    package mutating func noteProposed(in entry: UInt64) { phase = .writing(entry: entry) }

    package mutating func noteFullDisk(at now: Instant) { buildsResumeAt = now + pause }

    package mutating func end(hasFailed: Bool, at now: Instant) {
        (phase, deadline) = (.idle, hasFailed ? now + pause : now)
    }

    private func candidates(among sections: IndexSections, at now: Instant) -> [IndexSection] {
        sections.all.filter { $0.backlog == nil ? $0.hasWork : buildsResumeAt <= now }
    }
}
