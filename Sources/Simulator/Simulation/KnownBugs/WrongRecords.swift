/// Implements the known bugs of the cache of records, each of which breaks one of its rules.
internal import Base
internal import Storage

final class WrongRecords: RecordCache {
    private let base = SimRecords()
    private let bug: HostBug

    init(_ bug: HostBug) { self.bug = bug }

    var settledState: UInt64 { base.settledState }

    func known(_ name: RecordName, from order: UInt64, in state: UInt64) -> Lookup? {
        base.known(
            name, from: bug == .cachedRecordIgnoresVersion ? 0 : order,
            in: bug == .laterRecordAnswersView ? settledState : state)
    }

    func keep(_ record: Bytes?, of name: RecordName, in state: UInt64) {
        base.keep(record, of: name, in: bug == .earlierViewFillsCache ? settledState : state)
    }

    func beginWrite(_ batch: WriteBatch?) {
        let isMissed = bug == .cachedRecordOutlastsRange && batch == nil
        base.beginWrite(isMissed ? WriteBatch() : batch)
    }

    func endWrite() { base.endWrite() }
}
