/// A filter of keys with one bit for each. It may contain further keys. Frozen.
package import Base

package struct KeyBits: OptionSet, Hashable, Sendable {
    package let rawValue: UInt64

    package init(rawValue: UInt64) { self.rawValue = rawValue }

    package init(of keys: [Key]) {
        rawValue = keys.reduce(0) { $0 | 1 << (Fingerprint(of: $1.bytes).low % 64) }
    }

    package func mayContain(_ key: Key) -> Bool { !isEmpty && contains(KeyBits(of: [key])) }
}
