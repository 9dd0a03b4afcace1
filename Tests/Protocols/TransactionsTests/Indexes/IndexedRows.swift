// The rules of one region over an engine in memory, for the tests of indexes and conditions.
import Base
import QueryEngine
import Storage
import Testing
import Transactions

/// A region whose rows have an index on the text `a`.
final class IndexedRows {
    let engine = MemoryEngine(runs: DeletedRuns())
    var sections = IndexSections()
    var limits = RuleLimits()
    private var version: UInt64 = 0

    var records: RegionRecords { RegionRecords.first.with(sections) }

    static func value(_ text: String) -> Bytes { Bytes(#"{"a":"\#(text)"}"#.utf8) }

    func declare(isUnique: Bool = false) throws {
        let definition = try IndexDefinition(
            id: Timestamp(rawValue: 9), name: "n", prefix: Key(utf8: "k"),
            columns: [IndexColumn(name: Bytes("a".utf8), type: "text")], isUnique: isUnique)
        sections.all = [IndexSection(definition, keys: .all)]
        try apply(WriteBatch())
    }

    /// The sections pass through their record, as for a new leader.
    func apply(_ batch: WriteBatch) throws {
        var batch = batch
        sections.store(in: .first, into: &batch)
        try engine.write(batch, sync: false)
        #expect(try IndexSections.stored(of: .first, in: engine.view()) == sections)
    }

    func reader(_ tier: ReadTier = .disk) -> VersionReader {
        VersionReader(
            engine.view(), at: .newest, wall: WallTime(milliseconds: 0), tier: tier,
            records: records, limits: limits)
    }

    /// The commits have the versions 1, 2 and so on. An undo returns to the first.
    @discardableResult
    func commit(_ operations: [Transaction.Operation]) throws -> TransactionDecision {
        let ruling = try Transaction(then: operations, asOf: .version(Timestamp(rawValue: 1)))
            .decide(with: reader())
        guard case .decided(var decision) = ruling else { throw StorageError.failed("\(ruling)") }
        decision.writes.encodeInAdvance(in: records)
        var batch = WriteBatch()
        version += 1
        decision.writes.store(at: Timestamp(rawValue: version), in: records, into: &batch)
        #expect(batch.byteCount <= decision.writes.storedBytes)
        try apply(batch)
        return decision
    }

    func step() throws {
        let step = try sections.all[0].step(over: engine.view(), limits: limits)
        let isTaken = sections.advance(by: step)
        #expect(isTaken)
        try apply(step.batch)
    }

    /// Each entry as its text, its row and its version.
    func entries(of section: IndexSection? = nil) throws -> [String] {
        let section = section ?? sections.all[0]
        var found: [Result<String, any Error>] = []
        _ = try engine.view().scan(.raw, section.stored, reverse: false, tier: .disk) {
            key, record in
            found.append(
                Result {
                    let entry = try section.entry(key, record)
                    let text = String(decoding: entry.cells.dropFirst().dropLast(2), as: UTF8.self)
                    let cells = entry.cells.elementsEqual(IndexSection.oddCells) ? "odd" : text
                    let version = entry.version == .newest ? "intent" : "\(entry.version.rawValue)"
                    return "\(cells) \(String(decoding: entry.row.bytes, as: UTF8.self)) \(version)"
                })
            return .more
        }
        return try found.map { try $0.get() }
    }
}
