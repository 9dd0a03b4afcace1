/// Carries out what the parts of a world have decided.
internal import Base
internal import Node
internal import Replication

extension World {
    func perform(_ actions: [WorldAction]) {
        for action in actions { perform(action) }
    }

    func perform(_ action: WorldAction?) {
        switch action {
        case nil: break
        case .crash(let node, let down): crash(nodes[node], downNanoseconds: down)
        case .crashLater(let node, let delay):
            events.schedule(.stops(node: node, incarnation: nodes[node].incarnation), after: delay)
        case .crashAtSync(let node, let awaited): nodes[node].crashesAtSync = awaited
        case .pause(let node, let core, let length): pause(core, of: nodes[node], for: length)
        case .freeze(let node, let length): freeze(nodes[node], nanoseconds: length)
        case .cut(let links, let length): cutTargeted(links, for: length)
        case .cutLater(let links, let length, let other, let delay):
            events.schedule(.cuts(links, nanoseconds: length, restarts: other), after: delay)
        case .cutOff(let group, let node, let length): cut(group, at: nodes[node], for: length)
        case .target(let node, let kinds, let delay):
            events.schedule(
                .targetedFault(node: node, incarnation: nodes[node].incarnation, among: kinds),
                after: delay)
        case .ask(let change, let node): ask(change, of: nodes[node])
        case .moveLeader(let group, let node): ask(.transfer(to: nodes[node].store), in: group)
        case .split(let border): split(border: border)
        case .wipe(let node): wipe(nodes[node])
        case .retire(let node): retire(nodes[node])
        case .upgrade(let node): upgrade(nodes[node])
        }
    }
}
