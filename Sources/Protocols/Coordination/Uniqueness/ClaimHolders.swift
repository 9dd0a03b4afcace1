/// Collects the holders that the probes of one attempt have named, and finds the refused rows.
///
/// Only the result of a transaction counts. The writes of a batch are instead judged one after the
/// other, as if each were a transaction of its own.
internal import Base
internal import Transactions

struct ClaimHolders: Sendable {
    private struct Cells: Hashable {
        let index: Timestamp
        let bytes: Bytes
    }

    private enum Fate {
        case written, refused, open
    }

    private let claimed: [IndexClaims]
    /// The distinct keys of a batch, in the order of their writes; nil for a transaction.
    private let order: [Key]?
    private var found: [(index: Timestamp, name: String, holder: Holder)] = []

    init(of claimed: [IndexClaims], inOrder order: [Key]?) {
        (self.claimed, self.order) = (claimed, order)
    }

    mutating func add(_ holders: [Holder], in claims: IndexClaims) {
        found += holders.map { (claims.index, claims.name, $0) }
    }

    /// Empty if no holder prevents the commit.
    var refusedRows: [RefusedRow] {
        if let order, !found.isEmpty { return judge(order) }
        return found.filter { !$0.holder.isLeaving }.map {
            RefusedRow($0.holder.claim.row, in: $0.name, holder: $0.holder.row)
        }
    }

    /// A refusal that rests on an earlier write is open. History if it were final: (1) two writes
    /// have one value, and the second is refused, (2) the first is repeated, and fails for another
    /// reason, (3) the client hears of a duplicate that has never existed.
    private func judge(_ order: [Key]) -> [RefusedRow] {
        var claims: [Key: [(cells: Cells, name: String)]] = [:]
        for some in claimed {
            for claim in some.all {
                let cells = Cells(index: some.index, bytes: claim.cells)
                claims[claim.row, default: []].append((cells, some.name))
            }
        }
        var holders: [Cells: [Holder]] = [:]
        for (index, _, holder) in found {
            let cells = Cells(index: index, bytes: holder.claim.cells)
            // `granted` decides between two claims of the batch.
            guard claims[holder.row]?.contains(where: { $0.cells == cells }) != true else {
                continue
            }
            holders[cells, default: []].append(holder)
        }
        var (fates, granted, refused) = ([Key: Fate](), Set<Cells>(), [RefusedRow]())
        for key in order {
            var (final, open): (RefusedRow?, RefusedRow?)
            for (cells, name) in claims[key] ?? [] {
                if granted.contains(cells) { open = RefusedRow(key, in: name, holder: nil) }
                for holder in holders[cells] ?? [] {
                    switch holder.isLeaving ? fates[holder.row] : nil {
                    case .written?: break
                    case .open?: open = RefusedRow(key, in: name, holder: nil)
                    case .refused?, nil:
                        final = final ?? RefusedRow(key, in: name, holder: holder.row)
                    }
                }
            }
            fates[key] = final != nil ? .refused : open != nil ? .open : .written
            if let row = final ?? open {
                refused.append(row)
            } else {
                for (cells, _) in claims[key] ?? [] { granted.insert(cells) }
            }
        }
        return refused
    }
}
