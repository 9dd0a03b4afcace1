/// What the shard of core 0 knows of the cluster's indexes, and what it tells others about them.
internal import Base
internal import DequeModule
internal import Messages
internal import Placement
internal import Replication
internal import Storage
internal import Telemetry
internal import Transactions

struct IndexCatalog: Sendable {
    /// The applied table while this store leads region 1, and otherwise an empty one.
    fileprivate(set) var table = IndexTable()

    func measure(into scrape: inout Scrape) {
        for index in table.indexes {
            scrape.add(.indexState, 1, [index.name, index.stage.state])
            scrape.add(.indexBuiltRatio, index.builtPercent, of: 100, [index.name])
        }
    }
}

extension ShardState {
    /// Called when the leadership of region 1 begins, and after each change.
    mutating func loadIndexes() {
        do throws(StorageError) {
            let table = try IndexTable(readRecord(.raw, IndexTable.key))
            for old in catalog.table.indexes {
                if let note = old.note(after: table[old.name]) { tellHost(.note(note)) }
            }
            adopt(table)
        } catch {
            effects.append(.damaged(error))
        }
    }

    /// The leadership of region 1 has ended.
    mutating func forgetIndexes() { adopt(IndexTable()) }

    private mutating func adopt(_ table: IndexTable) {
        guard table != catalog.table else { return }
        catalog.table = table
        tellOwnGateway(.indexes(table))
    }
}

extension DeclaredIndex {
    /// The event for the end of a stage. It names no key and no prefix.
    fileprivate func note(after next: DeclaredIndex?) -> PlacementNote? {
        switch next?.stage {
        case stage: nil
        case .ready: PlacementNote("index_ready", "the index \(name) is ready")
        case .violated:
            PlacementNote(
                "index_violated",
                "stored rows violate the unique index \(name); see martlet index list --json",
                isWarning: true)
        case nil: PlacementNote("index_removed", "the index \(name) is gone from all regions")
        default: nil
        }
    }
}
