// When a leader first contacts a learner.
import Testing

@Suite struct NewLearnerTests {
    @Test func aNumberedGroupCommitsTheAdditionFirst() {
        let uncommitted = """
            cluster 1 2
            start 1 2 3
            lead 1
            change 1 numbers
            run 100
            stick 2
            change 1 ~3
            run 200
            """
        #expect(!Script.play(uncommitted).contains("3 follows 1"))
        #expect(Script.play(uncommitted + "\nunstick 2\nrun 200").contains("3 follows 1"))
    }
}
