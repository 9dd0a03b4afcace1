/// A line of a backup after the first, with its members checked one by one. `BackupReader` checks
/// what they mean together.
internal import Base
internal import Replication
internal import Transactions

/// The line of a key. Its texts point into the parser's memory.
struct EntryLine {
    private var key: UnsafeRawBufferPointer?
    private var value: UnsafeRawBufferPointer?
    private var decodedKey: Bytes?
    private var decodedValue: Bytes?
    private(set) var version: Timestamp?
    private(set) var isUnchanged = false
    private var expiresAt: WallTime?

    // Hot path: once per key.
    init(_ line: JSONValue) throws(Problem) {
        try line.forEachMember { (name, member) throws(Problem) in
            if name.equals("key"), let text = member.text {
                key = text
            } else if name.equals("value"), let text = member.text {
                value = text
            } else if name.equals("version") {
                version = try member.backupVersion(name)
            } else if name.equals("unchanged"), member.boolean == true {
                isUnchanged = true
            } else if name.equals("key_base64") {
                decodedKey = try member.backupBase64(name)
            } else if name.equals("value_base64") {
                decodedValue = try member.backupBase64(name)
            } else if name.equals("expires_at") {
                expiresAt = try member.backupTime(name)
            } else {
                throw .illegal(name)
            }
        }
        guard (key == nil) != (decodedKey == nil),
            (1...Limits.keyBytes).contains(key?.count ?? decodedKey?.count ?? 0)
        else { throw .cause("has no key of 1 to \(Limits.keyBytes) bytes") }
        let sources = (value == nil ? 0 : 1) + (decodedValue == nil ? 0 : 1) + (isUnchanged ? 1 : 0)
        guard sources == 1, value?.count ?? decodedValue?.count ?? 0 <= Limits.valueBytes else {
            throw .cause("has no value of at most \(Limits.valueBytes) bytes")
        }
    }

    func append(to block: inout RestoreBlock) {
        (decodedKey ?? []).withUnsafeBytes { decodedKey in
            (decodedValue ?? []).withUnsafeBytes { decodedValue in
                block.append(
                    key: key ?? decodedKey, value: isUnchanged ? nil : value ?? decodedValue,
                    expiresAt: expiresAt)
            }
        }
    }
}

/// A line that begins a block, ends one, or ends the file.
struct FrameLine {
    private(set) var block: UInt64?
    private(set) var space: KeySpace?
    private(set) var end: Key?
    private(set) var checkpoint: UInt64?
    private(set) var cursor: String?
    private(set) var isComplete = false
    private(set) var blocks: UInt64?
    private(set) var entries: UInt64?
    private(set) var checksum: String?

    init(_ line: JSONValue) throws(Problem) {
        try line.forEachMember { (name, member) throws(Problem) in
            switch String(decoding: name, as: UTF8.self) {
            case "block": block = member.unsigned
            case "space": space = KeySpace(rawValue: try member.backupText(name))
            case "end", "end_base64": end = try member.backupBound(name)
            case "checkpoint": checkpoint = member.unsigned
            case "cursor": cursor = try member.backupText(name)
            case "complete": isComplete = member.boolean == true
            case "blocks": blocks = member.unsigned
            case "entries": entries = member.unsigned
            case "crc32": checksum = try member.backupText(name)
            case "martlet_backup": throw .cause("begins another backup, before this one has ended")
            default: throw .illegal(name)
            }
        }
    }
}

extension UnsafeRawBufferPointer {
    func equals(_ text: StaticString) -> Bool {
        count == text.utf8CodeUnitCount
            && compareBytes(self, UnsafeRawBufferPointer(start: text.utf8Start, count: count)) == 0
    }
}
