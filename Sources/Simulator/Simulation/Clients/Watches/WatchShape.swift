/// The watches of a world, and the limits of the feed, which are small enough for its few keys.
internal import Base
internal import Transactions

package struct WatchShape: Sendable {
    var clients = 0
    /// The time without watches at the start of a run, in which no region has an index of changes.
    var firstAfter = Duration.zero
    /// The longest that a client keeps a connection, if it leaves at all.
    var stayNanoseconds: UInt64 = 1_000_000_000
    var limits = FeedLimits()

    init() {}

    var summary: String {
        guard clients > 0 else { return "" }
        return "\(clients) watchers after \(firstAfter.wholeMilliseconds) ms, \(limits), "
    }
}

extension Shape {
    mutating func drawWatches(clients: Int, from generator: inout SeededGenerator) {
        watches.clients = clients
        if generator.chance(1, in: 2) { watches.firstAfter = generator.pick(upTo: duration / 3) }
        watches.stayNanoseconds = generator.pick([50, 300, 2_000]) * 1_000_000
        // With the short history a fault ends most watches, and with the long one few.
        if generator.chance(2, in: 3) { historyKept = .seconds(3) }
        watches.limits.shrink(from: &generator)
    }

    /// Many clusters commit only a few transactions between their outages, which leaves a watch or
    /// a backup nothing to miss. So three in four keep their faults, and recover from them quickly.
    mutating func favourCommits(from generator: inout SeededGenerator) {
        clients = min(clients, 2)
        guard generator.chance(3, in: 4) else { return }
        let usual = Shape()
        syncMicroseconds = min(syncMicroseconds, 3_000)
        applyMicroseconds = min(applyMicroseconds, 3_000)
        networkMicroseconds = min(networkMicroseconds, 2_000)
        electionMilliseconds = min(electionMilliseconds, 150)
        downMilliseconds = min(downMilliseconds, 300)
        (lossOfThousand, linkBytesPerSecond) = (lossOfThousand / 10, 0)
        (unsyncedBytesLimit, uncommittedBytes) = (usual.unsyncedBytesLimit, usual.uncommittedBytes)
        commits.lockTimeToLive = min(commits.lockTimeToLive, .milliseconds(350))
        targetedFaultsOfTen = min(targetedFaultsOfTen, 3)
    }
}

extension FeedLimits {
    /// Each limit keeps the value of production in half of the worlds.
    fileprivate mutating func shrink(from generator: inout SeededGenerator) {
        let sizes: [(WritableKeyPath<FeedLimits, Int>, ClosedRange<Int>)] = [
            (\.recentWrites, 1...40), (\.boundBytes, 1...8), (\.recordsScanned, 0...10),
            (\.indexedPerPage, 1...10), (\.inheritedBytes, 0...600), (\.pageBytes, 1...400),
            (\.roundBytes, 1...2_000), (\.answerBytes, 1...500), (\.snapshotEntries, 1...4),
            (\.queuedBytes, 0...1_000), (\.heldBytes, 0...4_000),
        ]
        for (limit, range) in sizes where generator.chance(1, in: 2) {
            self[keyPath: limit] = generator.pick(range)
        }
        if roundBytes < largeBytes, roundBytes.isMultiple(of: 2) {
            encodedInlineBytes = roundBytes / 4
        }
        if answerBytes < largeBytes, answerBytes.isMultiple(of: 2) {
            (wholeAnswerBytes, archivePartBytes) = (answerBytes, 100 + answerBytes)
        }
        changesPerStep = min(changesPerStep, indexedPerPage)
        visitsPerStep = min(visitsPerStep, snapshotEntries)
        if queuedBytes < FeedLimits().queuedBytes { backlogBytes = queuedBytes }
        let periods: [(WritableKeyPath<FeedLimits, Duration>, ClosedRange<Int>)] = [
            (\.pollWait, 20...300), (\.oldAfter, 0...100), (\.progressPause, 10...300),
            (\.lateness, 1...20), (\.leaderWait, 300...2_000),
        ]
        for (limit, range) in periods where generator.chance(1, in: 2) {
            self[keyPath: limit] = .milliseconds(generator.pick(range))
        }
    }
}
