// The checkers of backups and restores, each with histories in which it must fail.
import Base
import Simulation
import Testing

@Suite struct BackupCheckerTests {
    typealias Write = VersionedChange.Write

    static let (a, b) = (Key(utf8: "a"), Key(utf8: "b"))
    static let (one, two) = (Bytes("1".utf8), Bytes("2".utf8))
    static let state = [VersionedEntry(a, one, version: 10), VersionedEntry(b, one, version: 20)]
    /// The source of the backups, and also what a restore of two blocks writes.
    static let log = [
        VersionedChange(writes: [Write(a, version: 10, one)]),
        VersionedChange(writes: [Write(b, version: 20, one)]),
    ]

    func faults(since: UInt64? = nil, newest: UInt64 = 0, _ lines: TakenBackup.Line...) -> Int {
        let backup = TakenBackup(.all, since: since, version: 25, newestBefore: newest, lines)
        return BackupContents([backup], changes: Self.log).violations().count
    }

    @Test func aBackupIsTheStateAtItsVersion() {
        let lines = Self.state.map { TakenBackup.Line.entry($0) }
        #expect(faults(lines[0], lines[1]) == 0)
        #expect(faults(lines[0]) == 1)
        #expect(faults(lines[0], lines[0], lines[1]) == 1)
        #expect(faults(newest: 26, lines[0], lines[1]) == 1)
        #expect(faults(since: 10, .unchanged(Self.a), lines[1]) == 0)
        #expect(faults(since: 10, .unchanged(Self.a), .unchanged(Self.b)) == 1)
    }

    func faults(
        later: [Write] = [], calls: [VersionedCall] = [],
        _ change: (inout RestoreCall) -> Void = { _ in }
    ) -> [String] {
        var restore = RestoreCall(.all, fileVersion: 5, state: Self.state)
        (restore.version, restore.answeredAt) = (25, Instant(nanoseconds: 1))
        change(&restore)
        let changes = Self.log + [VersionedChange(writes: later)]
        return RestoredState([restore], calls: calls, changes: changes).violations().map(\.message)
    }

    func call(_ operation: VersionedRequest.Operation, at version: UInt64) -> VersionedCall {
        VersionedCall(
            VersionedRequest(then: [operation]), from: Instant(nanoseconds: 2),
            .done(version: version, mismatch: nil, []))
    }

    @Test func aRestoreEndsWithTheStateOfItsSource() {
        #expect(faults() == [])
        #expect(
            faults { $0.state[0].value = Self.two } == [
                "after the restore at 25, a is 1, and in the source 2"
            ])
        #expect(faults { $0.state.removeLast() }.count == 1)
    }

    @Test func aCutFileAndOneFromTheFutureDoNotSucceed() {
        #expect(faults { $0.isCut = true }.count == 1)
        #expect(faults { $0.fileVersion = 26 }.count == 1)
        #expect(faults { ($0.fileVersion, $0.ignoresClock) = (26, true) } == [])
    }

    @Test func onlyAnEarlierFileWithoutWritesIsUndated() {
        #expect(faults { ($0.fileVersion, $0.hasMore, $0.wroteNothing) = (26, true, true) } == [])
        #expect(faults { ($0.fileVersion, $0.hasMore) = (26, true) }.count == 1)
        #expect(faults { ($0.fileVersion, $0.wroteNothing) = (26, true) }.count == 1)
    }

    @Test func onlyClientsWriteAfterARestore() {
        let write = Write(Self.a, version: 30, Self.two)
        let put = call(.put(Self.a, Self.two, seconds: nil), at: 30)
        #expect(faults(later: [write], calls: [put]) == [])
        #expect(faults(later: [write]).count == 1)
    }

    @Test func noClientIsServedWithinARestore() {
        #expect(faults(calls: [call(.count(.all), at: 9), call(.count(.all), at: 20)]) == [])
        #expect(faults(calls: [call(.count(.all), at: 15)]).count == 1)
    }

    @Test func noVersionOfAnotherClusterIsRead() {
        #expect(
            faults(calls: [call(.count(.all), at: 9)]) { $0.isOfOtherCluster = true }.count == 1)
    }
}
