/// Events, effects and commands in a few words, for the columns of a trace.
internal import API
internal import Base
internal import Commands
internal import Node
internal import Raft
internal import Raw
internal import Replication
internal import Storage
internal import TokenRules
internal import Transactions

extension Event {
    var shown: String {
        switch self {
        case .gateway(let event): event.shown
        case .shard(let event): event.shown
        case .received(let envelope): "← \(envelope.shown)"
        }
    }
}

extension GatewayEvent {
    fileprivate var shown: String {
        switch self {
        case .request(let exchange, let request):
            "request \(exchange.shown) \(request.method.name) \(Key(request.target).shown)"
        case .refused(let exchange, _, let problem):
            "refused \(exchange.shown): \(problem.code.rawValue)"
        case .cancelled(let exchange): "cancelled \(exchange.shown)"
        case .interrupted(let id): "interrupted \(id.text)"
        case .disconnected(let exchange): "disconnected \(exchange.shown)"
        case .computed: "computed"
        case .writable(let exchange): "writable \(exchange.shown)"
        case .body(let exchange, _): "body \(exchange.shown)"
        case .scraped: "scraped"
        case .failpoints: "failpoints"
        case .stores: "stores"
        case .jwtVerified: "verdict on a JWT"
        case .secretsDrawn: "drew secrets"
        case .removed(let reason): "removed: \(reason)"
        case .outside(let claim): claim.map { "outside: \($0.reason)" } ?? "inside"
        case .outOfService(let reason): reason ?? "in service"
        case .stopping: "stopping"
        case .peerLost(let store): "store \(store) is lost"
        case .levels(let levels): ShardEvent.levels(levels).shown
        case .diskSpace(let space): "disk space: \(space.space.freeBytes) free"
        case .storeFailed(let error): "store failed: \(error)"
        case .turnEnded: "turn ended"
        case .regionsHaveAsked: "regions have asked"
        case .deadlineReached: "deadline reached"
        }
    }
}

extension ShardEvent {
    fileprivate var shown: String {
        switch self {
        case .logged(let group, let token): "logged \(token)\(group.suffix)"
        case .applied(let group, let index): "applied up to entry \(index)\(group.suffix)"
        case .flushed(let group, let index): "flushed up to entry \(index)\(group.suffix)"
        case .readFinished(let token, let result, _):
            switch result {
            case .success(let found): "read \(token & 0xFFFF_FFFF): \(found.shown)"
            case .failure(let error): "read \(token & 0xFFFF_FFFF): \(error)"
            }
        case .change(_, let id, let change, _): "change \(id.number): \(change)"
        case .snapshotEnded(_, let id, let index):
            "snapshot for replica \(id) ended \(index.map { "at \($0)" } ?? "with a failure")"
        case .placement(let event): event.shown
        case .keysFetched: "fetch of keys ended"
        case .tokensSaved(let revision):
            revision.map { "saved the tokens of \($0)" } ?? "saved no tokens"
        case .peerLost(let store): "store \(store) is lost"
        case .peerUnreachable(let store): "store \(store) is not reached"
        case .stopping: "stopping"
        case .levels(let levels):
            "levels: "
                + (levels.outdatedStore.map { "store \($0) is outdated" } ?? "current")
        case .diskSpace(let space): "disk space: \(space.space.freeBytes) free"
        case .storeFailed(let error): "store failed: \(error)"
        case .turnEnded: "turn ended"
        case .deadlineReached: "deadline reached"
        }
    }
}

extension GroupID {
    /// Ends a line about this region. A line without it is about region 1.
    var suffix: String { self == .first ? "" : " (region \(self))" }
}

extension RegionDescriptor {
    var shown: String { "\(route) \(range.shown)" }
}

extension ExchangeID {
    var shown: String { "c\(slot).\(stream)" }
}

extension UnitAddress {
    fileprivate var shown: String { (store.map { "store \($0) " } ?? "") + "\(unit)\(core)" }
}

extension RaftMessage {
    var shown: String {
        let said =
            switch body {
            case .preVote(let candidacy): "pre-vote? \(candidacy.last)"
            case .preVoteReply(let answer): "pre-vote \(answer)"
            case .vote(let candidacy): "vote? \(candidacy.last)"
            case .voteReply(let isGranted): "vote \(isGranted ? "granted" : "refused")"
            case .append(let append):
                "append \(append.entries.count) behind \(append.previous), commit \(append.commit)"
            case .appendReply(let reply): "\(reply.outcome)"
            case .heartbeat(let heartbeat):
                "heartbeat \(heartbeat.beat.round), commit \(heartbeat.commit)"
            case .heartbeatReply(let reply):
                "heartbeat \(reply.beat.round) heard\(reply.isAsleep ? ", asleep" : "")"
            case .snapshot(let snapshot, _): "snapshot \(snapshot.position)"
            case .timeoutNow: "campaign now"
            case .readIndex(let context): "read index? \(context.number)"
            case .readIndexReply(let reply): "read index \(reply.context.number): \(reply.index)"
            case .wakeUp: "wake up"
            }
        return "term \(term): \(said)"
    }
}

