// The counters of pools while threads begin, end and change their names.
import Telemetry
import Testing

@Suite struct ThreadTimesTests {
    private var times = ThreadTimes()

    /// Returns the counters above zero.
    private mutating func note(_ threads: [Int32: (ThreadPoolName, Int)], process: Int)
        -> [String: Double]
    {
        times.note(threads.mapValues { ($0.0, .seconds($0.1)) }, process: .seconds(process))
        var scrape = Scrape()
        times.measure(into: &scrape)
        return scrape.samples.reduce(into: [:]) {
            if case .real(let seconds) = $1.value, seconds > 0 { $0[$1.labels[0]] = seconds }
        }
    }

    @Test mutating func aPoolKeepsTheTimeOfAnEndedThread() {
        #expect(note([1: (.readers, 2), 2: (.readers, 3)], process: 5) == ["readers": 5])
        #expect(note([1: (.readers, 3)], process: 8) == ["readers": 6, "other": 2])
        #expect(times.ids == [1])
    }

    @Test mutating func aReusedIdBeginsAtZero() {
        #expect(note([1: (.log, 5)], process: 5) == ["log": 5])
        #expect(note([1: (.log, 1)], process: 6) == ["log": 6])
    }

    /// A new thread has the name of its creator until it sets its own.
    @Test mutating func aRenamedThreadCountsOnce() {
        #expect(note([1: (.data, 1)], process: 1) == ["data": 1])
        #expect(note([1: (.flushes, 3)], process: 3) == ["data": 1, "flushes": 2])
    }

    @Test mutating func theRemainderDoesNotFallWhenThreadsRunDuringAReading() {
        #expect(note([1: (.log, 1), 2: (.other, 2)], process: 3) == ["log": 1, "other": 2])
        #expect(note([1: (.log, 5), 2: (.other, 2)], process: 6) == ["log": 5, "other": 2])
        #expect(note([1: (.log, 5), 2: (.other, 3)], process: 8) == ["log": 5, "other": 3])
    }

    @Test(arguments: ThreadPoolName.allCases)
    func aNameFitsAndTellsItsPool(pool: ThreadPoolName) {
        let name = ArraySlice("\(pool.prefix)125".utf8)
        #expect(name.count <= 15 && ThreadPoolName(ofThread: name) == pool)
    }
}
