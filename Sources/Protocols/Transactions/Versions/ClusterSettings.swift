/// What clients change at run time for all nodes (`/v1/settings`).
///
/// The settings are one record under the prefix `s`, so logs and snapshots replicate them like
/// keys. A leader reads the record when it begins to lead and after each change. A setting that no
/// client has changed is absent, and has the default of the program.
package import Base
package import Storage

package struct ClusterSettings: Hashable, Sendable {
    /// How long old versions remain readable.
    package var historySeconds: UInt64?

    package init(historySeconds: UInt64? = nil) { self.historySeconds = historySeconds }

    /// The position of the record in the column family `raw`. Frozen.
    package static let key = SystemSpace.key("settings")

    /// - Parameter found: The record under `key`.
    /// - Returns: nil if memory does not contain it.
    package init?(_ found: consuming Lookup) throws(StorageError) {
        switch consume found {
        case .notCached: return nil
        case .missing: self.init()
        case .found(let record):
            do throws(DecodeError) {
                try self.init(decoding: record)
            } catch {
                throw .corrupt("the settings of the cluster: \(error)")
            }
        }
    }

    private init(decoding record: Bytes) throws(DecodeError) {
        var reader = WireReader(try SystemSpace.content(of: record))
        while let field = try reader.next() {
            switch field.number {
            case 1: historySeconds = try reader.varint(field)
            default: try reader.skip(field)
            }
        }
    }

    package var encoded: Bytes {
        var bytes = Bytes()
        bytes.appendField(1, optionalVarint: historySeconds)
        return SystemSpace.record(bytes)
    }

    /// Adopts the settings that `change` contains.
    package mutating func apply(_ change: ClusterSettings) {
        historySeconds = change.historySeconds ?? historySeconds
    }
}

/// The settings, and how far back the history reaches now. A longer history does not return
/// versions that are removed already.
package struct SettingsReport: Hashable, Sendable {
    package var settings: ClusterSettings
    /// The safe point; zero while nothing has been removed.
    package var oldest: Timestamp
    /// Only a read has them.
    package var pauses: VersionPauses

    package init(settings: ClusterSettings, oldest: Timestamp, pauses: VersionPauses = .init()) {
        self.pauses = pauses
        self.settings = settings
        self.oldest = oldest
    }
}
