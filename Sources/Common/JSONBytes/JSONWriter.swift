/// Writes JSON (RFC 8259) directly as bytes, compact or indented.
///
/// It builds no tree and allocates nothing per field. The caller ensures the structure: a name
/// before each member of an object, and an `end` for every `begin`. The writer adds commas, escapes
/// and indentation. A JSON string cannot contain bytes that are not UTF-8, so `twin` writes them in
/// base64 under a second name.
package import Base

package struct JSONWriter: Sendable {
    package private(set) var bytes: Bytes
    /// The maximum ratio of escaped to original size.
    package static let growthMax = JSONEscapes.longest
    private let isPretty: Bool
    private var depth = 0
    private var needsComma = false
    /// Whether a name was written, so that its value follows on the same line.
    private var isAfterName = false

    package init(pretty: Bool = false, reservingCapacity capacity: Int = 256) {
        isPretty = pretty
        bytes = Bytes(capacity: capacity)
    }

    /// Makes room for so many further bytes. The capacity at least doubles, as with `append`.
    package mutating func reserve(_ count: Int) {
        guard bytes.capacity - bytes.count < count else { return }
        bytes.reserveCapacity(bytes.count + max(count, bytes.count))
    }

    // MARK: Structure

    package mutating func beginObject() { begin(UInt8(ascii: "{")) }
    package mutating func endObject() { end(UInt8(ascii: "}")) }
    package mutating func beginArray() { begin(UInt8(ascii: "[")) }
    package mutating func endArray() { end(UInt8(ascii: "]")) }

    /// A member's name; names are constants of the contract and plain ASCII.
    // Hot path: twice per entry of a page.
    package mutating func name(_ name: StaticString) {
        startValue()
        append(name: UnsafeRawBufferPointer(start: name.utf8Start, count: name.utf8CodeUnitCount))
        if isPretty { bytes.append(UInt8(ascii: " ")) }
        isAfterName = true
    }

    /// The newline after a whole document; also between the documents of NDJSON.
    package mutating func endLine() {
        bytes.append(UInt8(ascii: "\n"))
        needsComma = false
    }

    // MARK: Removal

    /// A position between two members, to which `revert` can return.
    package struct Mark: Sendable {
        fileprivate var count: Int
        fileprivate var needsComma: Bool
    }

    package var mark: Mark {
        invariant(!isAfterName, "a name has its value")
        return Mark(count: bytes.count, needsComma: needsComma)
    }

    /// Removes everything after a mark. Every object and array that was begun since has to be
    /// ended.
    package mutating func revert(to mark: Mark) {
        bytes.removeLast(bytes.count - mark.count)
        needsComma = mark.needsComma
    }

    // MARK: Values

    package mutating func string(_ text: UnsafeRawBufferPointer) {
        startValue()
        bytes.append(UInt8(ascii: "\""))
        appendEscaped(text)
        bytes.append(UInt8(ascii: "\""))
    }

    package mutating func string(_ text: Bytes) { text.withUnsafeBytes { string($0) } }

    package mutating func string(_ text: String) {
        var text = text
        text.withUTF8 { string(UnsafeRawBufferPointer($0)) }
    }

    package mutating func integer(_ value: Int) {
        startValue()
        bytes.appendDecimal(value)
    }

    package mutating func integer(_ value: UInt64) {
        startValue()
        bytes.appendDecimal(value)
    }

    package mutating func boolean(_ value: Bool) {
        startValue()
        appendLiteral(value ? "true" : "false")
    }

    /// Writes one JSON value unchanged. The caller has checked it.
    package mutating func embed(_ json: UnsafeRawBufferPointer) {
        startValue()
        bytes.append(contentsOf: json)
    }

    /// Writes bytes in standard base64 with padding.
    package mutating func base64(_ value: UnsafeRawBufferPointer) {
        startValue()
        bytes.append(UInt8(ascii: "\""))
        Base64.append(value, to: &bytes)
        bytes.append(UInt8(ascii: "\""))
    }

    // MARK: Members

    package mutating func member(_ name: StaticString, _ value: Int) {
        self.name(name)
        integer(value)
    }

    package mutating func member(_ name: StaticString, _ value: UInt64) {
        self.name(name)
        integer(value)
    }

    /// Writes a number as a string, because JavaScript rounds numbers above 2^53.
    package mutating func member(_ name: StaticString, quoted value: UInt64) {
        value.withDecimal {
            member(name, plain: $0, then: UnsafeRawBufferPointer(rebasing: $0[..<0]))
        }
    }

    package mutating func member(_ name: StaticString, _ value: Bool) {
        self.name(name)
        boolean(value)
    }

    package mutating func member(_ name: StaticString, _ value: String) {
        self.name(name)
        string(value)
    }

    package mutating func member(_ name: StaticString, _ value: Bytes) {
        self.name(name)
        string(value)
    }

    /// Writes bytes under `name` if they are text, and otherwise in base64 under `twin`, which is
    /// the name with `_base64`.
    // Hot path: twice per entry of a page. Plain ASCII, the common case, is scanned once and
    // copied.
    package mutating func twin(
        _ name: StaticString, _ twin: StaticString, _ value: UnsafeRawBufferPointer,
        alwaysBase64: Bool = false
    ) {
        if alwaysBase64 {
            self.name(twin)
            base64(value)
            return
        }
        let plain = TextScan.plainPrefix(value)
        let rest = UnsafeRawBufferPointer(rebasing: value[plain...])
        guard rest.isEmpty || TextScan.isUTF8(rest) else {
            self.name(twin)
            base64(value)
            return
        }
        member(name, plain: UnsafeRawBufferPointer(rebasing: value[..<plain]), then: rest)
    }

    package mutating func twin(
        _ name: StaticString, _ twin: StaticString, _ value: Bytes, alwaysBase64: Bool = false
    ) {
        value.withUnsafeBytes { self.twin(name, twin, $0, alwaysBase64: alwaysBase64) }
    }

    // MARK: Leaves

    /// Writes a member whose string begins with text that needs no escapes. If the buffer has ample
    /// room, the whole member needs one check of the capacity.
    // Hot path: three times per entry of a page.
    @inline(__always)
    private mutating func member(
        _ name: StaticString, plain: UnsafeRawBufferPointer, then rest: UnsafeRawBufferPointer
    ) {
        let (hasName, hasComma) = (!isPretty, needsComma)
        if isPretty { self.name(name) }
        (needsComma, isAfterName) = (true, false)
        // A comma, a colon and four quotes.
        let needed = name.utf8CodeUnitCount + plain.count + 6
        var taken = 0
        bytes.append(addingCapacity: max(needed, bytes.capacity - bytes.count)) {
            $0.withUnsafeMutableBufferPointer { room, count in
                guard let start = UnsafeMutableRawPointer(room.baseAddress) else { return }
                var end = start
                if hasName {
                    if hasComma { end.put(",") }
                    end.put("\"")
                    end.put(
                        UnsafeRawBufferPointer(start: name.utf8Start, count: name.utf8CodeUnitCount)
                    )
                    end.put("\"")
                    end.put(":")
                }
                end.put("\"")
                end.put(plain)
                if !rest.isEmpty {
                    let free = UnsafeMutableRawBufferPointer(start: end, count: room.count - needed)
                    let step = JSONEscapes.escape(rest, into: free)
                    (taken, end) = (step.taken, end + step.written)
                }
                if taken == rest.count { end.put("\"") }
                count = end - start
            }
        }
        guard taken < rest.count else { return }
        appendEscaped(UnsafeRawBufferPointer(rebasing: rest[taken...]))
        bytes.append(UInt8(ascii: "\""))
    }

    private mutating func begin(_ bracket: UInt8) {
        startValue()
        bytes.append(bracket)
        depth += 1
        needsComma = false
    }

    private mutating func end(_ bracket: UInt8) {
        depth -= 1
        if isPretty, needsComma { startLine() }
        bytes.append(bracket)
        needsComma = true
    }

    private mutating func startValue() {
        if isAfterName {
            isAfterName = false
        } else {
            if needsComma { bytes.append(UInt8(ascii: ",")) }
            if isPretty, depth > 0 { startLine() }
        }
        needsComma = true
    }

    private mutating func startLine() {
        bytes.append(UInt8(ascii: "\n"))
        bytes.append(contentsOf: repeatElement(UInt8(ascii: " "), count: depth * 2))
    }

    private mutating func appendLiteral(_ text: StaticString) {
        bytes.append(
            contentsOf: UnsafeRawBufferPointer(
                start: text.utf8Start, count: text.utf8CodeUnitCount))
    }

    /// Appends a name and its colon, with one check of the capacity.
    @inline(__always)
    private mutating func append(name text: UnsafeRawBufferPointer) {
        bytes.append(addingCapacity: text.count + 3) { room in
            room.append(UInt8(ascii: "\""))
            room.withUnsafeMutableBufferPointer { buffer, count in
                UnsafeMutableRawBufferPointer(UnsafeMutableBufferPointer(rebasing: buffer[1...]))
                    .copyMemory(from: text)
                count += text.count
            }
            room.append(UInt8(ascii: "\""))
            room.append(UInt8(ascii: ":"))
        }
    }

    // Hot path: a value of a few MiB may be all escapes, and JSON as a string has one in ten bytes.
    private mutating func appendEscaped(_ text: UnsafeRawBufferPointer) {
        var rest = text
        let start = bytes.count
        while !rest.isEmpty {
            if bytes.capacity - bytes.count < rest.count {
                // By the growth so far. Doubling alone would copy megabytes several times.
                let (taken, written) = (text.count - rest.count, bytes.count - start)
                reserve(rest.count * (taken == 0 ? 1 : (written + taken - 1) / taken))
            }
            bytes.append(addingCapacity: max(bytes.capacity - bytes.count, Self.growthMax)) {
                $0.withUnsafeMutableBufferPointer { room, count in
                    let step = JSONEscapes.escape(rest, into: UnsafeMutableRawBufferPointer(room))
                    rest = UnsafeRawBufferPointer(rebasing: rest[step.taken...])
                    count = step.written
                }
            }
        }
    }
}

extension UnsafeMutableRawPointer {
    @inline(__always)
    fileprivate mutating func put(_ character: Unicode.Scalar) {
        storeBytes(of: UInt8(ascii: character), as: UInt8.self)
        self += 1
    }

    @inline(__always)
    fileprivate mutating func put(_ text: UnsafeRawBufferPointer) {
        guard let start = text.baseAddress else { return }
        copyMemory(from: start, byteCount: text.count)
        self += text.count
    }
}
