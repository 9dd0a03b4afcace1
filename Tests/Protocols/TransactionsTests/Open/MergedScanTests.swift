// The pages of an open transaction equal a model, and skip the keys that it has overwritten.
import Base
import Testing
import Transactions

private struct Session {
    let snapshot: [Key]
    var buffer = OpenBuffer()
    /// The entries of the snapshot that all scans have read.
    var readCount = 0

    mutating func scan(_ range: KeyRange, reverse: Bool, limit: Int) -> [Key] {
        var scan = Transaction.Scan(range: range)
        (scan.reverse, scan.limit) = (reverse, limit)
        var merged = MergedScan(scan)
        for _ in 0...snapshot.count {
            guard let next = merged.next(beside: buffer) else { break }
            let stored = page(next)
            merged.add(stored, and: &buffer)
        }
        return merged.page.entries.map { Key(Bytes(merged.page.arena[$0.key])) }
    }

    private mutating func page(_ scan: Transaction.Scan) -> VersionedPage {
        let keys = (scan.reverse ? snapshot.reversed() : snapshot).filter(scan.range.contains)
        var page = VersionedPage()
        for key in keys.prefix(scan.limit) {
            key.bytes.withUnsafeBytes {
                page.append(key: $0, value: $0, version: .zero, expiresAt: nil)
            }
        }
        readCount += page.count
        guard keys.count > scan.limit else { return page }
        let last = keys[scan.limit - 1]
        page.rest = scan.range.intersection(
            scan.reverse ? KeyRange(end: last) : KeyRange(start: last.successor))
        return page
    }
}

@Suite struct MergedScanTests {
    private func key(_ number: Int) -> Key { Key([UInt8(number / 256), UInt8(number % 256)]) }

    @Test(arguments: [false, true])
    func scanningAndDeletingReadsEachKeyAFewTimes(reverse: Bool) {
        var session = Session(snapshot: (0..<3_000).map(key))
        for _ in 0..<30 {
            let keys = session.scan(.all, reverse: reverse, limit: 100)
            #expect(keys.count == 100)
            for key in keys { session.buffer.replace(key, by: .init(nil)) }
        }
        #expect(session.scan(.all, reverse: reverse, limit: 100).isEmpty)
        #expect(session.readCount <= 3 * 3_000)
    }

    @Test(arguments: UInt64(1)...10)
    func pagesEqualAModel(seed: UInt64) {
        var generator = SeededGenerator(seed: seed)
        func draw(_ end: Int) -> Int { Int.random(in: 0..<end, using: &generator) }
        var session = Session(snapshot: (0..<150).map { key(2 * $0) })
        for _ in 0..<100 {
            // A write of nil takes an earlier one back, as after a failed step.
            let write: OpenBuffer.Write? = draw(20) == 0 ? nil : .init(draw(4) == 0 ? [1] : nil)
            let first = draw(300)
            for number in first...first + draw(30) {
                session.buffer.replace(key(number), by: write)
            }
            let range =
                draw(3) == 0 ? .all : KeyRange(start: key(draw(150)), end: key(150 + draw(150)))
            let (reverse, limit, writes) = (draw(2) == 0, 1 + draw(80), session.buffer.writes)
            let all =
                session.snapshot.filter { writes[$0] == nil }
                + writes.filter { $0.value.value != nil }.map(\.key)
            let expected = all.filter(range.contains).sorted { reverse ? $1 < $0 : $0 < $1 }
            #expect(
                session.scan(range, reverse: reverse, limit: limit) == Array(expected.prefix(limit))
            )
        }
    }
}
