/// The messages, events and effects of placement in a few words, for traces and scenarios.
internal import API
internal import Base
internal import Node
internal import Placement
internal import Raft
internal import Replication
internal import Storage

extension PlacementEvent {
    var shown: String {
        switch self {
        case .destroyed(let group): "destroyed region \(group)"
        case .erased(let range): "erased \(range.shown)"
        case .secured(let parts): "has secured \(parts.map(\.region.route))"
        case .planted(let group): "planted region \(group)"
        case .measured(let sizes): "measured \(sizes.count) regions"
        case .asked(let number, let request, _): "asked \(number): \(request.shown)"
        case .raised(let level): "raised to level \(level)"
        case .distances(let distances): "measured \(distances.roundTrips.count) links"
        case .undrained: "undrained"
        case .timed: "timed the loops"
        case .snapshotTooLarge(let group): "no space for a snapshot of region \(group)"
        case .copied(let copy): "sent \(copy.sentBytes) bytes of region \(copy.region)"
        case .surveyed(let copies): "surveyed: \(copies.weakRegions) weak regions"
        case .sizesSurveyed(let survey): "sizes \(survey.sum.sizes), complete: \(survey.isComplete)"
        case .advertised(let address): "advertised \(address)"
        }
    }
}

extension PlacementEffect {
    var shown: String {
        switch self {
        case .destroy(let old): "destroy replica \(old.replica) of region \(old.group)"
        case .erase(let range): "erase \(range.shown)"
        case .secure(let regions): "secure \(regions.map(\.route))"
        case .plant(let seed, _): "plant region \(seed.group)"
        case .keep(let state): "keep revision \(state.revision)"
        case .raise(let level): "raise to level \(level)"
        case .surveySizes(let ranges): "survey the sizes of \(ranges.count) ranges"
        case .reclaim(let ranges): "reclaim \(ranges.count) ranges"
        case .suspendExpiry: "suspend expiry"
        case .answer(let number, let answer): "answer \(number): \(answer.shown)"
        case .note(let note): "note: \(note.text)"
        }
    }
}

extension PlacementMessage {
    var shown: String {
        switch self {
        case .report(let report):
            "report at revision \(report.revision): "
                + report.regions.map(\.record.shown).joined(separator: ", ")
        case .ask(let number, let request): "ask \(number): \(request.shown)"
        case .reply(let reply): "reply in term \(reply.term), recorded: \(reply.isRecorded)"
        case .answer(let number, let answer): "answer \(number): \(answer.shown)"
        case .order(let order):
            "order for \(order.route) at \(order.membershipNumber): \(order.step)"
        case .merge(let message): message.shown
        case .removed(let proofs): "removed from \(proofs.keys.sorted())"
        case .state(let state): "state \(state.revision), region 1 has \(state.system)"
        case .notLeader(let leader): "not the leader; try \(leader?.description ?? "another")"
        case .allocate(let request): "id for a child of \(request.parent)"
        case .needsFeature(let name): "needs \(name)"
        case .hasFeature(let name): "has \(name)"
        case .raised(let level): "raised to level \(level)"
        case .exceeded(let notice):
            "exceeded in term \(notice.term): \(notice.exceeded.map(\.name))"
        case .lookUp(let key): "look up \(key.shown)"
        case .located(_, let locations): "located \(locations.shown)"
        }
    }
}

extension MergeMessage {
    var shown: String {
        switch self {
        case .order(let route, let step): "merge order for \(route): \(step)"
        case .answer(let route, let obstacle):
            "\(route) is \(obstacle.map { "\($0)" } ?? "drained")"
        case .calm(let route, let load): "\(route) has had a load of \(load)"
        case .secure(let regions): "secure \(regions.map(\.route))"
        case .secured(let parts): "secured \(parts.map(\.region.route))"
        case .planted(let group): "planted region \(group)"
        case .seed(let seed): "seed of \(seed.region.route) from \(seed.sources)"
        }
    }
}

extension AdminRequest {
    var shown: String {
        switch self {
        case .join(let address, _): "join \(address)"
        case .remove(let store): "remove \(store)"
        case .setEmptying(let store, let isOn): "\(isOn ? "empty" : "fill") \(store)"
        case .move(let group, let from, let to): "move region \(group) from \(from) to \(to)"
        case .merge(let border): "merge at \(KeySpace.position(of: border).key.shown)"
        case .configure(let change):
            change.leaderZone.map { "leader zone \($0)" } ?? "replicas \(change.replicas ?? 0)"
        case .overview: "overview"
        case .regions: "regions"
        case .quotas: "quotas"
        case .region(let group): "region \(group)"
        }
    }
}

extension AdminAnswer {
    var shown: String {
        switch self {
        case .notActive: "not active"
        case .done, .settings: "done"
        case .inProgress(let reason): "in progress: \(reason)"
        case .joined(let store): "store \(store)"
        case .overview(let overview):
            "moves: \(overview.moves.map(\.reason)), blocked: \(overview.blocked.map(\.reason))"
        case .regions(let listed): listed.map(\.record.shown).joined(separator: ", ")
        case .refused(let refusal, let text): "\(refusal): \(text)"
        case .quotas([]): "none"
        case .quotas(let quotas):
            quotas.map { "\($0.name) \($0.isExceeded ? "exceeded" : "ok")" }.joined(separator: ", ")
        case .unanswered: "unanswered"
        }
    }
}

extension Result<AdminAnswer, Problem> {
    var shown: String {
        switch self {
        case .success(let answer): answer.shown
        case .failure(let problem): "\(problem.code): \(problem.detail)"
        }
    }
}

extension MapRecord {
    var shown: String { "\(isRemainder ? "remainder of " : "")\(region.shown) on \(membership)" }
}

extension [RegionLocation] {
    var shown: String {
        map { "\($0.region.route) on \($0.membership), led by \($0.leader?.number ?? 0)" }
            .joined(separator: "; ")
    }
}
