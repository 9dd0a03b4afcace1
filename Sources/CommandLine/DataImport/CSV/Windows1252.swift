/// The encoding in which Excel saves CSV in Western Europe and the Americas.
internal import Base

enum Windows1252 {
    /// The characters of the bytes 0x80 to 0x9F. All other bytes are their own code points.
    private static let differing = Array(
        "€\u{81}‚ƒ„…†‡ˆ‰Š‹Œ\u{8D}Ž\u{8F}\u{90}‘’“”•–—˜™š›œ\u{9D}žŸ".unicodeScalars)
    private static let unassigned: Set<UInt8> = [0x81, 0x8D, 0x8F, 0x90, 0x9D]
    /// Words of Western languages have at most three letters in a row that are not ASCII.
    private static let runMax = 3

    static func text(_ bytes: Bytes) -> String {
        var text = ""
        for byte in bytes {
            let isDiffering = (0x80...0x9F).contains(byte)
            text.unicodeScalars.append(isDiffering ? differing[Int(byte) - 0x80] : .init(byte))
        }
        return text
    }

    /// The name that `iconv` has for the next most likely encoding of a row. A few such bytes among
    /// Latin letters are accents or punctuation, and only whole words of them are another script.
    static func alternative(for cells: [Bytes]) -> String {
        let all: [ArraySlice<UInt8>] = cells.flatMap { $0.split { $0 < 0x40 } }
        let words = all.filter { word in
            let high: Int = word.count { $0 >= 0x80 }
            return word.count > runMax && 2 * high > word.count
        }
        let foreign = Bytes(words.joined())
        guard 2 * foreign.count > cells.joined().count(where: { $0 >= 0x80 }),
            4 * foreign.count > cells.joined().count(where: { $0 >= 0x40 })
        else { return "MACINTOSH" }
        return 10 * foreign.count { $0 >= 0xC0 } >= 9 * foreign.count ? "WINDOWS-1251" : "GB18030"
    }

    /// False for bytes that are more likely Cyrillic, Greek, Chinese or Japanese in a code page of
    /// their own, where whole words consist of bytes above ASCII.
    static func isPlausible(_ bytes: Bytes) -> Bool {
        !bytes.contains(where: unassigned.contains)
            && bytes.split { $0 < 0x80 }.allSatisfy { run in
                run.count <= runMax || text(Bytes(run)).allSatisfy("äöüßÄÖÜéè€…„“”–".contains)
            }
    }
}
