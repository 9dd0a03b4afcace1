/// The counters and histograms of one gateway.
internal import API
internal import Base
internal import Commands
package import Telemetry

package struct GatewayCounters: Sendable {
    /// One route's answers to one method. Few statuses each, so a short list beats a dictionary.
    private struct Answers: Sendable {
        var byStatus: [(status: Int, count: UInt64)] = []
        var durations = Histogram(.requestDuration)

        mutating func count(_ status: Int, nanoseconds: UInt64) {
            durations.observe(nanoseconds)
            for index in byStatus.indices where byStatus[index].status == status {
                byStatus[index].count += 1
                return
            }
            byStatus.append((status, 1))
        }
    }

    private static let methods = Method.allCases.count
    /// By route, then method.
    private var answers = [Answers?](
        repeating: nil, count: Route.allCases.count * methods)
    private var problems: [ProblemCode: UInt64] = [:]
    /// Apart from the other problems, because a dictionary hashes the code's text each time, and a
    /// missing key is as common as a found one.
    private var keysNotFound: UInt64 = 0
    var requestSize = Histogram(.size)
    private var responseSize = Histogram(.size)
    /// Requests whose client left before the answer.
    var cancelled: UInt64 = 0
    /// The result of a run that was sent to another store. The raw values are metric labels and
    /// must not change.
    enum Forwarding: String, CaseIterable, Hashable, Sendable {
        case answered
        /// The other store refused every command.
        case refused
        /// Its connection broke before it had answered.
        case lost
        /// The deadline passed before the reply.
        case expired
    }

    /// Completed reads that were refused because too many large responses were queued.
    var answersRefused: UInt64 = 0
    var commits = CommitCounters()
    var watchDelay = Histogram(.requestDuration)
    var watchCommits: UInt64 = 0
    var jwts: (accepted: UInt64, refused: UInt64) = (0, 0)

    init() {}

    // Hot path: once per request.
    mutating func count(
        _ context: ExchangeContext, _ response: Response, streamedBytes: Int = 0,
        nanoseconds: UInt64
    ) {
        let place = context.route.ordinal * Self.methods + context.method.ordinal
        if answers[place] == nil { answers[place] = Answers() }
        answers[place]?.count(response.status, nanoseconds: nanoseconds)
        responseSize.observe(UInt64(response.body.count + streamedBytes))
        switch response.problem {
        case nil: break
        case .keyNotFound: keysNotFound += 1
        case let code?: problems[code, default: 0] += 1
        }
    }

    fileprivate func measure(into scrape: inout Scrape) {
        for route in Route.allCases {
            for method in Method.allCases {
                let place = route.ordinal * Self.methods + method.ordinal
                guard let answers = answers[place] else { continue }
                for (status, count) in answers.byStatus {
                    scrape.add(
                        .httpRequests, count, [route.template, method.name, String(status)])
                }
                scrape.add(
                    .httpRequestDuration, answers.durations, [route.template, method.name])
            }
        }
        for code in ProblemCode.allCases {
            let count = code == .keyNotFound ? keysNotFound : problems[code] ?? 0
            scrape.add(.errors, count, [code.rawValue])
        }
        scrape.add(.httpRequestSize, requestSize)
        scrape.add(.httpResponseSize, responseSize)
        scrape.add(.requestsCancelled, cancelled)
        commits.measure(into: &scrape)
        scrape.add(.watchDelay, watchDelay)
        scrape.add(.watchCommits, watchCommits)
        scrape.add(.jwtVerifications, jwts.accepted, ["accepted"])
        scrape.add(.jwtVerifications, jwts.refused, ["refused"])
        scrape.add(.overloaded, answersRefused, [Refusal.Resource.largeAnswers.label])
    }
}

extension Gateway {
    package func measure(into scrape: inout Scrape) {
        counters.measure(into: &scrape)
        open.measure(into: &scrape)
        ledger.measure(into: &scrape)
        scrape.add(.leaderWaits, deliveries.leaderWaits)
        for result in GatewayCounters.Forwarding.allCases {
            scrape.add(.forwarded, deliveries.forwarded[result] ?? 0, [result.rawValue])
        }
        scrape.add(.backupLastSuccess, backups.lastSuccess.milliseconds / 1_000)
        scrape.add(.archiveStored, backups.archivedThrough.milliseconds / 1_000)
        scrape.add(.httpRequestsInFlight, UInt64(requests.count))
        scrape.add(.httpStreamsOpen, UInt64(streams.count))
        scrape.add(.watchesOpen, UInt64(watches.count))
    }
}
