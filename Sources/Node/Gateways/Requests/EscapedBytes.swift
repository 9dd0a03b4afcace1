/// How much the values of a response grow in JSON, where a control character takes six bytes.
internal import API
internal import Base
internal import Commands
internal import Raw
internal import Transactions

extension AnswerFormat {
    /// The most bytes of JSON for one byte of a value.
    static let growthMax = 6

    func bytesAddedByEscapes(to outcomes: [Outcome]) -> Int {
        switch lane {
        case .value, .typedValue, .versioned(.value), .versioned(.typedValue): return 0
        case _ where encoding == .base64: return 0
        default: return outcomes.reduce(0) { $0 + $1.controlCount } * (Self.growthMax - 1)
        }
    }
}

extension Outcome {
    fileprivate var controlCount: Int {
        switch self {
        case .raw(.found(let found)): found.value.controlCount
        case .raw(.page(let page)): page.arena.controlCount
        case .raw(.written(let old?)), .raw(.deleted(let old?)), .raw(.swapped(let old?)),
            .raw(.notSwapped(let old?)):
            old.value.controlCount
        case .transaction(let found): found.results.reduce(0) { $0 + $1.controlCount }
        case .open(let report): report.outcomes.reduce(0) { $0 + $1.controlCount }
        default: 0
        }
    }
}

extension OperationResult {
    fileprivate var controlCount: Int {
        switch self {
        case .found(let found), .written(let found?), .deleted(let found?): found.value.controlCount
        case .page(let page): page.arena.controlCount
        case .rowsChanged(let rows): rows.page.arena.controlCount
        case .patched(let result):
            (result.value?.controlCount ?? 0) + (result.previous?.value.controlCount ?? 0)
        default: 0
        }
    }
}

extension Bytes {
    fileprivate var controlCount: Int {
        // Most values have none, and the compiler vectorises the search for the least byte.
        guard withUnsafeBytes({ $0.reduce(UInt8.max, Swift.min) }) < 0x20 else { return 0 }
        return count { $0 < 0x20 }
    }
}
