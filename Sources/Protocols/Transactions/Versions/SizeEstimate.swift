/// Estimates how the bytes of a range of stored keys are distributed, without reading all of them.
///
/// A small range is measured. In a larger one the tables give estimates, which ignore the memtables
/// and count compressed bytes. So the memtables are measured, and the beginning of the range shows
/// how much the tables are compressed.
internal import Base
internal import Storage

struct SizeEstimate {
    /// The bytes that are read from the beginning of the range: a hundred blocks and more.
    private static let sampleBytes: UInt64 = 2 << 20
    /// The factor of compression is counted in sixteenths, and taken to be 32 at most.
    private static let factorUnit: UInt64 = 16
    private static let factors = factorUnit...32 * factorUnit

    private let view: any EngineView
    private let start: Key
    private var measured = Marks()
    /// Zero if the whole range was measured.
    private var factor: UInt64 = 0

    /// The estimate is incomplete once `isWanted` is false.
    init(of range: KeyRange, in view: any EngineView, isWanted: () -> Bool) throws(StorageError) {
        self.view = view
        start = range.start
        guard !range.isEmpty else { return }
        var sample = Marks()
        var sampleEnd: Key?
        var meter = ReadMeter()
        _ = try view.scan(.raw, range, reverse: false, tier: .disk) { key, value in
            guard sample.total < Self.sampleBytes else {
                sampleEnd = Key(Bytes(key))
                return .stop
            }
            sample.add(key, value)
            return meter.pass(key, value, isWanted) ? .more : .stop
        }
        guard let sampleEnd else {
            measured = sample
            return
        }
        var unflushed = Marks()
        try view.scanUnflushed(range) { key, value in
            unflushed.add(key, value)
            return meter.pass(key, value, isWanted) ? .more : .stop
        }
        measured = unflushed
        let inTables = sample.total - min(sample.total, unflushed.bytes(below: sampleEnd))
        let compressed = try view.tableBytes(of: KeyRange(start: start, end: sampleEnd))
        let found = inTables * Self.factorUnit / max(compressed, 1)
        factor = compressed == 0 ? Self.factorUnit : found
        factor = min(max(factor, Self.factors.lowerBound), Self.factors.upperBound)
    }

    /// The bytes from the start of the range to a stored key in it, or to its end.
    func bytes(below key: Key?) throws(StorageError) -> UInt64 {
        let own = key.map(measured.bytes(below:)) ?? measured.total
        guard factor > 0 else { return own }
        let compressed = try view.tableBytes(of: KeyRange(start: start, end: key))
        return own + compressed * factor / Self.factorUnit
    }
}

/// The sum of the sizes of entries, remembered at a bounded number of keys.
private struct Marks {
    /// Enough to place 64 borders within a few percent of their distance.
    private static let countMax = 4_096

    private var marks: [(key: Key, bytesBelow: UInt64)] = []
    private var distance: UInt64 = 1
    private(set) var total: UInt64 = 0

    /// Takes the entries in the order of their keys.
    mutating func add(_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) {
        if marks.last.map({ total - $0.bytesBelow >= distance }) ?? true {
            if marks.count == Self.countMax {
                marks = stride(from: 0, to: marks.count, by: 2).map { marks[$0] }
                distance = total / UInt64(marks.count)
            }
            marks.append((Key(Bytes(key)), total))
        }
        total += UInt64(key.count + value.count)
    }

    func bytes(below key: Key) -> UInt64 {
        var (low, high) = (0, marks.count)
        while low < high {
            let middle = (low + high) / 2
            if marks[middle].key < key { low = middle + 1 } else { high = middle }
        }
        return low < marks.count ? marks[low].bytesBelow : total
    }
}
