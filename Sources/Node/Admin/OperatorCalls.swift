/// The requests of operators that wait for the leader of region 1.
///
/// A call repeats its request while the answer is `inProgress` or `busy`, and ends exactly once:
/// with the first final answer, or at its deadline with what is known by then.
package import Base
package import Placement
internal import Replication

package struct OperatorCalls: Sendable {
    package enum Event: Sendable {
        /// The caller chooses a new `id` for each call.
        case began(id: UInt64, AdminRequest, wait: Duration)
        case answered(number: UInt64, AdminAnswer)
        case deadlineReached
    }

    package enum Effect: Hashable, Sendable {
        /// Pass it to the shard of core 0.
        case ask(number: UInt64, AdminRequest)
        case ended(id: UInt64, AdminAnswer)
    }

    private struct Call: Sendable {
        enum Phase: Hashable, Sendable {
            case asking(number: UInt64)
            case pausing(until: Instant)
        }

        let id: UInt64
        let request: AdminRequest
        let deadline: Instant
        var phase: Phase
        /// What the change waits for; nil until the planner has said that it is in progress.
        var progress: String?

        /// A removal that has begun is only observed. History of repeating it: (1) an operator
        /// interrupts the command, (2) and cancels the removal, (3) the call begins it again.
        var question: AdminRequest {
            if case .remove = request, progress != nil { .overview } else { request }
        }
    }

    private var calls: [Call] = []
    private var lastNumber: UInt64 = 0

    package init() {}

    package var nextDeadline: Instant? {
        calls.lazy.map { call in
            if case .pausing(let until) = call.phase { until } else { call.deadline }
        }.min()
    }

    package mutating func step(_ event: Event, at now: Instant, into effects: inout [Effect]) {
        switch event {
        case .began(let id, let request, let wait):
            guard calls.count < Limits.adminCallsMax else {
                let reason = "Too many requests wait for the leader of region 1. Try again."
                return effects.append(.ended(id: id, .refused(.busy, reason)))
            }
            let phase = ask(request, into: &effects)
            calls.append(Call(id: id, request: request, deadline: now + wait, phase: phase))
        case .answered(let number, let answer):
            // nil: the call has reached its deadline.
            guard let index = calls.firstIndex(where: { $0.phase == .asking(number: number) })
            else { return }
            if let last = Self.receive(answer, for: &calls[index], at: now) {
                effects.append(.ended(id: calls.remove(at: index).id, last))
            }
        case .deadlineReached:
            for call in calls where call.deadline <= now {
                effects.append(
                    .ended(id: call.id, call.progress.map { .inProgress($0) } ?? .unanswered))
            }
            calls.removeAll { $0.deadline <= now }
            for index in calls.indices {
                guard case .pausing(let until) = calls[index].phase, until <= now else { continue }
                calls[index].phase = ask(calls[index].question, into: &effects)
            }
        }
    }

    private mutating func ask(_ request: AdminRequest, into effects: inout [Effect]) -> Call.Phase {
        lastNumber += 1
        effects.append(.ask(number: lastNumber, request))
        return .asking(number: lastNumber)
    }

    /// Returns the answer with which the call ends; nil if it goes on.
    private static func receive(
        _ answer: AdminAnswer, for call: inout Call, at now: Instant
    ) -> AdminAnswer? {
        switch (answer, call.request) {
        case (.inProgress(let progress), _): call.progress = progress
        case (.refused(.busy, _), _): break
        // A change that has begun survives an election.
        case (.unanswered, _) where call.progress != nil: break
        case (.overview(let overview), .remove(let id)):
            guard let store = overview.stores.first(where: { $0.id == id }) else { return .done }
            guard store.state == .leaving else {
                return .refused(
                    .conflict, "The removal of store \(id) was cancelled by an undrain.")
            }
            call.progress = "Store \(id) still has \(store.regions) of its replicas."
        default: return answer
        }
        // The last repetition gets time for its answer, so that a refusal stays a refusal.
        guard now + Limits.adminPause * 3 < call.deadline else {
            return call.progress.map { .inProgress($0) } ?? answer
        }
        call.phase = .pausing(until: now + Limits.adminPause)
        return nil
    }
}
