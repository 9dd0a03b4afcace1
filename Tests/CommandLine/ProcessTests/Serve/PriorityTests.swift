// No thread for which a write can wait yields the processor to those that serve requests.
import Foundation
import ProcessSupport
import Testing

@Suite struct PriorityTests {
    private static let oneTask = Int32(PRIO_PROCESS.rawValue)

    @Test(.enabled(if: getpriority(Self.oneTask, 0) < 19))
    func compactionsAndSnapshotsHaveTheUsualPriority() throws {
        try withNode { node, _, _ in
            let usual = getpriority(Self.oneTask, id_t(node.pid))
            let folder = "/proc/\(node.pid)/task"
            var (lowered, others): ([String], [String]) = ([], [])
            for thread in try FileManager.default.contentsOfDirectory(atPath: folder) {
                // A thread of the start may have ended meanwhile.
                guard let file = FileHandle(forReadingAtPath: "\(folder)/\(thread)/comm"),
                    let text = try file.readToEnd(), let id = id_t(thread)
                else { continue }
                let name = String(decoding: text.dropLast(), as: UTF8.self)
                let isLowered = getpriority(Self.oneTask, id) > usual
                if isLowered { lowered.append(name) } else { others.append(name) }
            }
            #expect(others.contains("rocksdb:low"))
            #expect(lowered == [])
        }
    }
}
