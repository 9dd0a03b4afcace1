/// The first rows of a range, which a scan has passed but not yet evaluated.
///
/// An index finds its candidates among them without a seek. So it sorts a small table for little
/// more than the work of a scan, and still converts only the rows of the result.
internal import Base
internal import QueryEngine

struct HeldRows {
    private struct Row {
        let key: Range<Int>
        let valueEnd: Int
        let version: Timestamp
    }

    private var bytes = Bytes()
    private var rows: [Row] = []

    var isFull: Bool { bytes.count + rows.count * MemoryLayout<Row>.size >= Limits.heldBytes }

    /// The keys must ascend.
    mutating func append(_ key: UnsafeRawBufferPointer, _ entry: VersionReader.Entry) {
        let place = bytes.count..<bytes.count + key.count
        bytes += key
        bytes += entry.value
        rows.append(Row(key: place, valueEnd: bytes.count, version: entry.version))
    }

    func evaluate(_ candidate: Candidate, in evaluation: inout QueryEvaluation) -> Candidate.Reading
    {
        let key = candidate.row.bytes
        let place = rows.partitionPoint { bytes[$0.key].lexicographicallyPrecedes(key) }
        guard let row = rows[place...].first, bytes[row.key].elementsEqual(key) else {
            return Candidate.Reading()
        }
        let goesOn = !candidate.counts(at: row.version) || add(row, to: &evaluation)
        return Candidate.Reading(visible: row.version, goesOn: goesOn)
    }

    /// Returns false if a row has failed the query. The held rows are too few to end a step for any
    /// other reason.
    func evaluateAll(in evaluation: inout QueryEvaluation) -> Bool {
        rows.allSatisfy { add($0, to: &evaluation) }
    }

    private func add(_ row: Row, to evaluation: inout QueryEvaluation) -> Bool {
        bytes.withUnsafeBytes {
            evaluation.add(
                key: .init(rebasing: $0[row.key]),
                value: .init(rebasing: $0[row.key.upperBound..<row.valueEnd]),
                version: row.version.rawValue)
        }
    }
}
