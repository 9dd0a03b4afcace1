/// The space of records that belong to the cluster and not to a user: `s`, then the name. Frozen.
///
/// They are stored as raw values without an expiry. So a program that does not know a record keeps
/// it in its log, its snapshots and its compactions, and no request for raw keys can reach it.
package import Base

package enum SystemSpace {
    package static let prefix: UInt8 = 0x73
    /// Trailer of a raw value that does not expire (`RawRecord`).
    private static let trailer: UInt8 = 0

    package static func key(_ name: String) -> Key { Key([prefix] + Bytes(name.utf8)) }

    /// The content of a record as it is stored.
    package static func record(_ content: consuming Bytes) -> Bytes {
        content.append(trailer)
        return content
    }

    package static func content(of record: Bytes) throws(DecodeError) -> Bytes {
        guard record.last == trailer else {
            throw DecodeError(expected: "a record of the cluster", offset: record.count)
        }
        return Bytes(record.dropLast())
    }
}
