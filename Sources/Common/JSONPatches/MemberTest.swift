/// The comparison of one member of a stored JSON value with a constant.
package import Base
internal import JSONBytes

package struct MemberTest: Hashable, Sendable {
    package enum Operation: String, CaseIterable, Hashable, Sendable {
        case equal = "eq"
        case notEqual = "ne"
        case less = "lt"
        case atMost = "le"
        case greater = "gt"
        case atLeast = "ge"
        case contains
        case isNull = "is_null"
        case notNull = "not_null"
    }

    /// A JSON Pointer.
    package let path: Bytes
    package let operation: Operation
    /// Compact JSON; nil for the two tests for null.
    package let value: Bytes?
    private let pointer: JSONPointer

    package init(path: Bytes, operation name: String, value: Bytes?) throws(PatchMistake) {
        guard let operation = Operation(rawValue: name) else {
            let names = Operation.allCases.map(\.rawValue).joined(separator: ", ")
            throw PatchMistake(
                field: "op",
                detail: "\(Bytes(name.utf8).cited) is no comparison. Use one of \(names).")
        }
        guard (value == nil) == (operation == .isNull || operation == .notNull) else {
            throw PatchMistake(
                field: "value",
                detail: value == nil
                    ? "\(name) needs value_json, or JSON text in value. For null use is_null."
                    : "\(name) takes no value. Leave it out.")
        }
        self.path = path
        self.operation = operation
        self.value = value.flatMap(CompactJSON.text)
        if let value, self.value == nil { throw PatchMistake(refused: value, field: "value") }
        pointer = try path.lend { (path) throws(PatchMistake) in
            try JSONPointer(path, field: "path")
        }
    }

    /// Only `is_null` holds for a missing key or member, and for a value that is not JSON.
    /// - Parameter isWanted: as for `Patch.applied`.
    package func holds(
        for stored: Bytes?, work: inout PatchWork, isWanted: (_ scannedBytes: Int) -> Bool
    ) throws(PatchFailure) -> Bool {
        try work.spend(2 * (stored?.count ?? 0) + (value?.count ?? 0), isWanted)
        guard let json = stored.flatMap(CompactJSON.text) else { return operation == .isNull }
        return try json.lend { (json) throws(PatchFailure) in
            guard let member = pointer.value(in: json) else { return operation == .isNull }
            return try (value ?? []).lend { (constant) throws(PatchFailure) in
                try holds(member, constant) { (count) throws(PatchFailure) in
                    try work.spend(count, isWanted)
                }
            }
        }
    }

    private func holds(
        _ member: UnsafeRawBufferPointer, _ constant: UnsafeRawBufferPointer, _ spend: Spend
    ) throws(PatchFailure) -> Bool {
        func isOrdered(by relation: (Int, Int) -> Bool) -> Bool {
            JSONComparison.order(member, constant).map { relation($0, 0) } ?? false
        }
        return switch operation {
        case .isNull: JSONKind(member[0]) == .null
        case .notNull: JSONKind(member[0]) != .null
        case .equal: try JSONComparison.isEqual(member, constant, spend)
        case .notEqual: try !JSONComparison.isEqual(member, constant, spend)
        case .contains: try JSONComparison.contains(member, constant, spend)
        case .less: isOrdered(by: <)
        case .atMost: isOrdered(by: <=)
        case .greater: isOrdered(by: >)
        case .atLeast: isOrdered(by: >=)
        }
    }
}
