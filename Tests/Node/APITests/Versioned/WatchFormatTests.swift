// The parameters of a watch, and the bytes of its events.
import API
import Base
import Testing
import Transactions

@Suite struct WatchFormatTests {
    private func route(_ target: String, _ fields: [HeaderName: String] = [:])
        -> Result<WatchRequest?, Problem>
    {
        var headers = RequestHeaders()
        for (name, value) in fields { headers.append(name, Bytes(value.utf8)) }
        let request = Request(method: .get, target: Bytes(target.utf8), headers: headers)
        return Router().route(request, generatedID: []).result.map {
            if case .watch(let watch) = $0 { watch } else { nil }
        }
    }

    @Test(arguments: [
        ("/v1/watch?since=1&initial=true", ProblemCode.invalidArgument),
        ("/v1/watch?key=a&prefix=a", .invalidArgument), ("/v1/watch?since=now", .invalidArgument),
        ("/v1/watch?start=a&end=a", .invalidRange), ("/v1/watch?key=", .keyEmpty),
        ("/v1/watch?or_key=", .keyEmpty), ("/v1/watch?or_prefix_base64=*", .invalidBase64),
        ("/v1/watch?key=a" + String(repeating: "&or_key=b", count: 64), .invalidArgument),
        ("/v1/watch?wait_seconds=1", .unknownParameter),
        ("/v1/changes?initial=true", .unknownParameter),
        ("/v1/changes?wait_seconds=601", .invalidArgument),
    ])
    func refusals(target: String, code: ProblemCode) {
        #expect { try route(target).get() } throws: { ($0 as? Problem)?.code == code }
    }

    @Test func aBrowserResumesWithItsLastEvent() throws {
        let watch = try route("/v1/watch?key=a&initial=true", [.lastEventID: "7"]).get()
        #expect(watch?.since == Timestamp(rawValue: 7) && watch?.isInitial == false)
        #expect(watch?.ranges == [KeyRange(only: Key(utf8: "a"))] && watch?.format.form == .events)
        #expect(throws: Problem.self) { try route("/v1/watch", [.lastEventID: "x"]).get() }
        let lines = try route("/v1/watch", [.accept: "application/x-ndjson"]).get()
        #expect(lines?.format.form == .lines && lines?.ranges == [.all])
    }

    private static let changes: [Change] = {
        var put = Change(.put, at: .init(Timestamp(rawValue: 8), Key(utf8: "a\n\nid: 1")))
        put.value = [0xFF]
        var delete = Change(.delete, at: .init(Timestamp(rawValue: 9), Key(utf8: "b")))
        delete.previous = VersionedValue(value: [0x31], version: Timestamp(rawValue: 2))
        return [put, delete]
    }()

    @Test func noKeyCanEndAnEvent() {
        var format = WatchFormat(.events)
        format.detail.hasPrevious = true
        let text = String(decoding: format.commits(Self.changes), as: UTF8.self)
        let put = #"{"kind":"put","key":"a\n\nid: 1","value_base64":"/w=="}"#
        let delete = #"{"kind":"delete","key":"b","previous":{"value":"1","version":"2"}}"#
        let events = [(8, put), (9, delete)].map { version, change in
            "event: commit\nid: \(version)\n"
                + #"data: {"event":"commit","version":"\#(version)","changes":[\#(change)]}"#
                + "\n\n"
        }
        #expect(text == events.joined())
    }

    @Test func aFullResponseEndsBeforeItsNextCommit() {
        var format = WatchFormat(.answer(wait: .zero, isPretty: false))
        format.detail.hasValues = false
        let response = format.answer(
            Self.changes, through: Timestamp(rawValue: 20), byteLimit: 1, requestID: [])
        let commit = #"{"version":"8","changes":[{"kind":"put","key":"a\n\nid: 1"}]}"#
        #expect(response.body == Bytes((#"{"commits":[\#(commit)],"version":"8"}"# + "\n").utf8))
    }
}