extension Envelope {
    var shown: String {
        let route = "\(from.shown)→\(to.shown)"
        switch body {
        case .request(let request):
            let commands = request.commands.map(\.shown).joined(separator: "; ")
            return
                "\(route) request \(request.number & 0xFFFF_FFFF): \(commands)"
                + request.route.region.suffix
        case .reply(let reply):
            let outcomes = reply.outcomes.map(\.shown).joined(separator: "; ")
            return "\(route) reply \(reply.number & 0xFFFF_FFFF): \(outcomes)"
        case .requests, .replies: return members.map(\.shown).joined(separator: "; ")
        case .expire(let number): return "\(route) expire \(number & 0xFFFF_FFFF)"
        case .raft(let message): return "\(route) \(message.message.shown)\(message.group.suffix)"
        case .placement(let message): return "\(route) \(message.shown)"
        case .access(let message): return "\(route) \(message.shown)"
        case .toGateway(let notice): return "\(route) \(notice.shown)"
        case .toShard(let notice): return "\(route) \(notice.shown)"
        }
    }
}

extension GatewayNotice {
    fileprivate var shown: String {
        switch self {
        case .leader(let place): "leader: \(place)"
        case .region(let notice): "\(notice.descriptor.shown): \(notice.leader)"
        case .located(let locations): "located \(locations.shown)"
        case .zones(let zones): "zones of \(zones.count) stores"
        case .caughtUp: "caught up"
        case .drained(let isDrained): isDrained ? "drained" : "leads again"
        case .slowDisk(let isSlow): "slow disk: \(isSlow)"
        case .hungDisk(let isHung): "hung disk: \(isHung)"
        case .writesStopped(let areStopped): "writes stopped: \(areStopped)"
        case .time: "time of the cluster"
        case .upgraded: "upgraded"
        case .indexes: "the table of indexes"
        case .overdueLock(let id, _): "overdue lock \(id.start.rawValue)/\(id.part)"
        case .returned(let notice): "returned \(notice.scenarioName)"
        case .overdueIntent(let intent): "overdue intent \(intent.keys.shown)"
        case .oracle(let call): call.shown
        case .tokens(let copy): "tokens of \(copy.table.revision)"
        case .tokenAnswer(_, let answer): answer.shown
        case .tokensUsed: "use of tokens"
        case .gateway(let message): "\(message.subject.count) \(message.subject.kind)"
        case .moreWork: "more work"
        }
    }
}

extension ShardNotice {
    fileprivate var shown: String {
        switch self {
        case .region(let notice): "\(notice.descriptor.shown): \(notice.leader)"
        case .serving(let isServing, _, _): "serving: \(isServing)"
        case .servingSeen: "serving seen"
        case .hungDisk(let isHung): "hung disk: \(isHung)"
        case .oracle(let call): call.shown
        case .tokensAdopted(let revision): "checks by the tokens of \(revision)"
        case .tokenRequest(_, let request): "change the token \(request.change.name)"
        case .shard(let message):
            "\(message.subject.kind)\(message.subject.region?.suffix ?? "")"
        }
    }
}

extension OracleCall {
    fileprivate var shown: String {
        let first = grant.map { " from \($0.first.rawValue)" } ?? ""
        return "\(request.count) timestamps\(first) for region \(region)"
    }
}

extension EngineRead {
    var shown: String {
        switch self {
        case .get(let key): "get \(key.shown)"
        case .scan(let scan): RawCommand.scan(scan).shown
        case .count(let range), .countForDelete(let range): "count \(range.shown)"
        case .newest(let key): "newest \(key.shown)"
        case .atVersion(_, let version): "snapshot at \(version.rawValue)"
        case .onReplica: "read at a closed version"
        case .marks: "border marks"
        case .compare(_, let range): "compare \(range.shown)"
        case .decide: "decide a transaction"
        case .commitStep(let step, _): "decide \(Command.commitStep(step).shown)"
        case .garbage(let safePoint, _, _): "look for versions before \(safePoint.rawValue)"
        case .section(let section): "work on the index \(section.definition.name)"
        case .expiries(_, let end, _): "look for values that expire until \(end.milliseconds)"
        case .locks: "load the locks"
        case .bounded(let read, let looks): "\(read.shown) within \(looks) units of work"
        case .changes: "read changes"
        }
    }
}

extension KeyRange {
    var shown: String { "[\(start.shown), \(end?.shown ?? "∞"))" }
}

extension RawCondition {
    var shown: String {
        switch self {
        case .none: ""
        case .absent: " if absent"
        case .present: " if present"
        case .matchesAny: " if tag"
        case .matchesNone: " if not tag"
        case .presentMatchingNone: " if present and not tag"
        }
    }
}

