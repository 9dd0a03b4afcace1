// Which versions belong to another history.
import Base
import Testing
import Transactions

@Suite struct VersionPausesTests {
    private var pauses = VersionPauses(before: WallTime(milliseconds: 100))

    init() { pauses.add(WallTime(milliseconds: 200)..<WallTime(milliseconds: 300)) }

    private func at(_ time: UInt64) -> Timestamp { Timestamp(WallTime(milliseconds: time)) }
    private func end(_ version: Timestamp) -> Timestamp? {
        pauses.end(ofForeign: version, safePoint: at(7))
    }

    @Test func aVersionOfAPauseIsForeign() {
        #expect(end(at(1)) == at(100) && end(at(99)) == at(100) && end(at(200)) == at(300))
        #expect(end(.last(of: WallTime(milliseconds: 250))) == at(300))
    }

    @Test func noVersionThatAClientGetsHereIsForeign() {
        let unissued = [at(7), at(200).predecessor, at(300).predecessor, pauses.marking(at(250))]
        for version in [.zero, at(100), at(300), .newest] + unissued {
            #expect(end(version) == nil, "\(version)")
        }
        #expect(pauses.marking(at(150)) == at(150) && pauses.marking(at(250)).wall == at(250).wall)
    }

    @Test func aPollGetsOnlyTheLaterPauses() {
        #expect(pauses.after(at(99)) == pauses && pauses.after(at(300)).bounds.isEmpty)
        #expect(pauses.after(at(100)).bounds == [200, 300])
    }
}
