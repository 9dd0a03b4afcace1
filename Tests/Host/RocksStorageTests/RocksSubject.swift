// A RocksDB engine in a folder of its own, removed with it.
import Base
import EngineSuite
import Foundation
import ProcessSupport
import RocksStorage
import Sealing
import Storage

final class TemporaryFolder: Sendable {
    let path: String

    init() {
        path = NSTemporaryDirectory() + "martlet-test-" + UUID().uuidString
        precondition(mkdir(path, 0o700) == 0)
    }

    deinit {
        do {
            try FileManager.default.removeItem(atPath: path)
        } catch {
            print("left behind: \(path): \(error)")
        }
    }
}

/// Copies what a crash would leave, with all links. RocksDB's threads go on writing and deleting
/// files, even in a store that has failed, so a copy during which a file changed is made again.
func copyOpenStore(_ source: String, to target: String) throws {
    let script = """
        files() { find '\(source)' -ignore_readdir_race -type f -printf '%p %s\\n' | sort; }
        for _ in $(seq 1000); do
            before=$(files)
            if cp -a '\(source)' '\(target)' && [ "$before" = "$(files)" ]; then exit 0; fi
            rm -rf '\(target)'
        done
        exit 1
        """
    try Tool.shell(script, in: URL(filePath: "/"))
}

extension RocksOptions {
    /// Small enough that tests meet flushes and compactions.
    static var small: RocksOptions {
        var options = RocksOptions(
            for: MachineResources(memoryBytes: 256 << 20, cores: 2, fileDescriptors: 1024),
            diskBytes: 64 << 20)
        if Program.keyFile != nil {
            options.dataKeys = KeyRing(EncryptionKey(bytes: Bytes(0..<32)))
        }
        return options
    }
}

final class RocksSubject: EngineSubject {
    let folder = TemporaryFolder()
    /// A change takes effect with `reopen`.
    var options: RocksOptions
    private var open: RocksEngine?

    init(options: RocksOptions = .small) throws {
        self.options = options
        open = try RocksEngine(
            path: folder.path + "/db", options: options, creating: true, lease: folder)
    }

    var rocks: RocksEngine { open! }
    var engine: any KeyValueEngine { rocks }

    func reopen() throws {
        open = nil
        open = try RocksEngine(
            path: folder.path + "/db", options: options, creating: false, lease: folder)
    }

    func disturb(_ choice: UInt64, mayReopen: Bool) throws {
        switch choice % 3 {
        case 0 where mayReopen: try reopen()
        case 1: try rocks.flush()
        default: rocks.compact(.raw, .all)
        }
    }
}
