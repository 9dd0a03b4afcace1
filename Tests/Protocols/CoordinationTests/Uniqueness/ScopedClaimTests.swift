// Claims in unique indexes with conditions and folders, and rows that are odd already.
import Base
import Commands
import Coordination
import QueryEngine
import Testing
import Transactions

@Suite struct ScopedClaimTests {
    private func violation(_ key: String) -> TransactionOutcome.Failure {
        .notUnique(index: "mail", key: Key(utf8: key))
    }

    @Test func enteringTheConditionClaimsAndLeavingItFrees() throws {
        let gone = IndexColumn(name: Bytes("gone".utf8), type: "bool")
        let regions = try UniqueRegions(where: [IndexCondition(gone, "is_null")])
        let deleted = #"{"mail":"x","gone":true}"#
        try regions.store(.row("a", json: deleted), .row("z", "x"))
        #expect(try regions.decide(.row("b", json: deleted)).writes.claims.isEmpty)
        #expect(try regions.lock(.row("a", "x")).run()?.failure == violation("a"))
        #expect(
            try regions.lock(.row("a", "x"), .row("z", json: deleted)).run()?.isCommitted == true)
        let odd = try regions.ruling(of: .row("b", json: #"{"gone":1}"#))
        #expect(odd == .failed(.notIndexable(index: "mail", key: Key(utf8: "b"))))
    }

    @Test func aClaimAsksAllRegionsOfItsFolderAndNoOthers() throws {
        let regions = try UniqueRegions(isPerFolder: true)
        try regions.store(.row("a/1", "x"), .row("m/9", "x"), .row("z/1", "y"), .row("z", "v"))
        let claims = try regions.decide(.row("b/1", "x")).writes.claims
        #expect(claims.map(\.keys) == [KeyRange(prefix: Key(utf8: "b/"))])
        #expect(try regions.lock(.row("b/1", "x"), .row("z/2", "x")).run()?.isCommitted == true)
        #expect(try regions.lock(.row("m/1", "x")).run()?.failure == violation("m/1"))
        #expect(try regions.lock(.row("c", "v")).run()?.failure == violation("c"))
        // The parts have claims for different folders.
        let both = try regions.lock(.row("c/1", "y"), .row("z/3", "y"))
        #expect(try both.run()?.failure == violation("z/3"))
        let twice = try regions.lock(.row("m/1", "w"), .row("m/8", "w"))
        #expect(try twice.run()?.failure != nil)
    }

    @Test func aStoredOddRowMayStayOdd() throws {
        let regions = try UniqueRegions(stage: .maintained)
        try regions.store(.row("a", json: #"{"mail":1}"#), .row("b", "x"))
        try regions.set(.enforced)
        #expect(try regions.decide(.row("a", json: #"{"mail":1,"n":2}"#)).writes.claims.isEmpty)
        let odd = try regions.ruling(of: .row("b", json: #"{"mail":1}"#))
        #expect(odd == .failed(.notIndexable(index: "mail", key: Key(utf8: "b"))))
        #expect(try regions.lock(.row("a", "x")).run()?.failure == violation("a"))
    }
}
