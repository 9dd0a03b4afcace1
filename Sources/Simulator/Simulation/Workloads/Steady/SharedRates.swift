/// Bookings across regions read one rate, and so share its lock. A change of the rate has to wait
/// for all of them, and has to get its turn.
internal import API
internal import Base

private let rate = "exchange/rate"

/// Books at the current rate, and checks that this was still the rate at the booking's version.
struct Bookings: SteadyWorkload {
    /// So many clients keep the rate locked without a gap, unless a writer stops them.
    static let clientCount = 6
    /// With slow reader threads a writer may wait for minutes, which would take long to simulate.
    /// A rush then ends after this many bookings.
    private static let shortRush = 4
    private static let slowVisit = Duration.microseconds(100)

    private let account: String
    private var unchecked: [(version: UInt64, rate: String?)] = []
    private var isChecking = false

    init(client: Int) { account = "wallet/\(client)" }

    mutating func request(
        _ step: Int, after reply: SteadyReply?, in context: inout SteadyContext
    ) -> SteadyRequest? {
        if let reply { note(reply, in: &context) }
        // Like `Transfers`, the client rushes while a writer waits.
        let rushes = !isChecking && context.isRangeWriteWaiting && reply?.isSuccess == true
        let mayGoOn = step < Self.shortRush || context.shape.visitTime < Self.slowVisit
        isChecking = step > 0 && !(rushes && mayGoOn)
        guard isChecking else {
            let get: SimFields = ["op": "get", "key": .text(rate)]
            return .transaction([get, .increment(account)])
        }
        guard let booking = unchecked.last else { return nil }
        return SteadyRequest(
            .get, "/v1/entry", query: ["key": .text(rate), "at": "\(booking.version)"]
        ).with(\.expected, [.keyNotFound, .versionExpired])
    }

    private mutating func note(_ reply: SteadyReply, in context: inout SteadyContext) {
        guard isChecking else {
            guard reply.isSuccess, let version = reply.version else { return }
            let read = reply.results.first?.objects["entry"]?.text("value")
            // The last bookings of a rush are those around the change.
            unchecked = unchecked.suffix(2) + [(version, read)]
            return
        }
        guard let booking = unchecked.popLast(), reply.isSuccess,
            case let actual = reply.members?.text("value"), actual != booking.rate
        else { return }
        context.report(
            .serializability,
            "the booking at \(booking.version) has read the rate \(booking.rate ?? "none"), "
                + "which was \(actual ?? "none") by then")
    }
}

/// Changes the rate alone, or together with a key of another region.
struct RateChanges: SteadyWorkload {
    func request(
        _ step: Int, after reply: SteadyReply?, in context: inout SteadyContext
    ) -> SteadyRequest? {
        guard step == 0, context.generator.chance(1, in: 2) else { return nil }
        let others: [SimFields] = context.generator.pick([[], [.put("wallet/changed")]])
        return SteadyRequest.transaction([.increment(rate)] + others)
            .with(\.isContendedRange, true)
            .with(\.pause, context.generator.pick(upTo: context.shape.roundTrip * 4))
    }
}
