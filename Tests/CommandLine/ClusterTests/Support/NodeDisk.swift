// A small disk for one node, which a test can fill and empty.
import Foundation
import Glibc
import ProcessSupport
import Testing

/// A tmpfs in a mount namespace, which disappears when its process ends.
final class NodeDisk {
    private let holder: RunningProgram
    private let folder: URL

    static let isPossible = geteuid() == 0

    init(at folder: URL, mebibytes: Int) throws {
        self.folder = folder
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        let script = #"""
            mount -t tmpfs -o "size=$2m" disk "$1" && echo mounted >&2 && exec sleep 3600
            """#
        var program = Program("--mount", "sh", "-c", script, "sh", folder.path, "\(mebibytes)")
        program.executable = URL(filePath: "/usr/bin/unshare")
        holder = try program.start()
        _ = try #require(holder.line(with: "mounted"), "\(holder.messages)")
    }

    deinit { holder.kill() }

    func placed(_ program: Program) -> Program {
        var inside = program
        inside.arguments =
            ["--target", "\(holder.pid)", "--mount", "--wdns=\(program.folder.path)", "--"]
            + [program.executable.path] + program.arguments
        inside.executable = URL(filePath: "/usr/bin/nsenter")
        return inside
    }

    /// The path of the file that fills the disk, from outside of the namespace.
    private var ballast: URL {
        URL(filePath: "/proc/\(holder.pid)").appending(path: "root").appending(path: folder.path)
            .appending(path: "ballast")
    }

    /// Bytes that stay free, too few for a node to use. The disk is never completely full, because
    /// RocksDB ends the process if that happens while it writes a table.
    static let rest: UInt64 = 1 << 20

    /// Fills the disk except for `rest`.
    func fill() throws {
        try Data().write(to: ballast)
        let file = try FileHandle(forWritingTo: ballast)
        defer { try? file.close() }
        while case let free = try free(), free > Self.rest + 4096 {
            let size = min(free - Self.rest, 1 << 20)
            do {
                try file.write(contentsOf: Data(repeating: 0, count: Int(size)))
            } catch let error as CocoaError where error.code == .fileWriteOutOfSpace {
                // The node has taken the space since it was measured.
                let end = try file.seekToEnd()
                return try file.truncate(atOffset: end - min(end, Self.rest))
            }
        }
    }

    private func free() throws -> UInt64 {
        var answer = statvfs()
        try #require(statvfs(ballast.path, &answer) == 0)
        return UInt64(answer.f_bavail) * UInt64(answer.f_frsize)
    }

    func empty() throws { try FileManager.default.removeItem(at: ballast) }
}
