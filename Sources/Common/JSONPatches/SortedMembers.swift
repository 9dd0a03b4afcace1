/// The members of an object in the order of their names, without those that a later one hides.
///
/// Clients choose the names, and could make all of them collide in a `MemberTable`.
internal import Base
internal import JSONBytes

struct SortedMembers {
    struct Member {
        /// The place of the decoded name in `names`.
        fileprivate let name: Range<Int>
        /// The places of `"name":` and of the value in the object.
        let label: Range<Int>
        let value: Range<Int>
    }

    /// The work of comparing two names, as a number of scanned bytes.
    private static let workPerComparison = 8

    private(set) var all: [Member] = []
    private var names = Bytes()

    /// - Parameter object: compact JSON.
    init(of object: UnsafeRawBufferPointer, _ spend: Spend) throws(PatchFailure) {
        try spend(object.count)
        var members: [Member] = []
        var offset = 1
        while offset < object.count - 1 {
            let comparisons = Int.bitWidth - members.count.leadingZeroBitCount + 1
            try spend(comparisons * Self.workPerComparison)
            let name = JSONScanner.token(at: offset, of: object)
            let value = JSONScanner.token(at: name.end + 1, of: object)
            let start = names.count
            JSONStrings.withContent(of: name, in: object) { names += $0 }
            members.append(
                Member(name: start..<names.count, label: offset..<value.start, value: value.range))
            offset = value.end + 1
        }
        names.withUnsafeBytes { names in
            func order(_ left: Member, _ right: Member) -> Int {
                compareBytes(names.part(left.name), names.part(right.name))
            }
            // The sort is stable, so the last of equal names overwrites the others.
            members.sort { order($0, $1) < 0 }
            var count = 0
            for index in members.indices {
                if count == 0 || order(members[count - 1], members[index]) != 0 { count += 1 }
                members[count - 1] = members[index]
            }
            members.removeLast(members.count - count)
        }
        all = members
    }

    func name(of member: Member) -> ArraySlice<UInt8> { names[member.name] }

    /// The place in `all` of the member with a decoded name.
    func index(of name: UnsafeRawBufferPointer) -> Int? {
        var (low, high) = (0, all.count)
        while low < high {
            let middle = (low + high) / 2
            let order = names.withUnsafeBytes { compareBytes(name, $0.part(all[middle].name)) }
            if order == 0 { return middle }
            if order < 0 { high = middle } else { low = middle + 1 }
        }
        return nil
    }
}
