/// One step of a JSON Patch: an operation of RFC 6902, or one of five for numbers and lists.
internal import Base
internal import JSONBytes

struct PatchStep: Hashable, Sendable {
    enum Operation: Hashable, Sendable {
        case add, remove, replace, test
        case move(from: JSONPointer)
        case copy(from: JSONPointer)
        case increment, min, max, append, removeElements
    }

    let operation: Operation
    let path: JSONPointer
    /// The place of the value in the patch; empty if the operation has none.
    private(set) var value = 0..<0

    /// - Parameter patch: compact JSON.
    static func all(of patch: UnsafeRawBufferPointer) throws(PatchMistake) -> [PatchStep] {
        guard JSONKind(patch[0]) == .array else {
            throw PatchMistake(
                detail: "A JSON Patch is an array of steps. Put [ ] around a single step, or send "
                    + "an object as a merge patch.")
        }
        var steps: [PatchStep] = []
        var offset = 1
        while offset < patch.count - 1 {
            guard steps.count < Limits.patchSteps else {
                throw PatchMistake(
                    detail: "A patch has at most \(Limits.patchSteps) steps. Divide it.",
                    isTooLarge: true)
            }
            let element = JSONScanner.token(at: offset, of: patch)
            do throws(PatchMistake) {
                steps.append(try PatchStep(StepMembers(of: patch.part(element.range)), at: offset))
            } catch {
                var mistake = error
                mistake.step = steps.count
                throw mistake
            }
            offset = element.end + 1
        }
        return steps
    }

    /// Whether a compact JSON value has a known operation, a path and an operand, and so is meant
    /// as a step, even if one of them has the wrong form.
    static func isResembled(by text: UnsafeRawBufferPointer) -> Bool {
        var isComplete = false
        do throws(PatchMistake) {
            let members = try StepMembers(of: text)
            let hasOperand = members.value.token != nil || members.from.token != nil
            isComplete = members.path.token != nil && hasOperand
            _ = try PatchStep(members, at: 0)
            return true
        } catch {
            return isComplete && error.field != "op"
        }
    }

    private init(_ members: StepMembers, at offset: Int) throws(PatchMistake) {
        operation = try members.operation()
        path = try members.pointer(members.path)
        switch operation {
        case .remove where path.count == 0:
            throw members.path.mistake("A patch cannot remove the whole value. Delete the key.")
        case .move(let from) where from.isAbove(path):
            throw members.from.mistake("A value cannot move into itself. Use copy.")
        case .move, .copy: break
        case .remove:
            // Generated clients send null for a value that a step does not have.
            guard let token = members.value.token, JSONKind(members.step[token.start]) != .null
            else { break }
            value = offset + token.start..<offset + token.end
        case .add, .replace, .test, .append, .removeElements, .increment, .min, .max:
            let token = try members.value.required()
            let needsNumber = operation == .increment || operation == .min || operation == .max
            guard !needsNumber || JSONKind(members.step[token.start]) == .number else {
                throw members.value.mistake("Must be a number, without quotes.")
            }
            value = offset + token.start..<offset + token.end
        }
    }
}

/// The members of a step. Those that its operation does not use are ignored (RFC 6902, section 4).
private struct StepMembers {
    struct Field {
        let name: String
        var token: JSONScanner.Token?
        var isRepeated = false

        mutating func take(_ value: JSONScanner.Token, ifNamed given: UnsafeRawBufferPointer) {
            guard given.count == name.utf8.count, given.elementsEqual(name.utf8) else { return }
            isRepeated = token != nil
            token = value
        }

        func required() throws(PatchMistake) -> JSONScanner.Token {
            guard let token else { throw mistake("The step lacks \(name). Add it.") }
            guard !isRepeated else { throw mistake("The step has \(name) twice. Give it once.") }
            return token
        }

        func mistake(_ detail: String) -> PatchMistake { PatchMistake(field: name, detail: detail) }
    }

    let step: UnsafeRawBufferPointer
    private var word = Field(name: "op")
    private(set) var path = Field(name: "path")
    private(set) var from = Field(name: "from")
    private(set) var value = Field(name: "value")

    init(of step: UnsafeRawBufferPointer) throws(PatchMistake) {
        self.step = step
        let isObject = JSONScanner(step)?.forEachMember { name, token in
            JSONStrings.withContent(of: name, in: step) { name in
                word.take(token, ifNamed: name)
                path.take(token, ifNamed: name)
                from.take(token, ifNamed: name)
                value.take(token, ifNamed: name)
            }
        }
        guard isObject == true else {
            throw PatchMistake(
                detail: #"A step must be an object, such as {"op":"add","path":"/a","value":1}."#)
        }
    }

    func operation() throws(PatchMistake) -> PatchStep.Operation {
        let name = JSONStrings.withContent(of: try string(word), in: step) {
            String(decoding: $0.prefix(Bytes.citedCountMax), as: UTF8.self)
        }
        return switch name {
        case "add": .add
        case "remove": .remove
        case "replace": .replace
        case "move": .move(from: try pointer(from))
        case "copy": .copy(from: try pointer(from))
        case "test": .test
        case "increment": .increment
        case "min": .min
        case "max": .max
        case "append": .append
        case "remove_elements": .removeElements
        default:
            throw word.mistake(
                "\"\(name)\" is no operation. Use add, remove, replace, move, copy, test, "
                    + "increment, min, max, append or remove_elements.")
        }
    }

    func pointer(_ field: Field) throws(PatchMistake) -> JSONPointer {
        let parsed = JSONStrings.withContent(of: try string(field), in: step) { text in
            Result { () throws(PatchMistake) in try JSONPointer(text, field: field.name) }
        }
        return try parsed.get()
    }

    private func string(_ field: Field) throws(PatchMistake) -> JSONScanner.Token {
        let token = try field.required()
        guard JSONKind(step[token.start]) == .string else {
            throw field.mistake("Must be a string.")
        }
        return token
    }
}
