// The choice of traced requests, and the limits of the spans that wait for a collector.
import Base
import Telemetry
import Testing

@Suite struct TraceTests {
    private static let ids = "4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7"

    private func sample(_ parents: String..., states: [String] = []) -> TraceContext? {
        var sampler = TraceSampler(partsPerMillion: 1_000_000)
        return sampler.sample(
            parents: parents.map { Bytes($0.utf8) }, states: states.map { Bytes($0.utf8) })
    }

    @Test func theLowestFlagOfAValidParentDecides() {
        #expect(sample("00-\(Self.ids)-03")?.parentID == [0, 240, 103, 170, 11, 169, 2, 183])
        #expect(sample("cc-\(Self.ids)-01-later-parts")?.traceID.count == 16)
        #expect(sample("00-\(Self.ids)-02") == nil)
        #expect(sample("00-\(Self.ids)-01", "00-\(Self.ids)-01") == TraceContext())
    }

    @Test(arguments: [
        "", "ff-\(ids)-01", "00-\(ids)-01-", "00-\(ids)-1", "cc-\(ids)-01.", "0g-\(ids)-01",
        "00-\(ids.uppercased())-01", "00-\(ids.prefix(33))0000000000000000-01",
        "00-\(String(repeating: "0", count: 32))\(ids.suffix(17))-01",
    ])
    func anInvalidParentBeginsANewTrace(_ parent: String) {
        #expect(sample(parent, states: ["a=1"]) == TraceContext())
    }

    @Test func theStateKeepsWholeEntriesOfASCII() {
        let (parent, long) = ("00-\(Self.ids)-01", "c=" + String(repeating: "x", count: 510))
        #expect(sample(parent, states: ["a=1", "", "b=2", long])?.state == Bytes("a=1,b=2".utf8))
        #expect(sample(parent, states: [long])?.state.count == 512)
        #expect(sample(parent, states: ["a=ä"])?.state == [])
    }

    @Test(arguments: [(0, 0...0), (100_000, 900...1_100)])
    func theRatioDecidesWithoutAParent(_ share: Int, _ expected: ClosedRange<Int>) {
        var sampler = TraceSampler(partsPerMillion: share)
        let count = (0..<10_000).count { _ in sampler.sample(parents: [], states: []) != nil }
        #expect(expected.contains(count))
    }

    @Test func aHungCollectorCostsBoundedWorkAndMemory() {
        var queue = SpanQueue()
        let spans = Bytes(repeating: 1, count: 1_024)
        for request in 0..<20_000 {
            if queue.admit(spanCount: 2, at: .origin + .microseconds(500 * request)) {
                queue.add(spans, spanCount: 2)
            }
            if request == 0 { #expect(queue.begin() == spans) }
        }
        #expect(queue.byteCount == SpanQueue.bytesMax)
        #expect(queue.dropped == [.rate: 20_000, .queue: 2 * (10_000 - 4_096)])
        #expect(queue.finish(.accepted(rejectedSpans: 1)) == .zero)
        #expect(queue.exported == 1 && queue.dropped[.collector] == 1)
        #expect(queue.begin()?.count == SpanQueue.batchBytes)
    }

    @Test(arguments: [301, 400, 401, 413, 429, 500, 502, 503, 504])
    func onlyTheStatusesOfTheProtocolAreRepeated(_ status: Int) {
        var (queue, pauses) = (SpanQueue(), [Int64]())
        queue.add([1], spanCount: 1)
        for _ in 0..<20 where queue.begin() != nil {
            let pause = queue.finish(.refused(status: status, retryAfter: .seconds(3)))
            pauses.append(pause.components.seconds)
        }
        #expect(pauses == (status == 429 || status > 500 ? [3, 3, 4, 8, 16, 32, 1] : [1]))
        #expect(queue.dropped == [.collector: 1] && queue.byteCount == 0)
    }

    @Test func aPartialSuccessNamesItsLoss() throws {
        #expect(try OTLP.rejectedSpans(in: []) == 0)
        #expect(try OTLP.rejectedSpans(in: [0x0A, 5, 0x12, 1, 0x78, 0x08, 7]) == 7)
    }
}
