// A batch keeps the order of its operations, whichever arena it keeps.
import Base
import Storage
import Testing

@Suite struct WriteBatchTests {
    @Test func aBatchThatIsTakenFollowsTheEarlierOperations() {
        var (batch, large) = (WriteBatch(), WriteBatch())
        batch.put(.meta, Key([1]), [10])
        large.put(.raw, Key([2]), [20, 21])
        large.delete(.raw, Key([3]))
        batch.append(taking: &large)
        batch.put(.raw, Key([4]), [40])
        let found = batch.operations.map { Bytes(batch.arena[$0.key] + batch.arena[$0.value]) }
        #expect(found == [[1, 10], [2, 20, 21], [3], [4, 40]] && large.isEmpty)
    }
}
