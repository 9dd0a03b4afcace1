// How often the refusal of another store is logged.
import Base
import Peers
import Replication
import Testing

@Suite struct RefusalNoticesTests {
    @Test func aStoreThatGoesOnAskingIsLoggedOnceAMinute() {
        var notices = RefusalNotices()
        let fault = PeerFault.removed(StoreID(3))
        var lines: [Int] = []
        for second in 0..<180 {
            let now = Instant.origin + .seconds(second)
            // Each connection has another port.
            let unsaid = notices.add(fault, of: nil, at: "10.0.0.3:\(40_000 + second)", at: now)
            if let unsaid { lines.append(unsaid) }
        }
        #expect(lines == [0, 59, 59])
    }

    @Test func eachStoreAndEachReasonIsLogged() {
        var notices = RefusalNotices()
        let now = Instant.origin
        for store in 2...4 {
            #expect(notices.add(.removed(StoreID(UInt32(store))), of: nil, at: "a:1", at: now) == 0)
        }
        #expect(notices.add(.silent, of: nil, at: "a:1", at: now) == 0)
        #expect(notices.add(.silent, of: nil, at: "b:1", at: now) == 0)
        #expect(notices.add(.silent, of: nil, at: "b:2", at: now) == nil)
    }

    /// Strangers may come from any number of addresses.
    @Test func whatIsRememberedIsBounded() {
        var notices = RefusalNotices()
        let lines = (0..<2 * Limits.refusalNoticesKept).count { number in
            notices.add(.silent, of: nil, at: "host\(number):1", at: .origin) != nil
        }
        #expect(lines == Limits.refusalNoticesKept)
        let later = Instant.origin + Limits.refusalNoticeInterval
        #expect(notices.add(.silent, of: nil, at: "new:1", at: later) == 0)
    }
}
