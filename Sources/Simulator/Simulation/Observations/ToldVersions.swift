/// The highest version that any client had been told at each instant.
///
/// It searches the text of every response and every piece of a stream, whatever its route and
/// status. So a new response that tells a version is checked without a change here.
package import API
package import Base

package struct ToldVersions: Sendable {
    /// The end of the name of a JSON member with a version, and the start of its value.
    private static let member = Bytes(#"version":""#.utf8)

    /// Both the instants and the versions ascend.
    private var rises: [(at: Instant, version: UInt64)] = []

    package init() {}

    /// Returns whether the version is the highest so far.
    @discardableResult
    package mutating func note(_ version: UInt64, at instant: Instant) -> Bool {
        guard version > rises.last?.version ?? 0 else { return false }
        rises.append((instant, version))
        return true
    }

    func highest(before instant: Instant) -> UInt64 {
        var (low, high) = (0, rises.count)
        while low < high {
            let middle = (low + high) / 2
            if rises[middle].at < instant { low = middle + 1 } else { high = middle }
        }
        return low == 0 ? 0 : rises[low - 1].version
    }

    // MARK: Responses

    /// Returns zero if there is none. The log index of a raw write is below all timestamps.
    package static func highest(in response: Response) -> UInt64 {
        let fields = response.headers.filter { $0.name == .readVersion || $0.name == .entityTag }
        let versions = fields.compactMap { UInt64(decimal: $0.value.filter { $0 != quote }) }
        return max(versions.max() ?? 0, highest(inText: response.body))
    }

    package static func highest(in step: StreamStep) -> UInt64 {
        switch step {
        case .begin(let head): highest(in: head)
        case .part(let text): highest(inText: text)
        case .end, .abort: 0
        }
    }

    private static let quote = UInt8(ascii: "\"")

    private static func highest(inText text: Bytes) -> UInt64 {
        var highest: UInt64 = 0
        for start in text.indices where text[start] == member[0] {
            guard text[start...].starts(with: member) else { continue }
            let digits = text[(start + member.count)...].prefix { $0 != quote }
            highest = max(highest, UInt64(decimal: Bytes(digits)) ?? 0)
        }
        return highest
    }
}
