// A node must not start with settings that the planner refuses.
import Base
import Placement
import Settings
import Testing

@Suite struct SettingLimitsTests {
    @Test func theLimitsOfTheFlagsAreThoseOfThePlanner() {
        #expect(ServeSettings.replicasMax == Limits.replicasMax)
        #expect(ServeSettings.labelsMax == Limits.labelsPerStore)
        #expect(ServeSettings.labelBytesMax == Limits.labelBytes)
    }
}
