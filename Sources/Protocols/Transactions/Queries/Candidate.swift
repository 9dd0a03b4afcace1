/// A row that an index proposes. It counts only if the query sees exactly this version.
internal import Base
internal import QueryEngine
internal import Storage

struct Candidate {
    struct Reading {
        /// The version that the query sees; zero if the row has no value.
        var visible = Timestamp.zero
        /// The result of `QueryEvaluation.add`.
        var goesOn = true
        var looks = 0
    }

    let row: Key
    /// `newest` for a key that the query lists, which counts with any version.
    let version: Timestamp

    func counts(at visible: Timestamp) -> Bool { version == visible || version == .newest }

    /// Keeps the newest candidate of each row, because no other one can be visible.
    static func ascending(_ candidates: [Candidate], within keys: KeyRange) -> [Candidate] {
        if candidates.count == 1, keys.contains(candidates[0].row) { return candidates }
        var distinct: [Candidate] = []
        for next in candidates.filter({ keys.contains($0.row) }).sorted(by: { $0.row < $1.row }) {
            if let last = distinct.last, last.row == next.row {
                if last.version < next.version { distinct[distinct.count - 1] = next }
            } else {
                distinct.append(next)
            }
        }
        return distinct
    }
}

extension QueryEvaluation {
    @inline(__always)
    mutating func add(_ key: UnsafeRawBufferPointer, _ entry: VersionReader.Entry) -> Bool {
        add(
            key: key, value: entry.value, version: entry.version.rawValue,
            expiresAt: entry.expiresAt)
    }
}

extension VersionReader {
    /// Reads the row of a candidate without a copy, and evaluates it if it has that version.
    func evaluate(
        _ candidate: Candidate, in evaluation: inout QueryEvaluation
    ) throws(Interruption) -> Candidate.Reading {
        guard isWanted() else { throw .ruling(.unwanted) }
        var found = Candidate.Reading(looks: 1)
        let isCached: Bool
        do throws(StorageError) {
            isCached = try show(candidate.row) { key, entry in
                found.visible = entry.version
                found.looks += entry.value.count / (Limits.bytesPerCost * Limits.costPerSeek)
                found.goesOn = !candidate.counts(at: entry.version) || evaluation.add(key, entry)
                return .stop
            }
        } catch {
            throw .storage(error)
        }
        guard isCached else { throw .ruling(.notCached) }
        return found
    }
}
