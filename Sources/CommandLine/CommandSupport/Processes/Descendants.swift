/// Finds and kills all processes below one, whichever process groups and sessions they have begun.
package import Glibc

package enum Descendants {
    /// A process that waits for a hung disk does not end, and must not keep its killer for ever.
    private static let roundsMax = 200
    private static let pauseMicroseconds: UInt32 = 5_000

    /// Returns when they have ended. `root` has to adopt orphans, or else the children that are
    /// started meanwhile escape. A process of another user, as under `sudo`, cannot be killed.
    package static func kill(below root: pid_t) {
        // One search may miss a process whose parent ends at that moment.
        var emptyRounds = 0
        for _ in 0..<roundsMax where emptyRounds < 2 {
            let alive = find(below: root).count { Glibc.kill($0.id, SIGKILL) == 0 && !$0.hasEnded }
            emptyRounds = alive == 0 ? emptyRounds + 1 : 0
            if alive > 0 { usleep(pauseMicroseconds) }
        }
    }

    private struct Entry {
        var id: pid_t
        var parent: pid_t
        var hasEnded: Bool

        /// Reads `ID (NAME) STATE PARENT …` of proc_pid_stat(5). The name may contain any byte.
        init?(_ id: pid_t) {
            guard case .success(let line) = readFile("/proc/\(id)/stat", limit: 4_096),
                let nameEnd = line.lastIndex(of: UInt8(ascii: ")"))
            else { return nil }
            let fields = String(decoding: line[nameEnd...], as: UTF8.self).split(separator: " ")
            guard fields.count > 2, let parent = pid_t(fields[2]) else { return nil }
            (self.id, self.parent, hasEnded) = (id, parent, fields[1] == "Z")
        }
    }

    private static func find(below root: pid_t) -> [Entry] {
        let all = numbers(in: "/proc").compactMap(Entry.init)
        var children = Dictionary(grouping: all, by: \.parent)
        var found = children.removeValue(forKey: root) ?? []
        var next = 0
        while next < found.count {
            found += children.removeValue(forKey: found[next].id) ?? []
            next += 1
        }
        return found
    }
}

/// The names in a folder of /proc that are numbers: processes or descriptors.
func numbers(in path: String) -> [Int32] {
    guard let folder = opendir(path) else { return [] }
    defer { closedir(folder) }
    var found: [Int32] = []
    while let entry = readdir(folder) {
        let name = withUnsafeBytes(of: entry.pointee.d_name) {
            String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self)
        }
        if let number = Int32(name) { found.append(number) }
    }
    return found
}
