/// The id by which an operator cancels a request, and the problems of a cancellation.
///
/// It is not the request id, which clients choose. History otherwise: (1) two clients send the same
/// request id, or a node restarts and counts from the beginning, (2) the wrong request ends.
package import Base
internal import Placement
package import Replication

package struct RunningRequestID: Hashable, Sendable {
    package var store: StoreID
    /// When the node started.
    package var start: WallTime
    package var core: Int
    /// Identifies the request among those of its core.
    package var number: UInt64

    package init(store: StoreID, start: WallTime, core: Int, number: UInt64) {
        (self.store, self.start, self.core, self.number) = (store, start, core, number)
    }

    package init?(_ text: String) {
        let parts = text.split(separator: "-")
        guard parts.count == 4, let store = UInt32(parts[0]), let core = UInt16(parts[2]),
            let start = UInt64(parts[1], radix: 36), let number = UInt64(parts[3], radix: 36)
        else { return nil }
        self.init(
            store: StoreID(store), start: WallTime(milliseconds: start), core: Int(core),
            number: number)
        guard self.text == text else { return nil }
    }

    package var text: String {
        "\(store)-\(String(start.milliseconds, radix: 36))-\(core)-\(String(number, radix: 36))"
    }
}

extension Router {
    static func requests(
        _ route: Route, _ tail: ArraySlice<UInt8>, _ fields: Fields
    ) throws(Problem) -> Operation {
        guard route == .request else {
            return try inquire(route == .requests ? .requests : .slowRequests, fields)
        }
        guard let id = RunningRequestID(text(tail)) else { throw .requestNotFound }
        var inquiry = Inquiry(.cancellation)
        inquiry.name = id.text
        return .stores(.inquire(inquiry, of: id.store), pretty: try fields.isPretty())
    }
}

extension Problem {
    package static let requestNotFound = Problem(
        .requestNotFound,
        "No running request has this id, so it may have ended. GET /v1/requests lists them; use "
            + "the field id, not request_id.")

    package static let requestCancelled = Problem(
        .requestCancelled,
        "An operator has cancelled this request. Ask for the reason before you send it again.")
}
