/// The first line of a backup, with the members that commands add to those of `BackupHeader`.
///
/// Nodes skip these members, so every release restores the keys of such a file.
internal import API
package import Base
package import CommandSupport
internal import Terminal

package struct FirstLine {
    package let configuration: SavedConfiguration?
    package let indexes: [SavedIndex]
    /// nil if the backup lacks the raw keys.
    package let rawRange: KeyRange?
    /// nil if the backup lacks the versioned keys.
    package let versionedRange: KeyRange?
    /// For a moment of an archive: the time of its raw keys.
    package let rawTime: String?
    /// For a moment of an archive: the time of its indexes, if they come from its full backup.
    package let indexesTime: String?
    package let time: String?

    /// Returns nil if the line is no JSON, which a verification or the node reports.
    /// - Parameter start: the first bytes of a backup.
    init?(of start: Bytes) {
        let line: AnswerObject
        do { line = try AnswerObject(Bytes(start.prefix { $0 != Self.end })) } catch { return nil }
        let indexes = SavedIndex.all(in: line.objects("indexes"))
        self.indexes = indexes
        configuration = line.object("configuration").map { .init(saved: $0, indexes: indexes) }
        let range = KeyRange(
            start: Key(line.bytes("start") ?? []), end: line.bytes("end").map { Key($0) })
        rawRange = line["spaces"]?.encoded.contains("\"raw\"") == true ? range : nil
        versionedRange = line["spaces"]?.encoded.contains("\"kv\"") == true ? range : nil
        (time, rawTime) = (line.text("time"), line.text("raw_time"))
        indexesTime = line.text("indexes_time")
    }

    static let end = UInt8(ascii: "\n")

    /// Adds members to the first line, and keeps its CRC-32. Every later checksum and every cursor
    /// of the file depends on that value, and only a node can issue cursors.
    /// - Parameter start: the first bytes of a valid backup, with its whole first line.
    static func adding(_ members: JSONObject, to start: Bytes) -> Bytes {
        let old = start.prefix { $0 != end }
        let open = old[..<(old.lastIndex(of: UInt8(ascii: "}")) ?? 0)]
        let head =
            Bytes(open) + Bytes(",\(members.text.dropFirst().dropLast()),\"padding\":\"".utf8)
        var (wanted, before) = (CRC32(), CRC32())
        wanted.add(Bytes(old))
        before.add(head)
        return head + padding(from: before, to: wanted) + Bytes(start[old.endIndex...])
    }

    /// The rest of the line: 32 binary digits that lead from one checksum to the other.
    ///
    /// Each digit flips a fixed set of the checksum's bits. These sets are linearly independent,
    /// because the polynomial is irreducible, so Gaussian elimination always finds the digits.
    private static func padding(from before: CRC32, to wanted: CRC32) -> Bytes {
        func text(_ digits: UInt32) -> Bytes {
            (0..<32).map { UInt8(ascii: (digits >> $0) & 1 == 0 ? "0" : "1") } + Bytes("\"}".utf8)
        }
        func checksum(_ digits: UInt32) -> UInt32 {
            var sum = before
            sum.add(text(digits))
            return sum.value
        }
        typealias Row = (flips: UInt32, digits: UInt32)
        var basis: [Row] = []
        func reduced(_ given: Row) -> Row {
            var row = given
            for known in basis where row.flips ^ known.flips < row.flips {
                row = (row.flips ^ known.flips, row.digits ^ known.digits)
            }
            return row
        }
        for place in 0..<32 {
            let digit = UInt32(1) << place
            basis.append(reduced((checksum(digit) ^ checksum(0), digit)))
        }
        let digits = reduced((wanted.value ^ checksum(0), 0)).digits
        invariant(checksum(digits) == wanted.value, "32 digits reach every checksum")
        return text(digits)
    }
}

/// Adds the configuration to a backup on its way to a file.
package final class ConfiguringSink: BackupSink {
    private let output: any BackupSink
    private var unwritten: SavedConfiguration?

    package init(_ output: any BackupSink, adding configuration: SavedConfiguration) {
        (self.output, unwritten) = (output, configuration)
    }

    package var showsProgress: Bool { output.showsProgress }

    /// A `Download` writes whole blocks, so the first bytes have the whole first line.
    package func write(_ bytes: Bytes) async throws(CommandFailure) {
        let members = unwritten.take()?.members
        try await output.write(members.map { FirstLine.adding($0, to: bytes) } ?? bytes)
    }
}
