/// The problems with which changes of the stores are refused.
package import API
internal import Base
internal import Node
internal import Raft
package import Replication

extension StoreChanges {
    /// The problem for a result; nil for success.
    static func problem(_ result: GroupChangeResult, _ change: Waiting) -> Problem? {
        switch result {
        case .done: nil
        case .notLeader(let leader): elsewhere(leader, change.view.own, change.view.addresses)
        case .underWay: inProgress
        case .overloaded:
            Problem(
                .overloaded, "Too many writes are queued. Nothing was done.")
        case .impossible(let reason):
            Problem(.membershipConflict, "This change is not possible: \(reason).")
        case .timedOut: timeout(of: change.change)
        case .preparing: Problem.splitContinues
        case .unknown:
            Problem(
                .outcomeUnknown, "This store lost its leadership; check GET /v1/stores.")
        }
    }

    static func timeout(of change: GroupChange) -> Problem {
        switch change {
        case .remove(let store):
            Problem(
                .outcomeUnknown,
                "Some regions have not removed store \(store) yet. The removal continues: "
                    + "check GET /v1/stores.")
        case .split:
            Problem(
                .deadlineExceeded,
                "Region 1 did not grant an id for the new region in time. Try again.")
        case .yield:
            Problem(
                .deadlineExceeded,
                "This store still leads regions. The other stores may be behind (GET /v1/stores), "
                    + "or open transactions hold too many locks (martlet txn list). Try again.")
        case .add, .transfer, .stop:
            Problem(.deadlineExceeded, "The other store did not catch up in time. Try again.")
        }
    }

    package static let stopping = Problem(.notReady, "The node is stopping.")
    static let inProgress = Problem(
        .changeInProgress, "Another change of the stores is in progress. Nothing was done.")

    package static func elsewhere(
        _ leader: StoreID?, _ own: StoreID?, _ addresses: [StoreID: String]
    ) -> Problem {
        guard let leader, leader != own else {
            return Problem(.noLeader, "No store leads just now.")
        }
        let place = addresses[leader].map { " at \($0)" } ?? ""
        return Problem(
            .notLeader, "Store \(leader) leads\(place); ask it.", leader: addresses[leader])
    }

    static func notFound(_ store: StoreID, in table: StoreTable) -> Problem {
        let fact = table.hasRemoved(store) ? "has been removed" : "is not one of the cluster's"
        return Problem(.storeNotFound, "Store \(store) \(fact).")
    }

    static func yieldsByItself(_ store: StoreID, at address: String?) -> Problem {
        let place = address.map { ", at \($0)" } ?? ""
        return Problem(.membershipConflict, "A store yields by itself: ask store \(store)\(place).")
    }

    static func hasNoReplica(_ store: StoreID, of status: GroupStatus) -> Problem {
        Problem(
            .membershipConflict,
            "Store \(store) has no replica of region \(status.group). Move one there first: "
                + "martlet region move \(status.group) --from \(status.replica.store) "
                + "--to \(store).")
    }

    /// A joining store needs the leader's address.
    static func hasNoAddress(_ store: StoreID) -> Problem {
        Problem(
            .membershipConflict,
            "Store \(store) listens on all addresses and was not told by which others reach it. "
                + "Start it with --advertise URL.")
    }

    static func removesItself(_ view: View) -> Problem {
        let membership = view.membership
        let voters = membership.everyone.filter { $0.store != view.own && membership.isVoter($0) }
        let present = voters.filter { !view.absent.contains($0.store) }
        let target = (present.isEmpty ? voters : present).map(\.store.number).min()
        guard let target else {
            return Problem(
                .membershipConflict,
                "Store \(view.own) is the only voter, and cannot be removed.")
        }
        return Problem(
            .storeLeads,
            "Store \(view.own) leads, and a leader does not remove itself. Let another lead first: "
                + "martlet transfer-leader \(target), or POST "
                + "/v1/regions/1/transfer-leader with "
                + "{\"store_id\":\"\(target)\"}.")
    }
}
