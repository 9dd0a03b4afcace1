// The sections of a region under definitions, splits, merges and recoveries, and the order of work.
import Base
import Node
import QueryEngine
import Testing
import Transactions

extension Part {
    /// An index on the member `n`.
    static func index(_ id: UInt64, _ prefix: String = "p/") throws -> IndexDefinition {
        try IndexDefinition(
            id: Timestamp(rawValue: id), name: "i\(id)", prefix: key(prefix),
            columns: [IndexColumn(name: Bytes("n".utf8), type: "int64")])
    }
}

@Suite struct SectionChangesTests {
    private let border = Part.key("p/m")

    /// Complete sections with the ids 1, 2, and so on.
    private func built(_ prefixes: String...) throws -> IndexSections {
        var sections = IndexSections()
        sections.revision = Timestamp(rawValue: 9)
        for (id, prefix) in zip(UInt64(1)..., prefixes) {
            var section = IndexSection(try Part.index(id, prefix), keys: .all)
            section.backlog = nil
            sections.all.append(section)
        }
        return sections
    }

    @Test func onlyTheKeysOfChangedIndexesHaveToWait() throws {
        let old = try built("a/", "p/")
        var new = old
        new.follow(old.all.map { IndexSection($0.definition, keys: .all) })
        #expect(new == old && new.keys(differingFrom: old) == nil && new.unfinished.isEmpty)
        new.follow([old.all[0], IndexSection(try Part.index(2), keys: .all, stage: .enforced)])
        #expect(new.keys(differingFrom: old) == Part.keys("p/", "p0") && new.unfinished.isEmpty)
        new.follow([old.all[1], IndexSection(try Part.index(3), keys: Part.keys("x", "y"))])
        #expect(new.all.map(\.stage) == [.removing, .maintained])
        #expect(new.keys(differingFrom: old) == Part.keys("a/", "a0"))
        #expect(new.unfinished.keys.map(\.rawValue) == [1])
    }

    @Test func aSplitBetweenPrefixesNeedsNoPreparation() throws {
        let sections = try built("a/", "p/")
        let halves = try #require(sections.divided(after: Part.keys("", "p/")))
        #expect(halves.lower.all == [sections.all[0]] && halves.upper.all == [sections.all[1]])
        #expect([halves.lower, halves.upper].map(\.revision.rawValue) == [9, 9])
        #expect(sections.divided(after: Part.keys("", ""))?.upper == sections)
    }

    @Test func aSplitWaitsForEveryUpperHalfAlsoOfALaterIndex() throws {
        var sections = try built("p/")
        let lower = KeyRange(end: border)
        #expect(sections.divided(after: lower)?.lower == nil)
        sections.prepareSplit(at: border, isAutomatic: false)
        #expect(!sections.isSplitPrepared && sections.unfinished.isEmpty)
        #expect(sections.divided(after: .all)?.lower == sections)
        sections.all[1].backlog = nil
        sections.follow([sections.all[0], IndexSection(try Part.index(2), keys: .all)])
        #expect(sections.divided(after: lower)?.lower == nil)
        sections.all[3].backlog = nil
        #expect(sections.divided(after: Part.keys("", "a"))?.lower == nil)
        let halves = try #require(sections.divided(after: lower))
        #expect(halves.lower.all.map(\.keys) == Array(repeating: Part.keys("p/", "p/m"), count: 2))
        #expect(halves.upper.all.map(\.keys) == Array(repeating: Part.keys("p/m", "p0"), count: 2))
        #expect(halves.lower.all[0].sweep != nil && halves.upper.border == nil)
    }

    @Test func aMergeWithoutEntriesBuildsEachIndexAgainAtItsLatestStage() throws {
        let early = try built("p/", "q/", "r/")
        var late = early
        late.revision = Timestamp(rawValue: 12)
        let enforced = IndexSection(try Part.index(1), keys: .all, stage: .enforced)
        late.follow([enforced])
        late.all.removeLast()
        var unrelated = IndexSections()
        unrelated.revision = late.revision
        let sources = [early, late, IndexSections()].map { ($0, KeyRange.all) }
        let merged = IndexSections(
            merging: sources + [(unrelated, Part.keys("x", "y"))], keys: .all, hasEntries: false)
        #expect(merged.all == [enforced] && merged.revision == late.revision)
    }