extension RawCommand {
    var shown: String {
        switch self {
        case .get(let key): return "get \(key.shown)"
        case .put(let put):
            let ttl = put.timeToLive.map { " for \($0) s" } ?? ""
            return "put \(put.key.shown)=\(put.value.shownValue)\(ttl)\(put.condition.shown)"
        case .delete(let delete): return "delete \(delete.key.shown)\(delete.condition.shown)"
        case .compareAndSwap(let swap):
            let replacement =
                switch swap.replacement {
                case .put(let value, _): value.shownValue
                case .delete: "nothing"
                }
            return "swap \(swap.key.shown): \(swap.expected?.shownValue ?? "nothing") by "
                + replacement
        case .scan(let scan):
            return "scan \(scan.range.shown) limit \(scan.limit)"
                + (scan.reverse ? " reverse" : "")
        case .count(let range): return "count \(range.shown)"
        case .deleteRange(let range, let isDryRun):
            return "delete range \(range.shown)" + (isDryRun ? " dry run" : "")
        case .touch(let touch):
            let ttl = touch.timeToLive.map { "for \($0) s" } ?? "for ever"
            return "touch \(touch.key.shown) \(ttl)\(touch.condition.shown)"
        case .increment(let increment):
            return "increment \(increment.key.shown) by \(increment.delta)"
        }
    }
}

extension ReadResult {
    var shown: String {
        switch self {
        case .outcome(let outcome): outcome.shown
        case .expiryUnrecorded: "an expiry is not recorded"
        case .ruled: "ruled"
        }
    }
}

extension Command {
    var shown: String {
        switch self {
        case .raw(let raw): return raw.shown
        case .commitStep(let step):
            return step.scenarioName + (step.lock.map { " of \($0.start.rawValue)" } ?? "")
        case .timestamps(let step): return step.scenarioName
        case .feed(.poll(let poll)):
            return "poll \(poll.range.shown) after \(poll.after?.rawValue ?? 0)"
        case .feed(.changes(let query)):
            return "changes of \(query.range.shown) up to \(query.through.rawValue)"
        case .rangeDeletion(let step): return "\(step.action) the delete of \(step.keys.shown)"
        case .open(let step): return "\(step)"
        case .restore: return "a step of a restore"
        case .index: return "a step of an index"
        case .transaction(let transaction):
            return "transaction of \(transaction.then.count) operations"
        }
    }
}

extension Outcome {
    var shown: String {
        switch self {
        case .raw(let raw):
            switch raw {
            case .found(let value): "found \(value.value.shownValue)"
            case .missing: "missing"
            case .written: "written"
            case .deleted: "deleted"
            case .conditionFailed: "condition failed"
            case .swapped: "swapped"
            case .notSwapped: "not swapped"
            case .page(let page): "page of \(page.count)\(page.rest == nil ? "" : ", more")"
            case .counted(let count): "counted \(count)"
            case .measured(let live, let weight): "measured \(live), \(weight.byteCount) bytes"
            case .rangeDeleted(let count, _): "range deleted \(count)"
            case .touched: "touched"
            case .incremented(let number, _): "incremented to \(number)"
            case .notIncremented(let number):
                "not incremented, was \(number.map { "\($0)" } ?? "text")"
            }
        case .transaction(let outcome): "transacted at \(outcome.version.rawValue)"
        case .feed(.news(let news)):
            "news up to \(news.version.rawValue) in \(news.ranges.count) ranges"
        case .feed(.page(let page)): "\(page.changes.count) changes"
        case .rangeDeletion(let outcome): "\(outcome)"
        case .open(let report): "\(report.status)"
        case .restore(let outcome): "\(outcome)"
        case .index(.table(let verdict, _)): "\(verdict)"
        case .index: "a report of an index"
        case .timestamps(let outcome): "\(outcome)"
        case .retry(let way): "retry \(way)"
        case .commitStep(.prepared): "prepared"
        case .commitStep(.recorded): "already recorded"
        case .commitStep(let outcome): "\(outcome)"
        case .refused(let refusal): "refused: \(refusal)"
        }
    }
}

extension Answer {
    var shown: String {
        switch self {
        case .read(let seen): seen.shown
        case .written(let previous): "written" + (previous.map { ", was \($0.shown)" } ?? "")
        case .deleted(let previous): "deleted" + (previous.map { ", was \($0.shown)" } ?? "")
        case .conditionFailed: "condition failed"
        case .swapped: "swapped"
        case .notSwapped(let seen): "not swapped, was \(seen.shown)"
        case .page(let entries, let cursor):
            "page " + entries.map(\.key.shown).joined(separator: " ") + (cursor == nil ? "." : " …")
        case .counted(let count): "counted \(count)"
        case .rangeDeleted(let count): "range deleted \(count)"
        case .touched(_, let expiresAt):
            "touched until \(expiresAt.map { "\($0.milliseconds)" } ?? "ever")"
        case .incremented(let number): "incremented to \(number)"
        case .refused(let code): "refused: \(code)"
        case .unknown(let why): "unknown: \(why)"
        }
    }
}

extension Seen {
    var shown: String {
        switch self {
        case .absent: "nothing"
        case .value(let value, _): value.shownValue
        }
    }
}
