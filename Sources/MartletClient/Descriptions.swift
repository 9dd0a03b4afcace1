/// How `print` and logs show results. Keys and values are text there, unless they are not UTF-8.
internal import Base

extension Client.Entry: CustomStringConvertible {
    public var description: String {
        let expires = expiry.map { ", expiresAt: \(String(decoding: $0, as: UTF8.self))" } ?? ""
        return "Entry(key: \(shown(key)), value: \(shown(value)), version: \(version)\(expires))"
    }
}

extension Client.Document: CustomStringConvertible {
    public var description: String { String(validating: bytes, as: UTF8.self) ?? shown(bytes) }
}

extension Client.Change: CustomStringConvertible {
    public var description: String {
        let parts = [
            "kind: \(kind)", "key: \(shown(key))", entry.map { "value: \(shown($0.value))" },
            previous.map { "previous: \(shown($0.value))" },
        ]
        return "Change(\(parts.compactMap(\.self).joined(separator: ", ")))"
    }
}

extension Client.Outcome.Result: CustomStringConvertible {
    public var description: String {
        let parts = [
            entry.map { "entry: \($0)" }, key.map { "key: \(shown($0))" },
            number.map { "number: \($0)" }, entries.isEmpty ? nil : "entries: \(entries)",
            next.map { "next: \(shown($0.range.start.bytes))" }, "found: \(found)",
        ]
        return "Result(\(parts.compactMap(\.self).joined(separator: ", ")))"
    }
}

/// Text in quotes and with escapes, or else hexadecimal digits.
private func shown(_ bytes: Bytes) -> String {
    if let text = String(validating: bytes, as: UTF8.self) { return text.debugDescription }
    return "0x" + bytes.map { ($0 < 0x10 ? "0" : "") + String($0, radix: 16) }.joined()
}
