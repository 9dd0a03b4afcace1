/// Extends the flow-control windows of incoming streams as fast as the cores take their data.
internal import HTTP
internal import NIOCore
internal import Peers

extension PeerHub {
    /// Runs after the shard of core 0 has taken the data.
    func consume(_ count: Int, of place: StreamPlace) {
        loop.execute { [self] in stepPace { $0.taken(count, of: place, into: &$1) } }
    }

    private typealias Pace = InboundPace<StreamPlace>

    private func stepPace(_ step: (inout Pace, inout [Pace.Effect]) -> Void) {
        var effects: [Pace.Effect] = []
        step(&inboundPace, &effects)
        for effect in effects {
            switch effect {
            case .extendWindow(let place, let count):
                with(place) { $0.front.consume(place.exchange, count) }
            case .askCores: askCores(from: 0)
            }
        }
    }

    /// The core is looked up only now, because the node may be stopping.
    private func askCores(from index: Int) {
        let cores = switchboard.all
        guard index < cores.count else {
            return later { hub in hub.stepPace { $0.confirmed(into: &$1) } }
        }
        cores[index].inspectLater { [self] _ in askCores(from: index + 1) }
    }
}
