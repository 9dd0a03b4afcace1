/// The oldest version at which the versioned space can be read: older ones may have been collected.
///
/// It is one record in the group's data. A read takes its view of the data first and finds the
/// record in it: so either the record refuses the read, or the view still has everything that the
/// read needs. History that this prevents: (1) a read at 100 begins, (2) the safe point becomes
/// 200, and versions that were visible at 100 are deleted, (3) the read lacks keys and reports no
/// error.
package import Base
package import Storage

package enum SafePoint {
    /// Where the record stands in the raw family. Frozen.
    package static let key = SystemSpace.key("safe-point")

    /// - Parameter start: the first key of a region that has no locks below `version`. Earlier
    ///   programs ignore it, and write none.
    package static func encode(_ version: Timestamp, ofKeysFrom start: Key? = nil) -> Bytes {
        var bytes = Bytes()
        bytes.appendUInt64(version.rawValue)
        if let start { bytes.appendPrefixed(start.bytes) }
        return SystemSpace.record(bytes)
    }

    /// nil unless the record was written for a region that begins at this key.
    package static func read(
        _ found: Lookup, ofKeysFrom start: Key
    ) throws(StorageError) -> Timestamp? {
        guard let version = try read(found) else { return nil }
        return found == .found(encode(version, ofKeysFrom: start)) ? version : nil
    }

    /// nil if memory does not have the record; zero if there is none.
    package static func read(
        _ found: consuming Lookup
    ) throws(StorageError) -> Timestamp? {
        switch consume found {
        case .notCached: return nil
        case .missing: return .zero
        case .found(let record):
            var cursor = ByteCursor(record)
            do throws(DecodeError) {
                return Timestamp(rawValue: try cursor.readUInt64())
            } catch {
                throw .corrupt("the safe point: \(error)")
            }
        }
    }
}
