/// One step of the destruction of a replica, of the erasure of keys that no replica has, or of a
/// merge.
///
/// Each step passes through the queue of the log or of the data by itself. So the writes of other
/// regions, and a crash, can come between any two.
internal import Base
internal import Node
internal import Placement
internal import Replication
internal import Storage

struct ClearStep: Sendable {
    enum Job: Sendable {
        case destroy(ReplicaDestruction)
        case erase(KeyRange)
        case secure([MergePart])
        case plant(MergeSeed, WriteBatch)
    }

    enum Action: Sendable {
        case flush
        case tombstone(ReplicaDestruction)
        case delete(KeySpan)
        case deleteMetadata(ReplicaDestruction)
        case plant(WriteBatch)

        /// The word by which traces and scenarios name it.
        var name: String {
            switch self {
            case .flush: "flush"
            case .tombstone: "tombstone"
            case .delete: "deletion"
            case .deleteMetadata: "metadata"
            case .plant: "seed"
            }
        }
    }

    let job: Job
    let action: Action
    private let rest: ArraySlice<Action>

    /// The first of these actions; nil if there is none.
    init?(_ actions: ArraySlice<Action>, of job: Job) {
        guard let first = actions.first else { return nil }
        self.job = job
        action = first
        rest = actions.dropFirst()
    }

    var next: ClearStep? { ClearStep(rest, of: job) }

    /// The region that is destroyed; nil for an erasure.
    var group: GroupID? {
        if case .destroy(let destruction) = job { destruction.group } else { nil }
    }

    /// What the step writes to the data.
    var batch: WriteBatch {
        var batch = WriteBatch()
        switch action {
        case .flush, .tombstone: break
        case .delete(let span): batch.deleteRange(span.family, span.range)
        case .deleteMetadata(let destruction): batch = destruction.metadata
        case .plant(let data): batch = data
        }
        return batch
    }

    var shown: String {
        switch job {
        case .destroy(let old): "\(action.name) of replica \(old.replica)" + old.group.suffix
        case .erase(let range): "\(action.name) in \(range.shown)"
        case .secure(let parts): "\(action.name) of \(parts.count) freezes"
        case .plant(let seed, _): "\(action.name) of region \(seed.group)"
        }
    }
}
