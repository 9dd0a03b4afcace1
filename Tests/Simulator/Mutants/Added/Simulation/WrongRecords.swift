/// The cache of records with its known bugs, each of which breaks one of its rules.
internal import Base
internal import Storage

final class WrongRecords: RecordCache {
    private let base = SimRecords()

    var settledState: UInt64 { base.settledState }

    func known(_ name: RecordName, from order: UInt64, in state: UInt64) -> Lookup? {
        base.known(
            name, from: Bug.isOn(.cachedRecordIgnoresVersion) ? 0 : order,
            in: Bug.isOn(.laterRecordAnswersView) ? settledState : state)
    }

    func keep(_ record: Bytes?, of name: RecordName, in state: UInt64) {
        base.keep(record, of: name, in: Bug.isOn(.earlierViewFillsCache) ? settledState : state)
    }

    func beginWrite(_ batch: WriteBatch?) {
        let isMissed = Bug.isOn(.cachedRecordOutlastsRange) && batch == nil
        base.beginWrite(isMissed ? WriteBatch() : batch)
    }

    func endWrite(refused: WriteBatch?) {
        base.endWrite(refused: Bug.isOn(.refusedWriteStaysCached) ? nil : refused)
    }
}
