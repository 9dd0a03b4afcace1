/// Writes the result of a JSON Merge Patch (RFC 7396). It is never deeper than its inputs.
///
/// Only the members of the patch are listed. Those of the value are copied in runs.
internal import Base
internal import JSONBytes

struct MergedValue {
    /// A member of the value whose name is in the patch.
    private struct Match {
        let label: Range<Int>
        let value: Range<Int>
        let change: Int
    }

    private(set) var json = Bytes()
    private let limit: Int

    init(capacity: Int, limit: Int) {
        self.limit = limit
        json.reserveCapacity(min(capacity, limit))
    }

    /// Both texts are compact. `old` is nil for a member that the value lacks.
    // Hot path: every merge patch.
    mutating func write(
        _ old: UnsafeRawBufferPointer?, with patch: UnsafeRawBufferPointer, _ spend: Spend
    ) throws(PatchFailure) {
        guard JSONKind(patch[0]) == .object else { return try append(patch) }
        let changes = try SortedMembers(of: patch, spend)
        // For each change, the offset of the last member with its name.
        var targets = [Int?](repeating: nil, count: changes.all.count)
        try append("{")
        if let old, JSONKind(old[0]) == .object {
            try spend(old.count)
            let matches = Self.matches(in: old, of: changes)
            for match in matches { targets[match.change] = match.label.lowerBound }
            var offset = 1
            for match in matches {
                let start = match.label.lowerBound
                if offset < start { try append(members: old.part(offset..<start - 1)) }
                offset = match.value.upperBound + 1
                let change = patch.part(changes.all[match.change].value)
                guard targets[match.change] == start, JSONKind(change[0]) != .null else { continue }
                try append(members: old.part(match.label))
                try write(old.part(match.value), with: change, spend)
            }
            if offset < old.count - 1 { try append(members: old.part(offset..<old.count - 1)) }
        }
        var added = targets.indices.compactMap { targets[$0] == nil ? changes.all[$0] : nil }
        added.sort { $0.label.lowerBound < $1.label.lowerBound }
        for member in added where JSONKind(patch[member.value.lowerBound]) != .null {
            try append(members: patch.part(member.label))
            try write(nil, with: patch.part(member.value), spend)
        }
        try append("}")
    }

    private static func matches(
        in object: UnsafeRawBufferPointer, of changes: SortedMembers
    ) -> [Match] {
        var matches: [Match] = []
        _ = JSONScanner(object)?.forEachMember { name, value in
            let change = JSONStrings.withContent(of: name, in: object) { changes.index(of: $0) }
            guard let change else { return }
            matches.append(
                Match(label: name.start..<value.start, value: value.range, change: change))
        }
        return matches
    }

    /// Appends whole members, or the label of one.
    private mutating func append(members: UnsafeRawBufferPointer) throws(PatchFailure) {
        if json.last != UInt8(ascii: "{") { try append(",") }
        try append(members)
    }

    private mutating func append(_ character: Unicode.Scalar) throws(PatchFailure) {
        guard json.count < limit else { throw PatchFailure(.valueTooLarge) }
        json.append(UInt8(ascii: character))
    }

    private mutating func append(_ text: UnsafeRawBufferPointer) throws(PatchFailure) {
        guard json.count + text.count <= limit else { throw PatchFailure(.valueTooLarge) }
        json += text
    }
}
