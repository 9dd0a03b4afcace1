/// Joins the results of an operation whose range was cut at the borders of regions.
package import Base
internal import Storage

package struct JoinedResult: Sendable {
    /// The result so far; complete when every piece of `wanted` was added.
    package private(set) var result = OperationResult.missing
    /// The keys that may still add to the result; nil once a page is full.
    package private(set) var wanted: KeyRange? = .all
    private var builder: PageBuilder?
    private var lockLimit = 0

    package init(_ operation: Transaction.Operation) {
        if case .scan(let scan) = operation { builder = PageBuilder(scan) }
        if case .inspect(let inspection) = operation { lockLimit = inspection.limit }
    }

    /// The pieces of a scan are added in its direction.
    package mutating func add(_ piece: OperationResult) {
        switch (result, piece) {
        case (.counted(let sum), .counted(let count)): result = .counted(sum + count)
        case (.rangeDeleted(let sum, _), .rangeDeleted(let count, let dryRun)):
            result = .rangeDeleted(count: sum + count, dryRun: dryRun)
        case (.rowsChanged(let sum), .rowsChanged(let rows)):
            let valueBytes = sum.valueBytes + rows.valueBytes
            result = .rowsChanged(
                ChangedRows(count: sum.count + rows.count, valueBytes: valueBytes))
        case (.inspected(var report), .inspected(let other)):
            report.add(other, limit: lockLimit)
            result = .inspected(report)
        case (_, .page(let page)): add(page)
        default: result = piece
        }
    }

    private mutating func add(_ piece: VersionedPage) {
        guard wanted != nil, var builder = builder.take() else { return }
        result = .missing
        builder.append(piece)
        var page = builder.page
        wanted = builder.rest
        // The piece has ended early, and so does the page.
        if let rest = piece.rest, let range = wanted.take() {
            page.rest =
                builder.scan.reverse
                ? KeyRange(start: range.start, end: rest.end)
                : KeyRange(start: rest.start, end: range.end)
        }
        result = .page(page)
        self.builder = builder
    }
}

extension PageBuilder {
    fileprivate mutating func append(_ piece: VersionedPage) {
        var prefixes = piece.commonPrefixes[...]
        piece.arena.withUnsafeBytes { arena in
            for entry in piece.entries {
                let key = UnsafeRawBufferPointer(rebasing: arena[entry.key])
                while let prefix = prefixes.first,
                    prefix.bytes.lexicographicallyPrecedes(key) != scan.reverse
                {
                    append(commonPrefix: prefixes.removeFirst())
                }
                let value = UnsafeRawBufferPointer(rebasing: arena[entry.value])
                append(key, .init(value: value, version: entry.version, expiresAt: entry.expiresAt))
            }
        }
        for prefix in prefixes { append(commonPrefix: prefix) }
    }

    /// The keys of one common prefix may lie in several regions.
    private mutating func append(commonPrefix: Key) {
        guard commonPrefix != page.commonPrefixes.last else { return }
        commonPrefix.bytes.withUnsafeBytes { append($0, .init(value: $0, version: .zero)) }
    }

    private mutating func append(_ key: UnsafeRawBufferPointer, _ entry: VersionReader.Entry) {
        if let rest, add(key, entry) == .stop { endWalk(of: rest, isComplete: false) }
    }
}
