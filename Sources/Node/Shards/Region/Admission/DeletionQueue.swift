/// Lets the steps of range deletes across regions change a region's `DeletionRecord` one at a time.
///
/// A prepare also waits while the region has the intent of another delete.
internal import Base
internal import Messages

struct DeletionQueue: Sendable {
    enum Place: Sendable {
        case first, queued, none
    }

    private(set) var hasIntent = false
    private var active: WriteTask.Handle?
    /// Oldest first.
    private var waiting: [WriteTask.Handle] = []

    var isIdle: Bool { !hasIntent && active == nil }

    mutating func enter(
        _ write: WriteTask.Handle, isPrepare: Bool, among writes: Slab<WriteTask>
    ) -> Place {
        if isPrepare ? isIdle : active == nil {
            active = write
            return .first
        }
        // Prepares leave room for the steps that end the intent.
        let limit = Limits.deletionStepsWaiting / (isPrepare ? 2 : 1)
        if waiting.count >= limit { waiting.removeAll { !writes.contains($0) } }
        guard waiting.count < limit else { return .none }
        waiting.append(write)
        return .queued
    }

    /// Returns the steps that have to ask again; nil if this step was not in progress.
    mutating func leave(_ write: WriteTask.Handle) -> [WriteTask.Handle]? {
        guard active == write else { return nil }
        active = nil
        return takeWaiting()
    }

    /// Returns the steps that have to ask again.
    mutating func setIntent(_ hasIntent: Bool) -> [WriteTask.Handle] {
        self.hasIntent = hasIntent
        return takeWaiting()
    }

    private mutating func takeWaiting() -> [WriteTask.Handle] {
        defer { waiting = [] }
        return waiting
    }
}
