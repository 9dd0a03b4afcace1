/// Passes the conditions and the order of a scan from C, and measures a selection for the planner.
internal import Base
internal import CPostgres
internal import SQLSession

extension MartletSelection {
    var keyConditions: [KeyCondition] {
        UnsafeBufferPointer(start: conditions, count: Int(count)).map { given in
            let width = Int(given.width)
            let alternatives = (0..<Int(given.count)).map {
                UnsafeBufferPointer(start: given.values?.advanced(by: $0 * width), count: width)
                    .map(SQLCell.init)
            }
            let test: KeyCondition.Test =
                switch given.test {
                case TEST_LESS, TEST_AT_MOST: .below(isInclusive: given.test == TEST_AT_MOST)
                case TEST_GREATER, TEST_AT_LEAST: .above(isInclusive: given.test == TEST_AT_LEAST)
                case TEST_BETWEEN: .between
                case TEST_PAIRED: .paired
                case TEST_PREFIX: .prefix
                case TEST_NULL: .null
                case TEST_NOT_NULL: .notNull
                default: .equal
                }
            return KeyCondition(Int(given.element), test, alternatives)
        }
    }
}

extension KeyOrder {
    init?(_ order: MartletOrder) {
        guard order.count > 0 else { return nil }
        func element(_ bit: UInt32) -> Element {
            Element(
                isDescending: order.descending & bit != 0,
                hasNullsFirst: order.nulls_first & bit != 0, isText: order.text & bit != 0)
        }
        self.init((0..<order.count).map { element(1 << $0) })
    }
}

@_cdecl("martlet_measure")
func measureSelection(
    _ number: Int64, _ path: Int32, _ selection: UnsafePointer<MartletSelection>,
    _ limit: Int32, _ weighsRest: Bool, _ result: UnsafeMutablePointer<MartletMeasure>
) -> Bool {
    succeeds { backend throws(SQLError) in
        let (table, access) = try backend.table(number)
        let size = try backend.reader(on: access).cluster.measure(
            selection.pointee.keyConditions, unordered: selection.pointee.unordered,
            path: Int(path), of: table, upTo: Int(limit), weighsRest: weighsRest)
        result.pointee = MartletMeasure(
            is_known: size != nil, is_complete: size.map { $0.share == nil } ?? false,
            counted: size?.counted ?? 0,
            share: size?.share ?? 0)
    }
}
