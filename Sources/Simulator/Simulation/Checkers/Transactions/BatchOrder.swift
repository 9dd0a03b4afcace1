/// The writes of one key in a versioned batch take effect in their order, also beside locks.
package import Base

package enum BatchOrder {
    package enum Result: Hashable, Sendable {
        case written(version: UInt64)
        case failed(code: String)
    }

    package static func violation(in results: [(key: Key, result: Result)]) -> Violation? {
        for (place, later) in results.enumerated() {
            guard case .written(let version) = later.result else { continue }
            for earlier in results[..<place] where earlier.key == later.key {
                let isOvertaken =
                    switch earlier.result {
                    case .written(let other): other > version
                    // A batch gets this code only for a write that was not allowed to wait.
                    case .failed(let code): code == "lock_timeout"
                    }
                guard isOvertaken else { continue }
                return Violation(
                    checker: .order,
                    message: "write \(place) of a batch has overtaken one of \(later.key.shown)")
            }
        }
        return nil
    }
}
