/// How commands print a time.
package import Base

extension WallTime {
    package var text: String { String(decoding: rfc3339, as: UTF8.self) }
}
