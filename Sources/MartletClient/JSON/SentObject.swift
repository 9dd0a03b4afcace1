/// An object in a request. Each `with` adds a member, unless its value is nil or false.
internal import Base
internal import JSONBytes

struct SentObject: Sendable {
    private var members = Bytes()

    var json: Bytes { [UInt8(ascii: "{")] + members.dropFirst() + [UInt8(ascii: "}")] }

    static func array(_ objects: [SentObject]) -> Bytes {
        var array = [UInt8(ascii: "[")]
        for object in objects {
            if array.count > 1 { array.append(UInt8(ascii: ",")) }
            array += object.json
        }
        return array + [UInt8(ascii: "]")]
    }

    @inline(never)
    consuming func with(_ name: String, json: Bytes?) -> SentObject {
        guard let json else { return self }
        members += ",\"\(name)\":".utf8
        members += json
        return self
    }

    consuming func with(_ name: String, text: String?) -> SentObject {
        with(name, json: text.map { JSON(string: $0).bytes })
    }

    /// It always uses base64, because escapes could make text six times as long.
    consuming func with(_ name: String, bytes: Bytes?) -> SentObject {
        with(name + "_base64", json: bytes.map { JSON(string: Base64.encode($0)).bytes })
    }

    consuming func with(_ name: String, number: Int?) -> SentObject {
        with(name, json: number.map { Bytes($0.description.utf8) })
    }

    consuming func with(_ name: String, flag: Bool) -> SentObject {
        with(name, json: flag ? JSON(literal: true).bytes : nil)
    }

    consuming func with(_ name: String, list: [SentObject]) -> SentObject {
        with(name, json: Self.array(list))
    }

    consuming func with(membersOf other: SentObject) -> SentObject {
        members += other.members
        return self
    }

    /// A node takes whole seconds, so the time is rounded up.
    consuming func with(ttl: Duration?) -> SentObject {
        guard let (seconds, rest) = ttl?.components else { return self }
        return with("ttl_seconds", number: Int(seconds) + (rest > 0 ? 1 : 0))
    }
}
