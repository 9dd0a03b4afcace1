/// An engine that counts the work of its reads, because virtual time does not show it.
internal import Base
internal import Storage

/// The work since the last `take`. One meter serves all nodes, because only one runs at a time.
// @unchecked Sendable: views have to be Sendable, and a simulation has one thread.
final class WorkMeter: @unchecked Sendable {
    struct Work {
        /// Point reads, and the beginnings of scans.
        var seeks = 0
        /// The records that scans have passed.
        var visits = 0
    }

    fileprivate var work = Work()

    func take() -> Work {
        defer { work = Work() }
        return work
    }
}

final class MeteredEngine: KeyValueEngine {
    private let engine: any KeyValueEngine
    private let meter: WorkMeter

    init(_ engine: any KeyValueEngine, meter: WorkMeter) {
        self.engine = engine
        self.meter = meter
    }

    func get(_ family: ColumnFamily, _ key: Key, tier: ReadTier) throws(StorageError) -> Lookup {
        meter.work.seeks += 1
        return try engine.get(family, key, tier: tier)
    }

    func view() -> any EngineView { MeteredView(engine.view(), meter: meter) }

    var writeMark: UInt64? { engine.writeMark }

    func write(_ batch: WriteBatch, sync: Bool) throws(StorageError) {
        try engine.write(batch, sync: sync)
    }
}

private final class MeteredView: EngineView {
    private let view: any EngineView
    private let meter: WorkMeter

    init(_ view: any EngineView, meter: WorkMeter) {
        self.view = view
        self.meter = meter
    }

    var deletedRuns: RunsOfView? { view.deletedRuns }

    func get(_ family: ColumnFamily, _ key: Key, tier: ReadTier) throws(StorageError) -> Lookup {
        meter.work.seeks += 1
        return try view.get(family, key, tier: tier)
    }

    func scan(
        _ family: ColumnFamily, _ range: KeyRange, reverse: Bool, tier: ReadTier,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> ScanStep
    ) throws(StorageError) -> ScanOutcome {
        meter.work.seeks += 1
        return try view.scan(family, range, reverse: reverse, tier: tier) { key, value in
            meter.work.visits += 1
            return visit(key, value)
        }
    }
}
