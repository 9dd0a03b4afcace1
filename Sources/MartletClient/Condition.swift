/// The conditions of `Client.query`, and the types of their constants.
internal import Base
public import FoundationEssentials
internal import JSONBytes
internal import QuerySyntax

/// A type whose values are constants in queries, spelled as in stored JSON. `Date`, `Decimal` and
/// `UUID` are such types. Numbers, Booleans and strings need no conformance.
public protocol MartletConstant: Encodable {}

extension Date: MartletConstant {}
extension Decimal: MartletConstant {}
extension UUID: MartletConstant {}

extension Client {
    /// A condition of a query. Its constants are numbers, Booleans, dates, or any text.
    public struct Condition: Sendable {
        public typealias Constant = LosslessStringConvertible

        /// The iteration of the query throws the error of a constant that cannot be encoded.
        let text: Result<QueryText.Condition, any Error>

        private init(_ column: String, _ operation: String, _ constants: () throws -> [Bytes]) {
            text = Result {
                QueryText.Condition(
                    column: Bytes(column.utf8), operation: operation, constants: try constants())
            }
        }

        public static func column(_ name: String, _ relation: Relation, _ constant: any Constant)
            -> Condition
        {
            Condition(name, relation.rawValue) { [Bytes(constant.description.utf8)] }
        }

        public static func column(
            _ name: String, _ relation: Relation, _ constant: some MartletConstant
        ) -> Condition {
            Condition(name, relation.rawValue) { [try spelling(of: constant)] }
        }

        public static func column(_ name: String, in constants: [any Constant]) -> Condition {
            Condition(name, "in") { constants.map { Bytes($0.description.utf8) } }
        }

        public static func column(_ name: String, in constants: [some MartletConstant]) -> Condition
        {
            Condition(name, "in") { try constants.map { try spelling(of: $0) } }
        }

        public static func column(_ name: String, hasPrefix prefix: String) -> Condition {
            Condition(name, "prefix") { [Bytes(prefix.utf8)] }
        }

        public static func column(_ name: String, isNull: Bool) -> Condition {
            Condition(name, isNull ? "is_null" : "not_null") { [] }
        }

        /// The JSON of a constant, without the quotes of a string.
        private static func spelling(of constant: some MartletConstant) throws -> Bytes {
            let json = try ValueCoding.json(constant)
            return json.withUnsafeBytes(JSONScanner.content(ofString:)) ?? json
        }
    }
}
