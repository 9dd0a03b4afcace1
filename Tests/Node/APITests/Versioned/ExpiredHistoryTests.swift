// The advice for a state that is older than the history depends on the request.
import API
import Base
import Commands
import Testing
import Transactions

@Suite struct ExpiredHistoryTests {
    @Test(arguments: [
        ("/v1/undo", false), ("/v1/version?age_seconds=9", false), ("/v1/scan", true),
    ])
    func theRefusalNamesTheOldestTime(target: String, hasCursor: Bool) throws {
        var request = Request(
            method: target == "/v1/undo" ? .post : .get, target: Bytes(target.utf8))
        request.headers.append(.contentType, Bytes("application/json".utf8))
        request.body = Bytes(#"{"all":true,"time":"2020-01-01T00:00:00Z"}"#.utf8)
        guard case .commands(let raw) = try Router().route(request, generatedID: []).result.get()
        else {
            throw Problem(.internal, "\(target) concerns keys")
        }
        let oldest = Timestamp(WallTime(milliseconds: 1_800_000_000_000)).rawValue
        let response = respond(
            to: raw, with: [.refused(.versionExpired(oldest: oldest))], requestID: [])
        let text = String(decoding: response.body, as: UTF8.self)
        #expect(response.status == 410 && text.contains("2027-01-15T08:00:00"), "\(text)")
        #expect(text.contains("cursor") == hasCursor)
        #expect(text.contains("history_seconds") != hasCursor)
    }
}
