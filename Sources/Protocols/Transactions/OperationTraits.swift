/// The one description of each operation on versioned keys.
///
/// Its rights, footprint, regions, size, metric and further needs follow from its row in `traits`.
/// Besides that row, an operation needs only its rule, its JSON and its record between stores.
package import Base
internal import JSONPatches
internal import QueryEngine

package struct OperationTraits: Sendable {
    package enum Target: Sendable {
        case key(Key)
        /// The gateway chooses the key, so any key with the prefix may be written.
        case newKey(Key, prefix: Key)
        case range(KeyRange)
        /// The operation ends at the end of its region, and its result names the rest.
        case firstRegion(of: KeyRange)
        case settings
        /// The stored records of a key or of a range, which it shows without waiting for writes.
        case records(of: Key?, in: KeyRange?)
    }

    package enum Change: Sendable {
        case nothing
        /// It needs no disk space, and is accepted on a full disk.
        case frees
        case stores
    }

    /// Which requests may contain it.
    package enum Scope: Sendable {
        /// Transactions of one request, and steps of open ones.
        case everywhere
        case oneRequest
        case openStep
        /// It has a transaction of its own, which is never cut into parts.
        case alone
        /// The same, and only a leader sends it.
        case leader
    }

    /// What it needs besides its region.
    package struct Needs: OptionSet, Sendable {
        package static var nothing: Self { Self(rawValue: 0) }
        /// It scans a stored value as JSON, which takes much longer than to read it.
        package static var json: Self { Self(rawValue: 1) }
        /// It is new in `ProgramLevel.current`, and waits until the cluster is upgraded.
        package static var upgrade: Self { Self(rawValue: 2) }
        /// It finds its keys with a query.
        package static var search: Self { Self(rawValue: 4) }

        package let rawValue: UInt8

        package init(rawValue: UInt8) { self.rawValue = rawValue }
    }

    /// The operation of the metrics as which it counts when it is alone.
    package enum Label: Sendable {
        case get, put, delete, scan, count, deleteRange, touch, increment, transaction
    }

    package let label: Label
    package let target: Target
    package let change: Change
    package let scope: Scope
    /// Whether its result or its change depends on what is stored.
    package let reads: Bool
    /// The size of the values in the request.
    package let valueBytes: Int
    package let needs: Needs

    @inline(__always)
    fileprivate init(
        _ label: Label, _ target: Target, _ change: Change, _ scope: Scope, reads: Bool = true,
        bytes: Int = 0, needs: Needs = .nothing
    ) {
        (self.label, self.target, self.change, self.scope) = (label, target, change, scope)
        (self.reads, valueBytes, self.needs) = (reads, bytes, needs)
    }
}

extension Transaction.Operation {
    // Hot path: inlined, so that a caller computes only the trait that it uses.
    @inline(__always)
    package var traits: OperationTraits {
        switch self {
        case .get(let key): .init(.get, .key(key), .nothing, .everywhere)
        case .scan(let scan): .init(.scan, .range(scan.range), .nothing, .everywhere)
        case .count(let range): .init(.count, .range(range), .nothing, .everywhere)
        case .put(let key, let value, _, let previous):
            .init(.put, .key(key), .stores, .everywhere, reads: previous, bytes: value.count)
        case .delete(let key, let previous):
            .init(.delete, .key(key), .frees, .everywhere, reads: previous)
        case .deleteRange(let range, let dryRun):
            .init(.deleteRange, .range(range), dryRun ? .nothing : .frees, .oneRequest)
        case .increment(let key, _, _): .init(.increment, .key(key), .stores, .oneRequest)
        case .touch(let key, _): .init(.touch, .key(key), .stores, .oneRequest)
        case .patch(let write):
            .init(
                .put, .key(write.key), .stores, .everywhere, bytes: write.patch.text.count,
                needs: write.patch.needsUpgrade ? .json.union(.upgrade) : .json)
        case .insert(let insert):
            .init(
                .put, .newKey(insert.key, prefix: insert.prefix), .stores, .oneRequest,
                bytes: insert.value.count)
        case .changeRows(let change):
            .init(
                .transaction,
                change.limit == nil
                    ? .range(change.rows.range) : .firstRegion(of: change.rows.range),
                change.patch == nil ? .frees : .stores, change.limit == nil ? .oneRequest : .alone,
                bytes: change.patch?.text.count ?? 0, needs: .json.union(.upgrade).union(.search))
        case .putExpiring(let key, let value, _):
            .init(.put, .key(key), .stores, .oneRequest, reads: false, bytes: value.count)
        case .unlock(let key): .init(.transaction, .key(key), .nothing, .openStep)
        case .undo(let undo): .init(.transaction, .firstRegion(of: undo.range), .stores, .alone)
        case .configure(let change):
            .init(.transaction, .settings, change == ClusterSettings() ? .nothing : .frees, .alone)
        case .expire(let entry): .init(.transaction, .key(entry.key), .frees, .leader)
        case .inspect(let asked):
            .init(.transaction, .records(of: asked.key, in: asked.extent), .nothing, .alone)
        case .query(let step): .init(.scan, .range(step.range), .nothing, .alone)
        }
    }

    package var isWrite: Bool { traits.change != .nothing }

    /// The key that the operation names, if it names one.
    package var key: Key? {
        switch traits.target {
        case .key(let key), .newKey(let key, _): key
        case .range, .firstRegion, .settings, .records: nil
        }
    }

    /// The keys that the operation's region must have; nil for records of the cluster.
    package var extent: KeyRange? {
        switch traits.target {
        case .key(let key), .newKey(let key, _): KeyRange(only: key)
        case .range(let range): range
        case .firstRegion(of: let range): KeyRange(only: range.start)
        case .records(_, in: let range): range
        case .settings: nil
        }
    }

    /// The size of the keys and the values that it names.
    package var byteCount: Int { (key?.bytes.count ?? extent?.byteCount ?? 0) + traits.valueBytes }

    /// The same operation on a piece of its range.
    package func restricted(to piece: KeyRange) -> Transaction.Operation {
        switch self {
        case .scan(var scan):
            scan.range = piece
            return .scan(scan)
        case .count: return .count(piece)
        case .query(let step): return .query(QueryStep(step.work, over: piece))
        case .deleteRange(_, let dryRun): return .deleteRange(piece, dryRun: dryRun)
        case .undo(var undo):
            undo.range = piece
            return .undo(undo)
        case .changeRows(var change):
            change.rows.range = piece
            return .changeRows(change)
        case .inspect(var inspection):
            if inspection.key == nil { inspection.range = piece }
            return .inspect(inspection)
        case .get, .put, .delete, .increment, .touch, .patch, .insert, .putExpiring, .unlock,
            .expire, .configure:
            return self
        }
    }

    package var isReverseScan: Bool {
        if case .scan(let scan) = self { scan.reverse } else { false }
    }
}
