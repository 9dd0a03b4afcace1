/// The limits of a node with little memory keep their relations, and room for the largest request.
import API
import Base
import Testing
import Transactions

@Suite struct ScaledLimitsTests {
    private static let ample = 4 << 30

    @Test(arguments: [ample, ample + 1, Int.max])
    func ampleMemoryChangesNothing(bytes: Int) {
        let memory = MemoryScale(availableBytes: bytes, of: Self.ample)
        #expect(memory.requestBytes == Limits.requestBytes)
        #expect(memory.responseBytes == Limits.responseBytes)
        #expect(memory.unsyncedBytes == Limits.unsyncedBytes)
        #expect(memory.lockWaitBytes == Limits.lockWaitBytes)
        #expect(memory.unansweredBytes == Limits.unansweredBytes)
        #expect(memory.openBytes == Limits.openBytesPerNode)
        #expect(memory.groupingQueriesPerCore == 32)
        #expect(memory.feed == FeedLimits())
    }

    @Test(arguments: [1, 256, 512, 700, 1_024, 4_095])
    func theLargestRequestAlwaysFits(mebibytes: Int) {
        let memory = MemoryScale(availableBytes: mebibytes << 20, of: Self.ample)
        #expect(memory.lockWaitBytes + Limits.bodyBytes <= memory.requestBytes)
        #expect(memory.requestBytes < memory.unsyncedBytes)
        #expect(2 * Limits.batchAnswerBytes <= memory.responseBytes)
        #expect(memory.feed.wholeAnswerBytes <= memory.feed.heldBytes)
        #expect(Limits.openBytes + Limits.openKeys * Limits.bytesPerOpenKey < memory.openBytes)
        #expect(Limits.valueBytes <= memory.feed.roundBytes)
        #expect(memory.requestBytes < Limits.requestBytes)
    }
}
