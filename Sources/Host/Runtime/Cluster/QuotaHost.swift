/// The host's part of quotas: surveys for `QuotaKeeper`, and the ranges for `GarbageWatch`.
internal import Base
internal import Node
internal import Placement
internal import Synchronization

final class QuotaHost: Sendable {
    private let surveyor: Surveyor
    private let ranges = Mutex<[KeyRange]>([])

    init(_ surveyor: Surveyor) { self.surveyor = surveyor }

    /// The stored keys that count for the exceeded quotas.
    var exceeded: [KeyRange] { ranges.withLock { $0 } }

    func reclaim(_ new: [KeyRange]) {
        ranges.withLock { $0 = new + new.map(\.sections) }
    }

    func survey(_ asked: [KeyRange]) {
        surveyor.peers.later { [surveyor] peers in
            let stores = surveyor.reader.state == nil ? [] : surveyor.stores
            surveyor.begin(.sizes(asked), among: stores, wait: Limits.sizeSurveyWait) {
                peers.switchboard.post(0, [.shard(.placement(.sizesSurveyed($0)))])
            }
        }
    }
}
