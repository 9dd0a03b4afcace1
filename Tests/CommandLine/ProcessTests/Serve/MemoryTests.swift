// Where a node's memory lies, as the kernel tells it.
import Foundation
import ProcessSupport
import Testing

@Suite struct MemoryTests {
    static var kernelHasHugePages: Bool {
        FileManager.default.fileExists(atPath: "/sys/kernel/mm/transparent_hugepage")
    }

    /// Only this test notices if the linker does not export `operator new[]`. A machine with less
    /// memory has smaller memtables, without huge pages.
    @Test(
        .enabled(if: kernelHasHugePages && ProcessInfo.processInfo.physicalMemory >= 4 << 30)
    ) func aMemtableAsksForHugePages() throws {
        try withNode { node, url, _ in
            // A memtable brings 2 KiB with it, and asks for blocks only then.
            let value = String(repeating: "v", count: 4096)
            let put = try Tool.curl("-X", "PUT", "-d", value, "\(url)/v1/raw/kv/a")
            #expect(put.text.contains("version"))
            // Its length is not known before it is read, and other ways read only a part.
            let file = try #require(FileHandle(forReadingAtPath: "/proc/\(node.pid)/smaps"))
            let maps = String(decoding: try #require(try file.readToEnd()), as: UTF8.self)
            let flags = maps.split(separator: "\n").filter { $0.hasPrefix("VmFlags:") }
            #expect(!flags.isEmpty)
            #expect(flags.contains { $0.split(separator: " ").contains("hg") })
            // History: a block counted twice, and memtables were written out half full.
            let metrics = try Tool.curl("\(url)/metrics").text
            let bytes = metrics.firstMatch(
                of: /(?m)^martlet_engine_memtable_bytes\{family="raw"\} ([0-9]+)$/)
            let count = try #require(bytes.flatMap { Int($0.1) }, "\(metrics)")
            #expect((2 << 20...3 << 20).contains(count))
        }
    }
}
