// Damage that nothing in a log itself shows: whole records at its end have become zeros.
package import Foundation
private import Testing

/// - Parameter folder: the data directory of a node that is stopped.
package func zeroLastRecords(_ count: Int, in folder: URL) throws {
    let log = folder.appending(path: "log")
    let names = try FileManager.default.contentsOfDirectory(atPath: log.path)
    let file = log.appending(path: try #require(names.filter { $0.hasSuffix(".log") }.max()))
    var bytes = [UInt8](try Data(contentsOf: file))
    // Blocks of 32 KiB; in them a checksum, a length and a type before each record.
    var records: [Int] = []
    var offset = 0
    while offset + 7 <= bytes.count {
        let left = 32_768 - offset % 32_768
        let length = Int(bytes[offset + 4]) | Int(bytes[offset + 5]) << 8
        if left >= 7, length == 0, bytes[offset + 6] == 0 { break }
        if left >= 7 { records.append(offset) }
        offset += left < 7 ? left : 7 + length
    }
    try #require(records.count > count, "\(file.lastPathComponent) has \(records.count) records")
    for index in records[records.count - count]..<bytes.count { bytes[index] = 0 }
    try Data(bytes).write(to: file)
}