    private func half(_ keys: KeyRange) throws -> (sections: IndexSections, keys: KeyRange) {
        var sections = try built()
        sections.all = [IndexSection(try Part.index(1), keys: keys)]
        sections.all[0].backlog = nil
        return (sections, keys)
    }

    @Test func theFirstSectionGrowsOverTheOthersWhichServeMeanwhile() throws {
        let sources = [try half(KeyRange(end: border)), try half(KeyRange(start: border))]
        var merged = IndexSections(merging: sources, keys: .all, hasEntries: true)
        #expect(merged.all.map(\.keys) == [Part.keys("p/", "p0"), Part.keys("p/m", "p0")])
        #expect(merged.all[0].backlog == Key(VersionedSpace.prefix(of: border)))
        #expect(merged.unfinished.isEmpty && merged.isJoining && merged.surplusKeys == nil)

        merged.all[0].backlog = nil
        merged.removeSurplus(in: Part.keys("p/", "p/m"))
        merged.removeSurplus(in: try #require(merged.surplusKeys))
        #expect(merged.all.map(\.stage) == [.maintained, .removing] && merged.unfinished.isEmpty)
        #expect(merged.surplusKeys == nil && merged.isJoining && !merged.isSettled)
        merged.all.removeLast()
        #expect(merged.isSettled)
    }

    @Test(arguments: [0, 9] as [UInt64])
    func aSourceWithoutTheIndexHasNotBuiltItOrHasRemovedIt(revision: UInt64) throws {
        var other = IndexSections()
        other.revision = Timestamp(rawValue: revision)
        let sources = [(other, KeyRange(end: border)), try half(KeyRange(start: border))]
        let merged = IndexSections(merging: sources, keys: .all, hasEntries: true)
        #expect(
            merged.all.map(\.stage) == (revision == 0 ? [.maintained, .maintained] : [.removing]))
        #expect(merged.unfinished.count == 1)
    }

    @Test func aRecoveryKeepsOnlyTheRemovalOfTheRegionsOwnEntries() throws {
        var sections = try built("p/")
        sections.prepareSplit(at: border, isAutomatic: true)
        let rest = sections.abandoned(in: Part.keys("p/f", "z"))
        #expect(rest.all.map(\.keys.start) == [border] && rest.all[0].stage == .removing)
        #expect(rest.border == nil && rest.revision == .zero)
    }

    @Test func sectionsTakeTurnsAndAFullDiskStopsOnlyBuilds() throws {
        var sections = try built("a/")
        sections.follow([IndexSection(try Part.index(2), keys: .all)])
        var builder = SectionBuilder(pause: .seconds(1))
        builder.note(sections, at: .origin)
        func step(at milliseconds: Int) -> String? {
            let now = Part.instant(milliseconds)
            builder.wake(sections, at: now)
            guard builder.phase == .awaitingCleanup else { return nil }
            builder.noteCleanupPaused()
            defer { builder.end(hasFailed: false, at: now) }
            return builder.begin(among: sections, at: now)?.definition.name
        }
        #expect([step(at: 0), step(at: 0)] == ["i2", "i1"])
        builder.noteFullDisk(at: .origin)
        #expect([step(at: 0), step(at: 0)] == ["i1", "i1"])
        sections.all.removeFirst()
        #expect(step(at: 1) == nil)
        #expect(builder.deadline == Part.instant(1_000))
        #expect(step(at: 1_000) == "i2")
        sections.all[0].backlog = nil
        #expect(step(at: 1_000) == nil)
        #expect(builder.deadline == nil)
    }

    @Test func theRegionsOfACoreReadOneAtATime() {
        var turns = BuildTurns()
        let taken = [4, 5, 6].map { turns.take(for: $0) }
        let passed = (0..<3).map { _ in turns.pass() }
        let isFreeAgain = turns.take(for: 4)
        #expect(taken == [true, false, false] && passed == [5, 6, nil] && isFreeAgain)
    }
}
