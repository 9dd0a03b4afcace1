/// A parsed JSON response. Its members keep the server's order, in which commands print them.
package import API
package import Base
package import HTTPCore
internal import Settings
package import Terminal

package enum AnswerValue {
    case text(Bytes)
    case number(UInt64)
    case fraction(Double)
    case boolean(Bool)
    case list([AnswerValue])
    case object([AnswerMember])
    /// A negative integer, or null in a list. No command reads these.
    case other

    package static func text(_ text: String) -> AnswerValue { .text(Bytes(text.utf8)) }

    package var isEmptyList: Bool {
        if case .list(let items) = self { items.isEmpty } else { false }
    }
}

package struct AnswerMember {
    package var name: String
    package var value: AnswerValue

    package init(name: String, value: AnswerValue) { (self.name, self.value) = (name, value) }
}

package struct AnswerObject {
    package private(set) var members: [AnswerMember]

    /// Fails with `not_martlet` if the document is not a JSON object.
    package init(_ document: Bytes, of origin: Origin) throws(CommandFailure) {
        do throws(Problem) {
            try self.init(document)
        } catch {
            throw CommandFailure(
                Diagnosis(
                    .error, "not_martlet", "\(origin) answered, but it is not Martlet",
                    advice: "curl -v \(origin)/"), .unreachable)
        }
    }

    package init(_ document: Bytes) throws(Problem) {
        members = try JSONValue.read(document) { (value) throws(Problem) in
            try AnswerObject.members(value)
        }
    }

    package init(_ members: [AnswerMember] = []) { self.members = members }

    private static func members(_ value: JSONValue) throws(Problem) -> [AnswerMember] {
        var members: [AnswerMember] = []
        try value.forEachMember { (name, value) throws(Problem) in
            // A null member counts as absent.
            guard value.kind != .null else { return }
            let name = String(decoding: name, as: UTF8.self)
            members.append(AnswerMember(name: name, value: try read(value)))
        }
        return members
    }

    private static func read(_ value: JSONValue) throws(Problem) -> AnswerValue {
        switch value.kind {
        case .string: return value.text.map { .text(Bytes($0)) } ?? .other
        case .integer, .fraction:
            return value.unsigned.map { .number($0) } ?? value.fraction.map { .fraction($0) }
                ?? .other
        case .boolean: return value.boolean.map { .boolean($0) } ?? .other
        case .object: return .object(try members(value))
        case .array:
            var items: [AnswerValue] = []
            try value.forEachElement { (item) throws(Problem) in items.append(try read(item)) }
            return .list(items)
        case .null: return .other
        }
    }

    package subscript(_ name: String) -> AnswerValue? { members.first { $0.name == name }?.value }

    /// Adds, replaces or removes a member.
    package mutating func set(_ name: String, to value: AnswerValue?) {
        members.removeAll { $0.name == name }
        if let value { members.append(AnswerMember(name: name, value: value)) }
    }

    package func number(_ name: String) -> UInt64? {
        if case .number(let number)? = self[name] { number } else { nil }
    }

    package func real(_ name: String) -> Double? {
        if case .fraction(let value)? = self[name] {
            value
        } else {
            number(name).map { Double($0) }
        }
    }

    package func flag(_ name: String) -> Bool? {
        if case .boolean(let flag)? = self[name] { flag } else { nil }
    }

    package func text(_ name: String) -> String? {
        if case .text(let bytes)? = self[name] {
            String(decoding: bytes, as: UTF8.self)
        } else {
            nil
        }
    }

    package func objects(_ name: String) -> [AnswerObject] {
        guard case .list(let items)? = self[name] else { return [] }
        return items.compactMap {
            if case .object(let members) = $0 { AnswerObject(members) } else { nil }
        }
    }

    package func object(_ name: String) -> AnswerObject? {
        if case .object(let members)? = self[name] { AnswerObject(members) } else { nil }
    }

    /// The string and Boolean members as JSON. Entries and continuation requests have no others.
    package var json: JSONObject {
        var object = JSONObject()
        for member in members {
            switch member.value {
            case .text(let bytes) where member.name == QuotedValues.name:
                object.addRaw(member.name, String(decoding: bytes, as: UTF8.self))
            case .text(let bytes): object.add(member.name, String(decoding: bytes, as: UTF8.self))
            case .boolean(let flag): object.add(member.name, flag)
            case .number, .fraction, .list, .object, .other: break
            }
        }
        return object
    }

    /// Returns the bytes of the member `name`, or of `name_base64`.
    package func bytes(_ name: String) -> Bytes? {
        if case .text(let bytes)? = self[name] { return bytes }
        guard case .text(let encoded)? = self[name + "_base64"] else { return nil }
        do throws(DecodeError) { return try Base64.decode(encoded) } catch { return nil }
    }
}
