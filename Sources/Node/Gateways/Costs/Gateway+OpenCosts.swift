/// The costs and the callers of open transactions.
///
/// A transaction has one entry in the ledger of its coordinator. Each reply to a step takes along
/// what that has collected, and the gateway of the client charges it.
///
/// Only the coordinator knows the client's address and a subject's token, so `/v1/locks` asks it.
internal import API
internal import Base
internal import Commands
internal import Coordination
internal import Messages
internal import TokenRules
internal import Transactions

extension Gateway {
    /// How long the list of locks waits for coordinators, which may have failed.
    private static let coordinatorWait = Duration.milliseconds(250)

    /// Returns the bill of an errand. A wait that runs out is withdrawn, and so has no reply.
    mutating func bill(of errand: OpenErrand, _ transaction: Bill) -> Bill {
        guard errand == .lock || errand == .reserve else { return Bill() }
        ledger.wait(in: .lock, transaction)
        return transaction
    }

    /// A question that is answered beside a running step leaves the cost to that step.
    mutating func cost(
        of outcome: inout Outcome, after event: OpenTransaction.Event, _ bill: Bill
    ) -> CallCost {
        if case .called(let call) = event {
            switch call.content.kind {
            case .status:
                if var report = outcome.report {
                    report.client = ledger.client(of: bill)
                    report.token = ledger.subjects.caller(of: bill.entry)?.token
                    outcome = .open(report)
                }
                return CallCost()
            case .keepalive, .findWait, .search: return CallCost()
            default: break
            }
        }
        return ledger.takeCost(of: bill)
    }

    // MARK: The list of locks

    /// Returns true if the response follows when the coordinators have named their clients.
    mutating func asksForHolders(
        _ list: CommandExchange, _ outcomes: [Outcome], at now: Now, into effects: inout Effects
    ) -> Bool {
        var (list, outcome, ids) = (list, outcomes[0], [OpenID]())
        guard list.answer == nil else { return false }
        let owners = access.copy?.table.tokens.map { ($0.ownerNumber, $0.name) } ?? []
        let names = Dictionary(owners, uniquingKeysWith: min)
        outcome.changeHolders { holder in
            holder.token = names[holder.id.owner]
            ids.append(holder.id)
        }
        guard !ids.isEmpty else { return false }
        list.answer = [outcome]
        let handle = requests.add(completed: list)
        unnamedHolders[handle] = ids.count
        for id in ids {
            send(
                .open(.call(OpenCall(.status, id))), for: .holders(handle),
                until: now.instant + Self.coordinatorWait, into: &effects)
        }
        return true
    }

    mutating func nameHolder(
        _ id: OpenID, by outcome: Outcome, in handle: CommandExchange.Handle, at now: Now,
        into effects: inout Effects
    ) {
        if let report = outcome.report, let client = report.client {
            requests[handle]?.answer?[0].changeHolders {
                if $0.id == id { ($0.client, $0.token) = (client, $0.token ?? report.token) }
            }
        }
        unnamedHolders[handle]? -= 1
        guard unnamedHolders[handle] == 0, let list = requests.remove(handle) else { return }
        unnamedHolders[handle] = nil
        finish(list, at: now, into: &effects)
    }
}

extension Outcome {
    fileprivate mutating func changeHolders(_ change: (inout InspectionReport.Holder) -> Void) {
        guard case .transaction(var found) = self,
            case .inspected(var report)? = found.results.first
        else { return }
        for place in report.holders.indices { change(&report.holders[place]) }
        found.results[0] = .inspected(report)
        self = .transaction(found)
    }
}
