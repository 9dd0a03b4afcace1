/// The clients of a world with indexes, and steps so small that its few rows need many.
internal import Base
internal import Coordination
internal import Transactions

struct IndexShape: Sendable {
    var roles: [IndexClients.Role] = []
    var keysPerPrefix = 4
    /// How many values the rows compete for under a unique index.
    var mailCount = 8
    /// How many writers race for one value after all faults.
    var rivalCount = 4
    var hasOddRows = false
    var hasOpenWrites = false
    /// Whether keys lie in folders, and most indexes have conditions or folders.
    var hasScopes = false
    /// The longest pause of a writer or a reader.
    var pause = Duration.milliseconds(40)
    /// The longest that an index stays after it is ready.
    var lifetime = Duration.seconds(3)
    var pace = IndexCoordinator.Pace()

    var summary: String {
        guard !roles.isEmpty else { return "" }
        return "\(roles.count) clients of indexes, \(keysPerPrefix) keys per prefix, "
            + "\(mailCount) mails, " + (hasOddRows ? "odd rows, " : "")
            + (hasScopes ? "conditions and folders, " : "")
    }
}

extension Shape {
    mutating func drawIndexes(from generator: inout SeededGenerator) {
        indexes.roles = [.reader, .reader] + repeatElement(.writer, count: generator.pick(2...4))
        indexes.roles += repeatElement(.keeper(isUnique: false), count: generator.pick(1...2))
        if generator.chance(3, in: 4) {
            let count = generator.pick([1, 1, 2])
            indexes.roles += [.lessee] + repeatElement(.keeper(isUnique: true), count: count)
        }
        indexes.keysPerPrefix = generator.pick([1, 2, 4, 8])
        indexes.mailCount = indexes.keysPerPrefix * generator.pick([2, 4, 12])
        indexes.hasOddRows = generator.chance(1, in: 2)
        indexes.hasOpenWrites = generator.chance(1, in: 3)
        // Its writers do not expect a refusal for their size.
        if indexes.hasOpenWrites { open.limits.keys = OpenLimits().keys }
        indexes.pause = .milliseconds(generator.pick([20, 50, 80, 120]))
        indexes.lifetime = duration * generator.pick([1, 4, 8]) / 2
        indexes.pace.pageSize = generator.pick([2, 3, 100])
        indexes.pace.pause = .milliseconds(generator.pick([20, 100]))
        indexes.pace.calls = generator.pick([1, 8, 8])
        readerLimits.visitsPerSectionStep = generator.pick([3, 8, 20, 1_000])
        if generator.chance(1, in: 2) {
            readerLimits.versionsPerQueryStep = generator.pick([4, 12, 50, 200])
        }
        // The other clients are reduced, because they would take most of the simulation's time.
        (clients, thinkMicroseconds) = (1, max(thinkMicroseconds, 50_000))
        // The limit stays at its default, because `checkBounds` knows the size of the largest write
        // only without its index entries.
        if nodeCount == 1 { unsyncedBytesLimit = Shape().unsyncedBytesLimit }
        if !splits.keys.isEmpty { drawIndexBorders(from: &generator) }
        indexes.rivalCount = generator.pick([4, 4, 4, 12])
        indexes.hasScopes = generator.chance(1, in: 2)
        indexes.roles += repeatElement(.matcher, count: generator.pick(1...2))
        guard indexes.hasScopes else { return }
        let inFolders = [Key(utf8: "x/a2"): "x/a/2", Key(utf8: "x/b2"): "x/b/2"]
        splits.versionedKeys = splits.versionedKeys.map { inFolders[$0].map(Key.init(utf8:)) ?? $0 }
    }

    private mutating func drawIndexBorders(from generator: inout SeededGenerator) {
        // The borders lie inside the indexed prefixes, and at both of their ends.
        let borders = ["x/", "x/a2", "x/b", "x/b1", "x/b2", "x/c", "x/c1", "x0"]
        let count = max(splits.keys.count, splits.versionedKeys.count)
        splits.versionedKeys = borders.shuffled(using: &generator).prefix(count).map {
            Key(utf8: $0)
        }
        splits.keys = [splits.keys[0]]
        // Most splits come after the first builds.
        if generator.chance(3, in: 4) {
            splits.everyMilliseconds = max(splits.everyMilliseconds, 200)
        }
    }
}
