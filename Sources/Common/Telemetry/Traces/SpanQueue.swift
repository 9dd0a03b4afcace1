/// The encoded spans that wait for the collector, and the decision when to send them again.
///
/// Clients choose which requests are traced, and the collector may hang. So both the rate and the
/// bytes are limited, and the rest is dropped and counted.
package import Base

package struct SpanQueue: Sendable {
    package enum Outcome: Hashable, Sendable {
        case accepted(rejectedSpans: Int)
        case refused(status: Int, retryAfter: Duration?)
        case unanswered
    }

    package enum Loss: String, CaseIterable, Hashable, Sendable {
        case rate, queue, collector
    }

    private struct Batch {
        var bytes: Bytes
        var spanCount: Int
        var attempts = 0
    }

    /// Encoding so many takes a few milliseconds.
    package static let requestsPerSecond = 1_000
    /// Including the batch in flight: about ten seconds at that rate.
    package static let bytesMax = 4 << 20
    /// Below the default limits of collectors and of nginx.
    package static let batchBytes = 512 << 10
    /// The pauses between them double from a second, so they outlast a collector's restart.
    package static let attemptsMax = 7
    /// The longest `Retry-After` that is followed.
    package static let pauseMax = Duration.seconds(300)

    private var batches: [Batch] = []
    private var second = (end: Instant.origin, requests: 0)
    package private(set) var byteCount = 0
    package private(set) var exported = 0
    package private(set) var dropped: [Loss: Int] = [:]

    package init() {}

    /// Returns whether the spans of a request may be encoded and added.
    package mutating func admit(spanCount: Int, at now: Instant) -> Bool {
        if now >= second.end { second = (now + .seconds(1), 0) }
        second.requests += 1
        guard second.requests > Self.requestsPerSecond else { return true }
        dropped[.rate, default: 0] += spanCount
        return false
    }

    package mutating func add(_ spans: Bytes, spanCount: Int) {
        guard byteCount + spans.count <= Self.bytesMax else {
            return dropped[.queue, default: 0] += spanCount
        }
        byteCount += spans.count
        guard let last = batches.indices.last, batches[last].attempts == 0,
            batches[last].bytes.count + spans.count <= Self.batchBytes
        else { return batches.append(Batch(bytes: spans, spanCount: spanCount)) }
        batches[last].bytes += spans
        batches[last].spanCount += spanCount
    }

    /// Returns the spans to send, whose outcome goes to `finish`; nil if none wait.
    package mutating func begin() -> Bytes? {
        guard !batches.isEmpty else { return nil }
        batches[0].attempts += 1
        return batches[0].bytes
    }

    /// Returns the pause before the next `begin`.
    package mutating func finish(_ outcome: Outcome) -> Duration {
        let batch = batches[0]
        let mayRepeat = batch.attempts < Self.attemptsMax
        let backoff = Duration.seconds(1 << (batch.attempts - 1))
        var lost = batch.spanCount
        switch outcome {
        case .accepted(let rejected): lost = min(rejected, lost)
        case .unanswered where mayRepeat: return backoff
        case .refused(let status, let wish)
        where mayRepeat && [429, 502, 503, 504].contains(status):
            return min(max(wish ?? .zero, backoff), Self.pauseMax)
        case .unanswered, .refused: break
        }
        exported += batch.spanCount - lost
        dropped[.collector, default: 0] += lost
        byteCount -= batches.removeFirst().bytes.count
        return batches.count > 1 ? .zero : .seconds(1)
    }

    package func measure(into scrape: inout Scrape) {
        scrape.add(.spansExported, UInt64(exported))
        for loss in Loss.allCases {
            scrape.add(.spansDropped, UInt64(dropped[loss] ?? 0), [loss.rawValue])
        }
    }
}
