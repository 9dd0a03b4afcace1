/// Joins the pages of consecutive regions into the page that one region would have returned.
internal import Base
internal import Commands
internal import Raw

struct JoinedPage: Sendable {
    let scan: RawScan
    private(set) var page = RawPage()
    /// The keys after the last entry or common prefix. A common prefix may cover whole regions.
    private var rest: KeyRange
    private var isFull = false

    init(_ scan: RawScan) {
        self.scan = scan
        rest = scan.range
    }

    /// The keys that may still add to the page.
    var wanted: KeyRange { isFull ? .empty : rest }

    func command(for piece: KeyRange) -> Command {
        var scan = scan
        scan.range = piece.intersection(rest)
        scan.limit -= page.count
        return .raw(.scan(scan))
    }

    mutating func append(_ next: RawPage) {
        var taken: RawPage.Entry?
        var prefixes = next.commonPrefixes[...]
        next.arena.withUnsafeBytes { arena in
            for entry in next.entries {
                let key = UnsafeRawBufferPointer(rebasing: arena[entry.key])
                while !isFull, let prefix = prefixes.first,
                    prefix.bytes.lexicographicallyPrecedes(key) != scan.reverse
                {
                    append(commonPrefix: prefixes.removeFirst())
                }
                guard !isFull, page.hasRoom(for: entry.key.count + entry.value.count) else {
                    isFull = true
                    break
                }
                let value = UnsafeRawBufferPointer(rebasing: arena[entry.value])
                page.append(key: key, value: value, expiresAt: entry.expiresAt)
                taken = entry
            }
        }
        for prefix in prefixes where !isFull { append(commonPrefix: prefix) }
        if let taken {
            let key = Key(Bytes(next.arena[taken.key]))
            rest = rest.rest(after: KeyRange(start: key, end: key.successor), reverse: scan.reverse)
        }
        isFull = isFull || next.rest != nil || page.count >= scan.limit
        if isFull, !rest.isEmpty { page.rest = rest }
    }

    private mutating func append(commonPrefix: Key) {
        isFull = !page.hasRoom(for: commonPrefix.bytes.count)
        guard !isFull else { return }
        page.append(commonPrefix: commonPrefix)
        rest = rest.rest(after: KeyRange(prefix: commonPrefix), reverse: scan.reverse)
    }
}
