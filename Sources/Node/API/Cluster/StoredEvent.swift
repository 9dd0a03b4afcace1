/// One line of a store's history of events.
package import Base
package import Placement

package struct StoredEvent: Sendable {
    package let name: String
    package let isNotice: Bool
    package let finding: Finding

    /// Returns nil for a torn or damaged line, which must not get into a response.
    package init?(_ line: Bytes) {
        guard line.first == UInt8(ascii: "{") else { return nil }
        var (name, time, level) = (Bytes(), Bytes(), Bytes())
        do {
            try JSONValue.read(line) { (object) throws(Problem) in
                try object.forEachMember { member, value in
                    guard let text = value.text else { return }
                    if member.elementsEqual("event".utf8) { name = Bytes(text) }
                    if member.elementsEqual("ts".utf8) { time = Bytes(text) }
                    if member.elementsEqual("level".utf8) { level = Bytes(text) }
                }
            }
            finding = Finding(at: try WallTime(rfc3339: time), json: line)
        } catch {
            return nil
        }
        self.name = String(decoding: name, as: UTF8.self)
        isNotice = level.elementsEqual("notice".utf8)
    }
}
