// The watches of several cores share their reads and their limits, and are served in short steps.
import API
import Base
import Node
import Testing
import TokenRules
import Transactions

@Suite struct SharedFeedTests {
    @Test func allCoresShareOnePollAndOnePage() {
        let node = WatchingCores(8)
        for core in 0..<8 { node.open("/v1/watch?prefix=a&or_key=b\(core)", on: core) }
        node.put("a", "b3")
        #expect(node.pageCount == 1 && node.waiting.count == 1)
        for client in 0..<8 {
            let own = client == 3 ? ["commit 102"] : []
            #expect(node.events(of: client) == ["progress 100", "commit 101"] + own)
        }
        for core in 0..<8 { node.step(.stopping, on: core) }
        #expect(node.events(of: 0).last == "problem 102")
        #expect(node.waiting.isEmpty && node.gateways.allSatisfy { $0.isIdle })
    }

    @Test func aWatchGetsTheCommitsDuringItsHandover() {
        let node = WatchingCores(2)
        node.open("/v1/watch?prefix=a", on: 1)
        node.stalled = [1]
        node.open("/v1/watch?prefix=z", on: 0)
        node.put("z")
        node.stalled = []
        node.put("z")
        #expect(node.events(of: 1) == ["progress 100", "commit 101", "commit 102"])
    }

    @Test func aStalledCoreDelaysOthersBrieflyAndLosesNothing() {
        let node = WatchingCores(3) { $0.backlogBytes = 1_000 }
        for core in 0..<2 { node.open("/v1/watch", on: core) }
        node.stalled = [0]
        for count in 1...8 {
            node.put("a")
            if count > 1 { #expect(node.events(of: 1).count == count) }
            if count > 1 { node.pass(milliseconds: 30) }
        }
        let all = ["progress 100"] + (101...108).map { "commit \($0)" }
        #expect(node.events(of: 1) == all && node.pageCount == 8)
        node.stalled = []
        node.settle()
        #expect(node.events(of: 0) == all && node.pageCount == 9 && node.waiting.count == 1)
    }

    /// The parts of the larger commit exceed what a turn may send.
    @Test(arguments: [1, 2], [100, 5_000])
    func theNextPollWaitsUntilAThousandWatchesHaveTheirRound(cores: Int, byteCount: Int) {
        let node = WatchingCores(cores)
        for _ in 0..<1_000 { node.open("/v1/watch", on: 0) }
        node.put("a", byteCount: byteCount)
        // Each has a progress event and the commit.
        #expect(node.partsBeforeSteps.suffix(2) == [1_000, 2_000] && node.waiting.count == 1)
    }

    @Test func onePageIsReadWhileTheLastOneIsEncoded() {
        let node = WatchingCores(1) { $0.encodedInlineBytes = 100_000 }
        node.pageSize = 20
        node.open("/v1/watch", on: 0)
        node.put(Array(repeating: "a", count: 40), byteCount: 50_000)
        #expect(node.events(of: 0).count == 41 && node.pageCount == 2)
        // Both pages were asked for before the client had more than its progress event.
        #expect(node.partsBeforeSteps.suffix(3).prefix(2) == [1, 1])
    }

    @Test func aLongPollReadsNoPageBesideItsThread() {
        let node = WatchingCores(1) { $0.encodedInlineBytes = 400 }
        (node.pageSize, node.isThreadStalled) = (1, true)
        node.put("a", "b", "c", byteCount: 500)
        node.open("/v1/changes?since=100", on: 0)
        node.isThreadStalled = false
        node.settle()
        #expect(node.endedCount == 1 && node.pageCount == 1)
    }

    @Test func nothingOvertakesACommitThatIsWithTheThread() {
        let node = WatchingCores(2) {
            ($0.encodedInlineBytes, $0.progressPause) = (400, .milliseconds(100))
        }
        node.open("/v1/watch", on: 0)
        node.put("a", byteCount: 500)
        node.isThreadStalled = true
        node.put("a", byteCount: 500)
        node.put("a", "b", "c")
        node.pass(milliseconds: 110)
        node.isThreadStalled = false
        node.settle()
        let later = (102...105).map { "commit \($0)" }
        #expect(node.events(of: 0) == ["progress 100", "commit 101", "progress 101"] + later)
    }

    @Test func oneCoreMayHaveAllWatchesAndEveryOtherKeepsItsShare() {
        let node = WatchingCores(4) { $0.watches = 8 }
        for _ in 0..<9 { node.open("/v1/watch", on: 0) }
        for _ in 0..<3 { node.open("/v1/watch", on: 1) }
        #expect((0..<12).filter { node.text(of: $0).contains("overloaded") } == [8, 11])
    }

    /// Forty clients on core 0, of which a step may visit four.
    private func crowd(_ target: String, cores: Int) -> WatchingCores {
        let node = WatchingCores(cores) {
            ($0.visitsPerStep, $0.encodedInlineBytes, $0.progressPause) = (4, 1_000, .seconds(1))
        }
        for _ in 0..<40 { node.open(target, on: 0) }
        return node
    }

    @Test(arguments: [1, 2], [100, 2_000])
    func longPollsGetOneBodyInManySteps(cores: Int, byteCount: Int) {
        let node = crowd("/v1/changes", cores: cores)
        node.put("a", byteCount: byteCount)
        #expect(node.endedCount == 40 && node.widestStep <= 4)
        let bodies = node.received.joined().map {
            $0.withUnsafeBytes { Int(bitPattern: $0.baseAddress) }
        }
        #expect(Set(bodies).count == 1 && node.text(of: 39).count > byteCount)
    }

    @Test(arguments: [1, 2]) func longPollsTimeOutInManySteps(cores: Int) {
        let node = crowd("/v1/changes?key=a&wait_seconds=1", cores: cores)
        node.put("b")
        node.pass(milliseconds: 1_000)
        #expect(node.endedCount == 40 && node.widestStep <= 4)
        #expect(node.text(of: 39).contains(#"{"commits":[],"version":"101"}"#))
    }

    @Test(arguments: [1, 2]) func commitsProgressAndTheEndTakeManySteps(cores: Int) {
        let node = crowd("/v1/watch?key=a", cores: cores)
        node.put("a")
        node.put("b")
        node.pass(milliseconds: 1_000)
        node.step(.stopping, on: 0)
        let all = ["progress 100", "commit 101", "progress 102", "problem 102"]
        #expect((0..<40).allSatisfy { node.events(of: $0) == all } && node.widestStep <= 4)
    }

    @Test(arguments: [1, 2]) func aRevisionIsConfirmedAfterItsLastStep(cores: Int) {
        let node = crowd("/v1/watch", cores: cores)
        node.tell(.tokens(AccessCopy(.of(), confirmedAt: node.now.instant)))
        #expect(node.endedAtConfirmation == 40 && node.widestStep <= 4)
        #expect(node.gateways.allSatisfy { $0.isIdle })
    }
}
