// The checker of append-list histories rejects each kind of anomaly, and accepts similar histories
// that are correct.
import Testing

@Suite struct ListHistoryTests {
    private func check(
        _ lists: [String: [Int]], _ transactions: ListTransaction...
    ) -> ListHistory.Anomaly? {
        ListHistory(transactions: transactions, lists: lists).firstAnomaly()
    }

    private let first = ListTransaction(began: 1, ended: 5, appends: ["a", "b"])
    private let second = ListTransaction(began: 2, ended: 6, appends: ["a", "b"])
    private let written = ["a": [1], "b": [1]]

    @Test func aRepeatedOrInventedAppend() {
        #expect(check(written, first) == nil)
        #expect(check(["a": [1, 1], "b": [1]], first) == .surplusElement(key: "a"))
        #expect(check(["a": [1], "b": [1, 9]], first) == .surplusElement(key: "b"))
    }

    @Test func aLostOrPartialCommit() {
        var unknown = first
        unknown.outcome = .unknown
        #expect(check([:], first) == .lostAppend(transaction: 1))
        #expect(check(["a": [1]], unknown) == .lostAppend(transaction: 1))
        #expect(check([:], unknown) == nil)
        #expect(check(written, unknown) == nil)
    }

    @Test func aVisibleAbortedTransaction() {
        var aborted = first
        aborted.outcome = .aborted
        let reader = ListTransaction(began: 2, ended: 3, reads: written)
        #expect(check([:], aborted) == nil)
        #expect(check(written, aborted) == .abortedAppend(transaction: 1))
        #expect(check([:], aborted, reader) == .divergentRead(transaction: 2))
    }

    @Test func writesInDifferentOrders() {
        #expect(check(["a": [2, 1], "b": [2, 1]], first, second) == nil)
        #expect(check(["a": [1, 2], "b": [2, 1]], first, second) == .cycle(transaction: 1))
    }

    @Test func aReadOfHalfATransaction() {
        let reader = ListTransaction(began: 2, ended: 3, reads: ["a": [1], "b": []])
        #expect(check(written, first, reader) == .cycle(transaction: 1))
    }

    @Test func writeSkew() {
        let one = ListTransaction(began: 1, ended: 3, reads: ["a": [], "b": []], appends: ["a"])
        var other = ListTransaction(began: 2, ended: 4, reads: ["a": [], "b": []], appends: ["b"])
        #expect(check(["a": [1], "b": [2]], one, other) == .cycle(transaction: 1))
        other.reads["a"] = [1]
        #expect(check(["a": [1], "b": [2]], one, other) == nil)
    }

    @Test func aStaleRead() {
        let concurrent = ListTransaction(began: 4, ended: 7, reads: ["a": []])
        let later = ListTransaction(began: 6, ended: 7, reads: ["a": []])
        var unknown = first
        unknown.outcome = .unknown
        #expect(check(written, first, concurrent) == nil)
        #expect(check(written, first, later) == .cycle(transaction: 1))
        #expect(check(written, unknown, later) == nil)
    }
}
