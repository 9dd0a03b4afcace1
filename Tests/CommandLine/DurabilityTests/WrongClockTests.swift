// A real node whose wall clock is set while it runs and between two starts: expired keys stay gone,
// and no other key is lost. Debian's libfaketime sets the clock.
import Foundation
import ProcessSupport
import Testing

/// The wall clock of the nodes that a test starts.
private struct WallClock {
    private static let library = "/usr/lib/x86_64-linux-gnu/faketime/libfaketimeMT.so.1"
    // `make test` installs the library; a run without make may lack it.
    static let canBeSet = FileManager.default.fileExists(atPath: library)

    let file: URL

    init(in folder: URL) throws {
        file = folder.appending(path: "clock")
        try set(bySeconds: 0)
    }

    func set(bySeconds seconds: Int) throws {
        try Data(String(format: "%+d\n", seconds).utf8).write(to: file, options: .atomic)
    }

    /// Before the words of a program.
    var prefix: [String] {
        [
            "env", "LD_PRELOAD=\(Self.library)", "FAKETIME_TIMESTAMP_FILE=\(file.path)",
            "FAKETIME_NO_CACHE=1", "FAKETIME_DONT_FAKE_MONOTONIC=1", "DONT_FAKE_MONOTONIC=1",
        ]
    }
}

@Suite(.serialized, .enabled(if: WallClock.canBeSet, "needs libfaketime"))
struct WrongClockTests {
    private static let year = 31_536_000

    private func put(_ key: String, for seconds: Int, _ node: LiveNode) throws {
        let target = "/v1/raw/kv/\(key)?ttl_seconds=\(seconds)"
        #expect(try node.connect().request("PUT", target, Array("v".utf8)).isSuccess)
    }

    /// Uses several connections, so that each core is asked.
    private func statuses(_ key: String, _ node: LiveNode) throws -> Set<Int> {
        Set(try (0..<6).map { _ in try node.connect().request("GET", "/v1/raw/kv/\(key)").status })
    }

    @Test(arguments: [-3_600, -year]) func expiredKeysStayGoneAfterAKill(jump: Int) throws {
        try withFolder { folder in
            let clock = try WallClock(in: folder)
            let data = folder.path + "/data"
            let node = try LiveNode(data: data, prefix: clock.prefix)
            defer { node.kill() }
            try put("gone", for: 1, node)
            try put("there", for: 3_600, node)
            let isGone = poll(.seconds(5)) { (try? statuses("gone", node)) == [404] }
            #expect(isGone)
            node.kill()
            try clock.set(bySeconds: jump)
            let next = try LiveNode(data: data, prefix: clock.prefix)
            defer { next.kill() }
            #expect(try statuses("gone", next) == [404])
            #expect(try statuses("there", next) == [200])
            try put("short", for: 1, next)
            let isShort = poll(.seconds(5)) { (try? statuses("short", next)) == [404] }
            #expect(isShort)
        }
    }

    @Test(arguments: [-year, -3_600, 5 * year]) func aClockIsSetWhileTheNodeRuns(jump: Int) throws {
        try withFolder { folder in
            let clock = try WallClock(in: folder)
            let node = try LiveNode(data: folder.path + "/data", prefix: clock.prefix)
            defer { node.kill() }
            try put("there", for: 3_600, node)
            try put("short", for: 3, node)
            try clock.set(bySeconds: jump)
            #expect(try statuses("short", node) == [200])
            let isShort = poll(.seconds(8)) { (try? statuses("short", node)) == [404] }
            #expect(isShort)
            #expect(try statuses("there", node) == [200])
            try clock.set(bySeconds: 0)
            #expect(try statuses("short", node) == [404])
            #expect(try statuses("there", node) == [200])
        }
    }
}
