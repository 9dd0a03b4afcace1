/// Decides which refusals of other stores are logged.
///
/// History: (1) a store was removed and continued to run, (2) it asked again every two seconds for
/// months, (3) the leader's log had a line for each refusal. The metric counts every refusal. The
/// log contains the first one of each kind and address, and then one per
/// `Limits.refusalNoticeInterval`.
package import Base
package import Replication

package struct RefusalNotices: Sendable {
    private struct Kind: Hashable {
        var label: String
        var store: StoreID?
        var host: String
    }

    private struct Notice {
        var at: Instant
        var unsaid = 0
    }

    private var notices: [Kind: Notice] = [:]

    package init() {}

    /// Returns the number of refusals that were not logged since the last line, or nil if this one
    /// is not logged either.
    /// - Parameter address: the address of the other store; its port differs each time.
    package mutating func add(
        _ fault: PeerFault, of store: StoreID?, at address: String?, at now: Instant
    ) -> Int? {
        let host = address.map { String($0[..<($0.lastIndex(of: ":") ?? $0.endIndex)]) }
        let kind = Kind(label: fault.label, store: store ?? fault.store, host: host ?? "")
        if var last = notices[kind], now < last.at + Limits.refusalNoticeInterval {
            last.unsaid += 1
            notices[kind] = last
            return nil
        }
        let unsaid = notices[kind]?.unsaid ?? 0
        if notices.count >= Limits.refusalNoticesKept {
            notices = notices.filter { now < $0.value.at + Limits.refusalNoticeInterval }
            guard notices.count < Limits.refusalNoticesKept else { return nil }
        }
        notices[kind] = Notice(at: now)
        return unsaid
    }
}
