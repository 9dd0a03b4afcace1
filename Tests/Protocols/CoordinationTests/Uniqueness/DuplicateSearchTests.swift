// The check of a unique index over the rows from before it was enforced.
import Base
import Commands
import Coordination
import Testing
import Transactions

@Suite struct DuplicateSearchTests {
    private let regions: UniqueRegions

    init() throws { regions = try UniqueRegions() }

    private func search(pageSize: Int = 100, afterFirstPage: () throws -> Void = {}) throws
        -> [Key]?
    {
        var search = DuplicateSearch(regions.index, pageSize: pageSize)
        for step in 0..<200 {
            guard let command = search.next() else { break }
            search.receive(try regions.answer(command))
            if step == 0 { try afterFirstPage() }
        }
        #expect(search.hasFailed == (search.violations == nil))
        return search.violations
    }

    @Test(arguments: [1, 2, 100]) func findsDuplicatesAndOddRows(pageSize: Int) throws {
        try regions.set(.maintained)
        try regions.store(.row("a", "x"), .row("a", "x"), .row("z", "x"), .row("n", json: "7"))
        try regions.store(.row("b", json: "{}"), .row("y", json: "{}"), .row("c", "x", seconds: 1))
        try regions.store(.row("d", "v"), .row("d", "w"), .row("x", "v"))
        regions.wait(seconds: 2)
        #expect(try search() == nil)
        try regions.set(.enforced)
        #expect(try search(pageSize: pageSize) == ["a", "n", "z"].map { Key(utf8: $0) })
    }

    @Test func aValueThatMovesIsNoDuplicate() throws {
        try regions.store(.row("a", "x"))
        let found = try search { try regions.store(.noRow("a"), .row("z", "x")) }
        #expect(found == [])
    }

    @Test func goesOnAfterRefusals() throws {
        try regions.store(.row("a", "v"), .row("b", "w"), .row("c", "x"), .row("z", "x"))
        var search = DuplicateSearch(regions.index, pageSize: 1)
        for step in 0..<30 {
            guard let command = search.next() else { break }
            search.receive(try step % 3 == 0 ? .refused(.noLeader) : regions.answer(command))
        }
        #expect(search.violations == ["c", "z"].map { Key(utf8: $0) })
    }

    @Test func endsAfterTenKeys() throws {
        for number in 0..<150 { try regions.store(.row("a\(number)", "x")) }
        #expect(try search()?.count == Limits.violationsListed)
    }
}
