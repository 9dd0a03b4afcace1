/// Binary search in sorted arrays, which the standard library lacks.
extension RandomAccessCollection where Index == Int {
    /// The number of elements at the start that meet the condition, if no later one does.
    @inlinable package func partitionPoint(_ isBefore: (Element) -> Bool) -> Int {
        var (low, high) = (0, count)
        while low < high {
            let middle = (low + high) / 2
            if isBefore(self[startIndex + middle]) { low = middle + 1 } else { high = middle }
        }
        return low
    }
}
