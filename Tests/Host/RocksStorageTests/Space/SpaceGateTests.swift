// A file system that hangs blocks only the thread that queries it.
import Base
import Foundation
import ProcessSupport
import RocksStorage
import Storage
import Testing

@Suite struct SpaceGateTests {
    private final class Disk: Sendable {
        let isAsked = DispatchSemaphore(value: 0)
        let answers = DispatchSemaphore(value: 0)

        func measure() -> FileSystemSpace {
            isAsked.signal()
            answers.wait()
            return FileSystemSpace(free: 1 << 20, capacity: 1 << 30, freeFiles: nil)
        }
    }

    private static let needs = DiskGuard.Needs(
        flushBytes: 0, compactionBytes: 0, memtableBytes: 0)

    /// History: a write on an event loop waited for the lock of a look that hung, and with it all
    /// connections of that core.
    @Test func whatIsWrittenIsNotedMeanwhile() throws {
        let disk = Disk()
        let gate = SpaceGate { () throws(StorageError) in disk.measure() }
        let noted = DispatchSemaphore(value: 0)
        let looked = DispatchSemaphore(value: 0)
        Thread.detachNewThread {
            #expect(throws: Never.self) { try gate.look { Self.needs } }
            looked.signal()
        }
        disk.isAsked.wait()
        Thread.detachNewThread {
            gate.note(WriteBatch())
            noted.signal()
        }
        #expect(noted.wait(timeout: .now() + .seconds(Patience.seconds(20))) == .success)
        disk.answers.signal()
        looked.wait()
    }
}
