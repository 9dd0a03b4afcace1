/// Bounds the outcomes that each caller without an allowance records under the prefix of a quota.
///
/// Outcomes are no part of a quota's usage, because the first key of a request places them. History
/// otherwise: (1) a visitor names a key of another tenant in requests that write nothing, (2) their
/// outcomes fill the quota for a day, (3) its owner is refused, and has nothing to delete.
///
/// Each caller has a share of the quota's size instead, which is renewed evenly. It is absent while
/// the cluster has no quota.
package import Base
package import Commands
package import Messages
package import Placement
internal import Replication

package struct OutcomeShares: Sendable {
    package struct Record: Sendable {
        let anchor: Key
        let byteCount: Int

        package init(anchor: Key, byteCount: Int) {
            (self.anchor, self.byteCount) = (anchor, byteCount)
        }
    }

    /// The size limit of a small outcome. A write that returns no value stays within it, unless its
    /// keys are long.
    private static let smallBytes = 1 << 10
    /// What small outcomes may take beyond a share, so that a tenant can delete 100,000 keys one by
    /// one, however low its quota is.
    private static let reserveBytes = 16 << 20
    /// The time in which a share and its reserve are renewed. Outcomes stay four times as long, and
    /// compression shrinks them by about as much.
    private static let renewalSeconds = 6 * 3_600
    /// The number of debts at which the smaller half is forgotten. They take about 1 MiB.
    private static let debtsMax = 16_384

    private struct Account: Hashable, Sendable {
        let payer: Payer
        let quota: String
    }

    private struct Debt: Sendable {
        var bytes: Int
        var since: Instant
        let renewedBytes: Int

        /// Returns the debt less the bytes that were renewed in the whole seconds up to `now`.
        func renewed(at now: Instant) -> Debt {
            let seconds = Int(now.since(since).wholeNanoseconds / 1_000_000_000)
            let paid = renewedBytes / OutcomeShares.renewalSeconds
            let (product, isHuge) = paid.multipliedReportingOverflow(by: seconds)
            return Debt(
                bytes: isHuge ? 0 : max(0, bytes - product), since: since + .seconds(seconds),
                renewedBytes: renewedBytes)
        }
    }

    /// Sorted by prefix, each with the place of the nearest quota that contains it.
    private var quotas: [(quota: Quota, outer: Int?)] = []
    private var debts: [Account: Debt]

    package init?(_ all: [Quota], after previous: OutcomeShares? = nil) {
        debts = previous?.debts ?? [:]
        let versioned = all.filter { $0.space == .versioned }
        guard !versioned.isEmpty else { return nil }
        for quota in versioned.sorted(by: { ($0.prefix, $0.name) < ($1.prefix, $1.name) }) {
            let outer = innermost(covering: quota.prefix, before: quotas.count)
            quotas.append((quota, outer))
        }
    }

    private func innermost(covering key: Key, before end: Int) -> Int? {
        var place = end > 0 ? end - 1 : nil
        while let found = place, !quotas[found].quota.covers(key) { place = quotas[found].outer }
        return place
    }

    private func lowestQuota(at key: Key) -> Quota? {
        var place = innermost(
            covering: key, before: quotas.partitionPoint { $0.quota.prefix <= key })
        var lowest: Quota?
        while let found = place {
            if quotas[found].quota.bytes < lowest?.bytes ?? .max { lowest = quotas[found].quota }
            place = quotas[found].outer
        }
        return lowest
    }

    /// An outcome passes while its share is not used up, so one of any size can pass.
    package func refusal(of record: Record, by payer: Payer, at now: Instant) -> Refusal? {
        guard let quota = lowestQuota(at: record.anchor),
            let debt = debts[Account(payer: payer.limited, quota: quota.name)]
        else { return nil }
        let share = Int(quota.bytes) + (record.byteCount <= Self.smallBytes ? Self.reserveBytes : 0)
        return debt.renewed(at: now).bytes < share ? nil : .outcomesExceeded(quota.name)
    }

    package mutating func note(_ record: Record, by payer: Payer, at now: Instant) {
        guard payer.isClient, let quota = lowestQuota(at: record.anchor) else { return }
        if debts.count >= Self.debtsMax { forgetSmallerHalf(at: now) }
        let account = Account(payer: payer.limited, quota: quota.name)
        let debt = debts[account]?.renewed(at: now)
        debts[account] = Debt(
            bytes: (debt?.bytes ?? 0) + record.byteCount, since: debt?.since ?? now,
            renewedBytes: Int(quota.bytes) + Self.reserveBytes)
    }

    private mutating func forgetSmallerHalf(at now: Instant) {
        let sizes = debts.values.map { $0.renewed(at: now).bytes }.sorted()
        debts = debts.filter { $0.value.renewed(at: now).bytes > sizes[sizes.count / 2] }
    }
}
