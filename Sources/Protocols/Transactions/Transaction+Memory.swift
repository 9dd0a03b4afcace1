/// The memory that a transaction takes while it is in progress, beside its keys and values.
package import Base
internal import JSONPatches
internal import QueryEngine

extension Limits {
    /// Bytes that an operation takes in tables and allocations while it is in progress, beside its
    /// key and value. A gateway and a leader each charge it; together they take up to 800.
    package static let bytesPerOperation = 512
}

extension Transaction {
    /// About the size of the shortest step of a JSON Patch.
    private static let textBytesPerPatchStep = 32

    /// Each comparison, operation and read counts as one operation, and so does a step of a patch.
    package var heldBytes: Int {
        var count = comparisons.count + then.count + otherwise.count
        if let readSet { count += readSet.keys.count + readSet.ranges.count }
        if has(.json) { count += Self.patchSteps(in: then) + Self.patchSteps(in: otherwise) }
        var queryBytes = isWrite ? 0 : query?.byteCount ?? 0
        if hasSearches { queryBytes += searches.reduce(0) { $0 + $1.byteCount } }
        return count * Limits.bytesPerOperation + queryBytes
    }

    private static func patchSteps(in operations: [Operation]) -> Int {
        var count = 0
        for case .patch(let write) in operations where write.patch.kind == .steps {
            count += min(write.patch.text.count / textBytesPerPatchStep, Limits.patchSteps)
        }
        return count
    }
}
