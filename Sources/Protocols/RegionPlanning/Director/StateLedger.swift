/// The cluster state that is applied, the changes that wait for the log, and the answers that wait
/// for those changes.

internal import Base
internal import Placement
internal import Replication
internal import Storage

struct StateLedger: Sendable {
    struct Answer: Sendable {
        let store: StoreID
        let number: UInt64
        let answer: AdminAnswer
    }

    private(set) var applied: ClusterState
    /// The state with all changes that were decided.
    private(set) var draft: ClusterState
    /// Whether `applied` has the founder's settings, because region 1 has no record yet.
    private var isFounding: Bool
    private var isChanged = false
    private var held: [Answer] = []
    private var writing: (state: ClusterState, answers: [Answer])?
    private var lastRevision: UInt64

    init(stored: ClusterState?, options: PlacementOptions) {
        applied = stored ?? ClusterState()
        if stored == nil {
            applied.settings = options.founding ?? PlacementSettings()
            applied.upgrade = Upgrade(finished: options.level)
        }
        draft = applied
        isFounding = stored == nil && options.founding != nil
        lastRevision = applied.revision
    }

    mutating func change(_ change: (inout ClusterState) -> Void) {
        change(&draft)
        isChanged = true
    }

    /// Stores the founder's settings and its level, which the other stores learn only from here.
    mutating func storeFounding() {
        if isFounding, writing == nil { isChanged = true }
    }

    func isHolding(_ number: UInt64, of store: StoreID) -> Bool {
        (held + (writing?.answers ?? [])).contains { $0.number == number && $0.store == store }
    }

    /// Keeps an answer until all changes so far are applied. Returns false if they are.
    mutating func hold(_ answer: Answer) -> Bool {
        guard isChanged || writing != nil else { return false }
        guard held.count + (writing?.answers.count ?? 0) < Limits.answersHeld else { return true }
        if isChanged { held.append(answer) } else { writing?.answers.append(answer) }
        return true
    }

    mutating func write(into batch: inout WriteBatch) {
        guard isChanged else { return }
        lastRevision += 1
        draft.revision = lastRevision
        draft.put(into: &batch)
        (writing, held, isChanged) = ((draft, held), [], false)
    }

    /// Returns the answers that are due, or nil if the applied state is the same as before. A
    /// failure drops all changes and answers, because later ones may depend on those that failed.
    mutating func finishWrite(isApplied: Bool) -> [Answer]? {
        guard let (state, answers) = writing else { return nil }
        writing = nil
        guard isApplied else {
            (draft, held, isChanged) = (applied, [], false)
            return nil
        }
        (applied, isFounding) = (state, false)
        return answers
    }
}
