// The heartbeats of many groups are due at few instants.
import Base
import Raft
import Testing

@Suite struct SharedHeartbeatTests {
    @Test func groupsShareThreeInstantsAndNoHeartbeatIsLate() {
        var settings = RaftSettings()
        settings.sharesHeartbeats = true
        var instants: Set<Instant> = []
        for milliseconds in 0..<150 {
            let now = Instant.origin + .seconds(3) + .milliseconds(milliseconds)
            let next = settings.heartbeat(after: now)
            #expect(next > now + .milliseconds(100) && next <= now + .milliseconds(150))
            let late = next + .milliseconds(1)
            #expect(settings.heartbeat(after: late) == next + .milliseconds(150))
            instants.insert(next)
        }
        #expect(instants.count == 3)
    }
}
