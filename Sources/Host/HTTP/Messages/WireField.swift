/// Recognises the request header fields that the server uses, by bytes and without a `String`.
internal import API
internal import Base

enum WireField {
    /// A field that is passed on with the request.
    case kept(HeaderName)
    case host
    /// `CredentialReader` decides how much of it is passed on.
    case authorization
    case origin
    case secFetchSite
    case contentLength
    /// HTTP/2 only; nghttp2 evaluates it.
    case priority
    // HTTP/1.1 only.
    case connection
    case transferEncoding
    case expect
    case upgrade
    case http2Settings

    private struct Entry {
        var name: Bytes
        var field: WireField
    }

    /// The known fields, by length of the name.
    private static let table: [[Entry]] = {
        var table: [[Entry]] = []
        func add(_ name: String, _ field: WireField) {
            let bytes = Bytes(name.utf8)
            while table.count <= bytes.count { table.append([]) }
            table[bytes.count].append(Entry(name: bytes, field: field))
        }
        for name in HeaderName.allCases {
            switch name {
            case .host: add(name.rawValue, .host)
            case .jwt: add(name.rawValue, .authorization)
            case .origin: add(name.rawValue, .origin)
            case .secFetchSite: add(name.rawValue, .secFetchSite)
            default: add(name.rawValue, .kept(name))
            }
        }
        add("content-length", .contentLength)
        add("priority", .priority)
        add("connection", .connection)
        add("transfer-encoding", .transferEncoding)
        add("expect", .expect)
        add("upgrade", .upgrade)
        add("http2-settings", .http2Settings)
        return table
    }()

    static func recognise(_ name: UnsafeBufferPointer<UInt8>) -> WireField? {
        guard name.count < table.count else { return nil }
        for entry in table[name.count] where matches(name, entry.name) { return entry.field }
        return nil
    }

    private static func matches(_ name: UnsafeBufferPointer<UInt8>, _ entry: Bytes) -> Bool {
        for index in 0..<entry.count where lowered(name[index]) != entry[index] { return false }
        return true
    }
}

/// Converts an ASCII letter to lower case and leaves other bytes unchanged.
func lowered(_ byte: UInt8) -> UInt8 {
    byte >= UInt8(ascii: "A") && byte <= UInt8(ascii: "Z") ? byte | 0x20 : byte
}

func equalIgnoringCase(_ a: some Collection<UInt8>, _ b: some Collection<UInt8>) -> Bool {
    a.count == b.count && zip(a, b).allSatisfy { lowered($0) == lowered($1) }
}

/// `elementsEqual` would compare byte by byte.
func equalBytes(_ a: UnsafeBufferPointer<UInt8>, _ b: Bytes) -> Bool {
    b.withUnsafeBytes { compareBytes(UnsafeRawBufferPointer(a), $0) == 0 }
}
