// When a disk counts as slow: syncs of its log, one after the other, as text.
import Base
import Node
import Raft
import Testing

@Suite struct SyncPaceTests {
    /// `600` a sync that took so many milliseconds, `600*` one that was looked at 100 times
    /// meanwhile, `+5000` so long without any, `install 9000` a snapshot that a write waited for.
    private func isSlow(_ events: String) -> Bool {
        var pace = SyncPace()
        var now = Instant.origin + .seconds(100)
        var number: UInt64 = 0
        var isSnapshot = false
        for event in events.split(separator: " ") {
            if event == "install" {
                isSnapshot = true
                continue
            }
            let isWatched = event.hasSuffix("*")
            let time = Duration.milliseconds(Int64(event.filter(\.isNumber)) ?? 0)
            guard !event.hasPrefix("+") else {
                now = now + time
                pace.look(at: now)
                continue
            }
            number += 1
            let snapshot = SnapshotIdentity(position: .start, membership: Membership())
            let write = LogWrite(
                token: DurabilityToken(number: number), snapshot: isSnapshot ? snapshot : nil,
                firstIndex: 1)
            isSnapshot = false
            pace.began(write, at: now)
            for _ in 0..<(isWatched ? 100 : 0) {
                now = now + time / 100
                pace.look(at: now)
            }
            if !isWatched { now = now + time }
            pace.ended(write.token, at: now)
        }
        return pace.slowSince != nil
    }

    @Test(arguments: [
        ("5 5 5 5", false), ("600", false), ("499 499 499 499", false),
        ("600 600 600", true), ("600 5 5 600 5 600", true),
        // Now and then is what any disk does.
        ("600 +6000 600 +6000 600", false),
        // One that does not come back, and one during which the whole process stood still.
        ("1800*", true), ("60000", false),
        // It does not change its mind with each burst.
        ("600 600 600 +20000 5 5", true), ("600 600 600 +20000 600 +20000", true),
        ("600 600 600 +31000", false),
        ("install 9000*", false), ("install 9000* 600 600 600", true),
    ])
    func aDiskIsSlow(_ events: String, _ expected: Bool) {
        #expect(isSlow(events) == expected)
    }

    /// What waits for the sync before it has not begun.
    @Test func aQueueIsNoSlowSync() {
        var pace = SyncPace()
        var now = Instant.origin
        func write(_ number: UInt64) -> LogWrite {
            LogWrite(token: DurabilityToken(number: number), firstIndex: 1)
        }
        pace.began(write(1), at: now)
        for number in UInt64(2)...20 {
            pace.began(write(number), at: now)
            now = now + .milliseconds(300)
            pace.ended(DurabilityToken(number: number - 1), at: now)
        }
        #expect(pace.slowSince == nil)
    }
}
