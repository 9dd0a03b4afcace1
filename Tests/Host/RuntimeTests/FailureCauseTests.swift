// The errors of system calls behind RocksDB's codes.
import RocksStorage
import Runtime
import Storage
import Testing

struct FailureCauseTests {
    @Test(arguments: [
        (
            "Invalid argument: Found options incompatible with filesystem: IO error: While open a "
                + "file for random read: db/CURRENT: Permission denied", FailureCause.denied
        ),
        ("IO error: While open a file for appending: 9.sst: Too many open files", .descriptors),
        ("IO error: While appending to file: 4.log: Disk quota exceeded", .full),
        ("IO error: While fdatasync: 4.log: Input/output error", .device),
        ("Corruption: Can't access /9.sst: IO error: while stat: Input/output error", .device),
        ("Corruption: Can't access /9.sst: IO error: Stale file handle", .device),
        ("Corruption: block checksum mismatch", .damage),
    ])
    func theTextDecides(text: String, cause: FailureCause) {
        guard case .error(let error) = RocksStatus(text) else {
            Issue.record("the status is an error")
            return
        }
        #expect(FailureCause(error) == cause)
    }
}
