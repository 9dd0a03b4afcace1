/// The rows that a statement has read in order to change or lock them.
///
/// PostgreSQL passes only a number from the scan to the change, and a join may scan a whole table
/// to change one row. So the rows form a log whose older part is in a file, and a handle is an
/// offset. PostgreSQL's own temporary files cannot be used, because their errors are long jumps.
internal import Base
internal import CPostgres
private import Glibc
internal import SQLSession

final class RowHandles {
    /// The key and the value follow it in the log. A row of the transaction has the version 0.
    private typealias Header = (keyBytes: Int, valueBytes: Int, version: UInt64)

    private var file: Int32 = -1
    private var fileBytes = 0
    private var tail = Bytes()

    deinit { if file >= 0 { close(file) } }

    func add(_ row: StoredRow) throws(SQLError) -> Int {
        if tail.count > Limits.sqlCandidateBytes { try spill() }
        let handle = fileBytes + tail.count
        let header: Header = (row.key.bytes.count, row.value.count, row.version ?? 0)
        withUnsafeBytes(of: header) { tail += $0 }
        tail += row.key.bytes
        tail += row.value
        return handle
    }

    func row(_ handle: Int) throws(SQLError) -> StoredRow {
        let size = MemoryLayout<Header>.size
        let header = try read(size, at: handle).withUnsafeBytes {
            $0.loadUnaligned(as: Header.self)
        }
        return StoredRow(
            key: Key(try read(header.keyBytes, at: handle + size)),
            value: try read(header.valueBytes, at: handle + size + header.keyBytes),
            version: header.version == 0 ? nil : header.version)
    }

    private func read(_ count: Int, at offset: Int) throws(SQLError) -> Bytes {
        guard offset >= 0, count >= 0, count <= fileBytes + tail.count - offset else {
            throw SQLError(.internalError, "the statement has not read this row")
        }
        if offset >= fileBytes { return Bytes(tail[(offset - fileBytes)...].prefix(count)) }
        var bytes = Bytes(repeating: 0, count: count)
        guard pread(file, &bytes, count, offset) == count else { throw Self.failure() }
        return bytes
    }

    private func spill() throws(SQLError) {
        guard martlet_host_allows_file(fileBytes + tail.count) else {
            throw SQLError(
                .configurationLimitExceeded, "temporary file size exceeds temp_file_limit",
                hint: "Raise it, or add a condition that selects fewer rows of the table.")
        }
        if file < 0 {
            // The working directory of a backend is the data directory.
            var name = Array("pgsql_tmp_martlet_XXXXXX".utf8CString)
            file = mkstemp(&name)
            guard file >= 0, unlink(name) == 0 else { throw Self.failure() }
        }
        // A short write sets no error number.
        errno = ENOSPC
        guard pwrite(file, tail, tail.count, fileBytes) == tail.count else { throw Self.failure() }
        fileBytes += tail.count
        tail.removeAll(keepingCapacity: true)
    }

    private static func failure() -> SQLError {
        SQLError(
            .ioError, "cannot use a temporary file: \(String(cString: strerror(errno)))",
            hint: "Check the disk of PostgreSQL's data directory, and its free space.")
    }
}
