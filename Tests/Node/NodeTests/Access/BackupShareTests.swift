// The size and the time of the pages of a backup whose token has limits.
import API
import Base
import Node
import Testing
import TokenRules

@Suite struct BackupShareTests {
    private func token(work: UInt64? = nil, bytes: UInt64? = nil) -> Token {
        var terms = TokenTerms(role: .backup)
        (terms.workPerSecond, terms.bytesPerSecond) = (work, bytes)
        return .named("saver", terms)
    }

    @Test func onlyAnArchiveKeepsToTheLimitOfBytes() {
        #expect(BackupShare(of: token(), isOfArchive: true) == nil)
        #expect(BackupShare(of: token(bytes: 1), isOfArchive: false) == nil)
        let usual = BackupShare(of: token(work: .max, bytes: 1), isOfArchive: false)
        #expect(usual?.entryLimit == Limits.entriesPerBackupPage)
    }

    /// Each entry costs one unit of work and 100 bytes, and both limits allow 200 a second.
    @Test(arguments: [true, false])
    func aBackupUsesItsRateAndLeavesNoDebt(limitsWork: Bool) throws {
        let saver = limitsWork ? token(work: 200) : token(bytes: 20_000)
        var share = try #require(BackupShare(of: saver, isOfArchive: true))
        var (meter, now, entries) = (TokenMeter(cores: 1), accessTime(0).instant, 0)
        for _ in 0..<1_000 where now < accessTime(60_000).instant {
            entries += share.entryLimit
            meter.charge(saver, work: share.entryLimit, at: now)
            meter.charge(saver, byteCount: 100 * share.entryLimit, at: now)
            share.noteBlock(byteCount: 100 * share.entryLimit)
            var probe = meter
            try probe.admit(saver, weight: 1, byteCount: 0, at: now)
            #expect(probe.endOfDebt(of: saver, at: now) == nil)
            now = share.nextRead(by: meter, at: now)
        }
        #expect(11_900...12_100 ~= entries)
    }
}
