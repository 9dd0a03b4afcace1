/// The effects of both units in a few words, for the columns of a trace.
internal import API
internal import Base
internal import Commands
internal import Node
internal import Raft
internal import Replication
internal import Storage
internal import TokenRules

extension ShardEffect {
    var shown: String {
        switch self {
        case .placement(let effect): effect.shown
        case .append(let append):
            "append \(append.write.token): \(append.records.count) entries "
                + "from \(append.write.firstIndex) on\(append.group.suffix)"
        case .apply(let apply):
            "apply up to entry \(apply.through): \(apply.batch.count) writes\(apply.group.suffix)"
        case .compact(_, let base): "compact the log up to entry \(base.index)"
        case .damaged(let error): "damaged: \(error)"
        case .outdone(let store, let index): "store \(store) has committed entry \(index)"
        case .ledBy(let place): "led by \(place)"
        case .refusedForSpace: "no room for a write"
        case .read(let token, let read, let view, let time, _):
            "read \(token & 0xFFFF_FFFF) at \(time.wall.milliseconds)"
                + "\(view == nil ? "" : " of a view"): \(read.shown)"
        case .sendFromLog(let group, let message): "→ from the log: \(message.shown)\(group.suffix)"
        case .sendSnapshot(_, let id, let term, _, let index):
            "term \(term): send a snapshot of \(index) or later to replica \(id)"
        case .stopSnapshots: "stop sending snapshots"
        case .discardSnapshot(_, let position): "discard the snapshot of \(position)"
        case .changed(let id, let result): "change \(id.number): \(result)"
        case .send(let envelope): "→ \(envelope.shown)"
        case .stopRead(let token): "stop read \(token & 0xFFFF_FFFF)"
        case .fetchKeys: "fetch the keys of an issuer"
        case .saveTokens(let table): "save the tokens of \(table.revision)"
        }
    }
}

extension GatewayEffect {
    var shown: String {
        switch self {
        case .send(let envelope): "→ \(envelope.shown)"
        case .access(let effect): effect.shown
        case .respond(let exchange, let response, _):
            "respond \(exchange.shown) \(response.status)"
        case .scrape: "scrape"
        case .commandFailpoints: "command failpoints"
        case .commandStores: "command stores"
        case .news: "news of a request"
        case .stream(let exchange, _, _): "stream \(exchange.shown)"
        case .released(let exchange): "released \(exchange.shown)"
        case .compute: "compute"
        case .readBody(let exchange): "read body \(exchange.shown)"
        }
    }
}
