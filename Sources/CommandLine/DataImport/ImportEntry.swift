/// An entry of the input of `martlet kv import`, from JSON or from a table.
package import Base
internal import JSONBytes
package import Terminal

package struct ImportEntry: Hashable, Sendable {
    package enum Expiry: Hashable, Sendable {
        case never
        case seconds(UInt64)
        case at(WallTime)
    }

    package var key: Bytes
    package var value: Bytes
    package var expiry: Expiry
    /// The line on which the entry begins, from 1.
    package var line: Int

    /// Enough input for a key and the largest value if every byte is escaped as six characters.
    package static let textBytesMax = 32 << 20

    package init(key: Bytes, value: Bytes, expiry: Expiry, line: Int) {
        self.key = key
        self.value = value
        self.expiry = expiry
        self.line = line
    }

    /// Writes its operation of a batch or a transaction.
    func writePut(ifAbsent: Bool = false, timeToLive: UInt64? = nil, to json: inout JSONWriter) {
        json.beginObject()
        json.member("op", "put")
        json.twin("key", "key_base64", key, alwaysBase64: true)
        json.twin("value", "value_base64", value, alwaysBase64: true)
        if ifAbsent { json.member("if_absent", true) }
        if let timeToLive { json.member("ttl_seconds", timeToLive) }
        json.endObject()
    }
}

extension ImportEntry.Expiry {
    /// Reads `ttl_seconds`.
    /// - Parameter seconds: nil if the input is not a whole number.
    package init(seconds: UInt64?) throws(TimeMistake) {
        guard let seconds, (1...Limits.timeToLiveSecondsMax).contains(seconds) else {
            throw TimeMistake(cause: "\"ttl_seconds\" is from 1 to \(Limits.timeToLiveSecondsMax)")
        }
        self = .seconds(seconds)
    }

    /// The time to live: nil for ever, 0 if the time has passed. It is rounded up, so that a lock
    /// never ends early.
    package func seconds(from now: WallTime) -> UInt64? {
        switch self {
        case .never: return nil
        case .seconds(let seconds): return seconds
        case .at(let time):
            let milliseconds = max(time, now).milliseconds - now.milliseconds
            return min((milliseconds + 999) / 1000, Limits.timeToLiveSecondsMax)
        }
    }

    /// Reads `expires_at`.
    package init(time: String) throws(TimeMistake) {
        do {
            self = .at(try TimeText.read(time))
        } catch {
            throw TimeMistake(
                cause: "\"expires_at\" is no time like 2026-12-24T18:00:00Z"
                    + (error.cause.map { ". \($0)" } ?? " or 2026-12-24T19:00:00+01:00"))
        }
    }
}
