/// What the conditions and the order of a query say about the keys that it has to read.
package import Base
internal import QuerySyntax

extension Query {
    package enum KeyOrder: Hashable, Sendable {
        case ascending, descending
    }

    /// The direction of rows whose first sorting column is `_key`.
    package var keyOrder: KeyOrder? {
        guard !isGrouped, let first = order.first, columns[first.column].source == .key else {
            return nil
        }
        return first.isDescending ? .descending : .ascending
    }

    /// No row of the result lies outside these keys. The conditions still judge those inside.
    package var keyBounds: KeyRange {
        var bounds = keysAfterCursor
        guard restrictsKeys else { return bounds }
        for (condition, written) in zip(conditions, text.conditions) {
            bounds = bounds.intersection(keys(meeting: written, on: columns[condition.column]))
        }
        guard !alternatives.isEmpty else { return bounds }
        let each = zip(alternatives, text.alternatives).map {
            keys(meeting: $1, on: columns[$0.column])
        }
        return bounds.intersection(Self.hull(of: each))
    }

    /// The key in a `SortedRow.order` of a query with a `keyOrder`; nil if its `_key` is NULL.
    package func key(inOrder order: Bytes) -> Key? {
        var rest = order[...]
        if keyOrder == .descending {
            for index in rest.indices.dropFirst() { rest[index] = ~rest[index] }
        }
        var key: Key?
        GroupKey.take(.bytes, from: &rest) {
            if case .bytes(let bytes) = $0 { key = Key(Bytes(bytes)) }
        }
        return key
    }

    /// With `invalid=null`, a key that is no text comes last, wherever it is stored.
    private var keysAfterCursor: KeyRange {
        guard let keyOrder, let last = scope.after.flatMap(key(inOrder:)),
            !text.isInvalidNull || columns[order[0].column].type == .bytes
        else { return .all }
        return keyOrder == .ascending ? KeyRange(start: last.successor) : KeyRange(end: last)
    }

    private func keys(meeting condition: QueryText.Condition, on column: Column) -> KeyRange {
        guard column.source == .key else { return .all }
        let keys = condition.constants.compactMap {
            column.type == .bytes ? $0.withUnsafeBytes(Base64.decode(canonical:)) : $0
        }.map { Key($0) }
        guard keys.allSatisfy({ $0.bytes.count <= Limits.keyBytes }) else { return .all }
        return switch QueryText.Condition.Operation(rawValue: condition.operation) {
        case .equal, .among: Self.hull(of: keys.map(KeyRange.init(only:)))
        case .less: KeyRange(end: keys[0])
        case .atMost: KeyRange(end: keys[0].successor)
        case .greater: KeyRange(start: keys[0].successor)
        case .atLeast: KeyRange(start: keys[0])
        case .prefix: KeyRange(prefix: keys[0])
        case .notEqual, .contains, .isNull, .notNull, nil: .all
        }
    }

    private static func hull(of ranges: [KeyRange]) -> KeyRange {
        guard let start = ranges.map(\.start).min() else { return KeyRange(end: .least) }
        let ends = ranges.compactMap(\.end)
        return KeyRange(start: start, end: ends.count == ranges.count ? ends.max() : nil)
    }
}
