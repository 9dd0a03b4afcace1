/// Reads and checks the whole input before the first write, and keeps what the writing needs.
///
/// It makes no values and sends nothing, so it costs a small part of an import.
internal import Base
internal import CommandSupport
internal import Settings
internal import Terminal

struct ImportSurvey {
    /// The number of entries, and their least and greatest key.
    private(set) var count = 0
    private(set) var bounds: (least: Bytes, greatest: Bytes)?
    /// Whether a key has two slashes, of which one follows the prefix.
    private(set) var hasSubfolders = false
    private(set) var warnings: [Diagnosis] = []
    private(set) var types: TableTypes?
    private let advice: ImportAdvice
    private let footer: CSVFooter
    private var keys: RepeatedKeys

    /// An escape such as `\u0001` makes six bytes of one.
    private static let growthMax = 6
    private static let progressEntries = 10_000

    init(_ advice: ImportAdvice) throws(CommandFailure) {
        self.advice = advice
        footer = try ImportEntries.footer(advice)
        keys = RepeatedKeys(advice)
        var entries = try ImportEntries(advice, footer: footer)
        try entries.checkOptions()
        var columns: TableSurvey?
        if let table = entries.table, entries.hasRows {
            columns = try TableSurvey(of: table, advice)
        }
        var (longestRow, least, progress) = (0, Bytes?.none, ProgressLine())
        defer { progress.clear() }
        let prefixBytes = advice.options.keyPrefix?.utf8.count ?? 0
        while let entry = try entries.next() {
            count += 1
            try keys.add(entry, at: count)
            if least.map({ entry.key.lexicographicallyPrecedes($0) }) ?? true { least = entry.key }
            hasSubfolders = hasSubfolders || Self.isInSubfolder(entry.key, after: prefixBytes)
            if let row = entries.row {
                columns?.add(row)
                longestRow = max(longestRow, row.byteCount)
            }
            if count % Self.progressEntries == 0 { progress.show("\(count) entries checked") }
        }
        if let least { bounds = (least, keys.seen.greatest) }
        try entries.checkEnd(count: count)
        (types, warnings) = (try columns?.types(), columns?.warnings ?? [])
        if !keys.seen.isExact { try compareKeysInShares() }
        if let types, Self.growthMax * longestRow + types.overheadBytes > Limits.valueBytes {
            // Only its object tells whether a long row is too large.
            entries = try self.entries()
            while try entries.next() != nil {}
        }
    }

    private static func isInSubfolder(_ key: Bytes, after prefixBytes: Int) -> Bool {
        let slash = UInt8(ascii: "/")
        guard let last = key.lastIndex(of: slash), last >= prefixBytes else { return false }
        return key.firstIndex(of: slash) != last
    }

    /// Begins a reading of the entries as they are stored.
    func entries() throws(CommandFailure) -> ImportEntries {
        try ImportEntries(advice, footer: footer, types: types, lastPlaces: keys.lastPlaces)
    }

    /// Reads an unsorted input with more keys than `SeenKeys` remembers once for each share.
    private mutating func compareKeysInShares() throws(CommandFailure) {
        // The shares differ in size, so there is one more than the keys would need.
        let shares = UInt64(count / SeenKeys.hashesDefault + 2)
        for share in 0..<shares {
            keys.seen = SeenKeys(hashesMax: .max)
            var (entries, place) = (try ImportEntries(advice, footer: footer), 0)
            while let entry = try entries.next() {
                place += 1
                if Fingerprint(of: entry.key).high % shares == share {
                    try keys.add(entry, at: place)
                }
            }
        }
    }
}

/// Refuses a key that the input has had before, because only one of its rows could be stored.
struct RepeatedKeys {
    var seen = SeenKeys()
    /// With `--keep-last`, the place of the last entry of each repeated key, from 1.
    private(set) var lastPlaces: [Fingerprint: Int] = [:]
    var advice: ImportAdvice

    init(_ advice: ImportAdvice) { self.advice = advice }

    mutating func add(_ entry: ImportEntry, at place: Int) throws(CommandFailure) {
        guard !seen.insert(entry.key) else { return }
        guard !advice.options.keepLast else {
            return lastPlaces[Fingerprint(of: entry.key)] = place
        }
        let fact =
            "line \(entry.line) has the key \(CSVReader.shown(entry.key)) of an earlier row, so "
            + "one of them would be lost"
        let command =
            advice.options.keys == nil
            ? advice.command(because: "stores only the last value of a key") { $0.keepLast = true }
            : advice.keys(or: "--key-columns A,B; or --keep-last")
        throw CommandFailure(Diagnosis(.error, "key_repeated", fact, advice: command), .dataWrong)
    }
}
