// An estimate is repeated if a flush has ended meanwhile, but not for ever.
import Storage
import Testing

@Suite struct StableTablesTests {
    @Test(arguments: [(flushes: 0, attempts: 1), (1, 2), (100, 3)])
    func aFlushRepeatsTheEstimate(flushes: Int, attempts: Int) throws {
        var made = 0
        let seen = try StableTables.measure {
            UInt64(min(made, flushes))
        } estimate: { inTables in
            made += 1
            return inTables
        }
        #expect(made == attempts && seen == UInt64(attempts - 1))
    }
}
