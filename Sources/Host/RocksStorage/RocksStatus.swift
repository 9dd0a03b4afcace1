/// Converts RocksDB's status texts to errors of this project.
///
/// The C interface reports a status only as text. It starts with the name of the status code and,
/// for file errors, of the subcode. These names have been the same since RocksDB 4, and tests
/// verify them.
private import CRocksDB
package import Storage

/// The error text that the C interface returns.
typealias ErrorText = UnsafeMutablePointer<CChar>?

package enum RocksStatus: Hashable, Sendable {
    /// A read of cached data would have needed the disk, or a write would have had to wait although
    /// it must not. Contains RocksDB's text.
    case incomplete(String)
    case error(StorageError)

    /// Takes ownership of the text.
    init(consuming text: UnsafeMutablePointer<CChar>) {
        self.init(String(cString: text))
        rocksdb_free(text)
    }

    package init(_ text: String) {
        let incomplete = "Result incomplete: "
        if text.hasPrefix(incomplete + "IO error") || text.hasPrefix(incomplete + "Corruption") {
            // A write waited for a flush that failed; the text contains the status of the flush.
            self.init(String(text.dropFirst(incomplete.count)))
        } else if text.hasPrefix("Result incomplete") {
            self = .incomplete(text)
        } else if text.hasPrefix("Corruption") || text.hasPrefix("Invalid argument") {
            // The calls here are fixed and correct. An invalid argument therefore results from the
            // files, for example from an unknown column family or another comparator.
            self = .error(.corrupt(text))
        } else if text.hasPrefix("IO error: No such file or directory") {
            self = .error(.corrupt("a file is missing: \(text)"))
        } else if text.hasPrefix("IO error: No space left on device") {
            self = .error(.full(text))
        } else {
            self = .error(.failed(text))
        }
    }

    var error: StorageError {
        switch self {
        case .incomplete(let text): .failed("RocksDB aborted an operation that may wait: \(text)")
        case .error(let error): error
        }
    }
}

/// Calls RocksDB and throws the error that it reports.
func calling<Result>(
    _ body: (UnsafeMutablePointer<ErrorText>) -> Result
) throws(StorageError) -> Result {
    var text: ErrorText = nil
    let result = body(&text)
    if let text { throw RocksStatus(consuming: text).error }
    return result
}

/// Bytes that stay valid after a call, for the bounds of an iterator.
struct CBytes: ~Copyable {
    let pointer: UnsafeMutablePointer<CChar>
    let count: Int

    init(_ bytes: [UInt8]) {
        count = bytes.count
        pointer = .allocate(capacity: max(1, count))
        bytes.withUnsafeBytes { UnsafeMutableRawPointer(pointer).copyMemory(from: $0) }
    }

    deinit { pointer.deallocate() }
}

extension UnsafeMutableRawPointer {
    fileprivate func copyMemory(from source: UnsafeRawBufferPointer) {
        if let base = source.baseAddress { copyMemory(from: base, byteCount: source.count) }
    }
}

/// Passes the bytes to C. The pointer is never null, because RocksDB would pass it to memcmp.
func withCChars<Result>(
    _ bytes: [UInt8], _ body: (UnsafePointer<CChar>, Int) -> Result
) -> Result {
    bytes.withUnsafeBytes { raw in
        guard let base = raw.baseAddress else {
            return withUnsafePointer(to: CChar(0)) { body($0, 0) }
        }
        return body(base.assumingMemoryBound(to: CChar.self), raw.count)
    }
}
