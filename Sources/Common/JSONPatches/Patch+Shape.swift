/// Recognises merge patches whose client has evidently meant something else.
///
/// RFC 7396 accepts every JSON value, and lets all but an object replace the whole document. Only
/// the node that receives a request asks this, so stores of all versions still accept the same.
internal import Base
internal import JSONBytes

extension Patch {
    package enum Shape: Hashable, Sendable {
        /// Members to set, or the steps of a JSON Patch.
        case ordinary
        /// An object that is one valid step, and has no other member.
        case singleStep
        /// Such an object with a mistake in the step. It may be data.
        case flawedStep
        /// A list that begins with a step, as a merge patch.
        case steps
        /// A string that contains an object or a list of steps, because it was encoded twice.
        case quoted
        /// Any other value that replaces the document.
        case replacement
    }

    private static let stepNames = ["op", "path", "value", "from"].map { Bytes($0.utf8) }

    package var shape: Shape {
        guard kind == .merge else { return .ordinary }
        switch JSONKind(text[0]) {
        case .object: return shapeOfObject
        case .array: return Self.areSteps(text) ? .steps : .replacement
        case .string:
            let content = text.withUnsafeBytes { JSONStrings.unescaped($0.part(1..<$0.count - 1)) }
            guard let inner = content.flatMap(CompactJSON.text(of:)) else { return .replacement }
            return JSONKind(inner[0]) == .object || Self.areSteps(inner) ? .quoted : .replacement
        default: return .replacement
        }
    }

    private var shapeOfObject: Shape {
        // Hot path: every merge. The first name rules out nearly all of them.
        guard Self.stepNames.contains(where: text.dropFirst(2).starts(with:)) else {
            return .ordinary
        }
        var hasOthers = false
        text.withUnsafeBytes { text in
            _ = JSONScanner(text)?.forEachMember { name, _ in
                JSONStrings.withContent(of: name, in: text) { name in
                    if !Self.stepNames.contains(where: name.elementsEqual) { hasOthers = true }
                }
            }
        }
        guard !hasOthers else { return .ordinary }
        let likeness = text.withUnsafeBytes { PatchStep.likeness(of: $0) }
        return likeness == .valid ? .singleStep : likeness == .flawed ? .flawedStep : .ordinary
    }

    /// A mistake in one of the steps must not turn the list into the new value.
    private static func areSteps(_ compact: Bytes) -> Bool {
        guard JSONKind(compact[0]) == .array, compact.count > "[]".utf8.count else { return false }
        return compact.withUnsafeBytes { (list: UnsafeRawBufferPointer) -> Bool in
            let first = JSONScanner.token(at: 1, of: list)
            return PatchStep.likeness(of: list.part(first.range)) != .unlike
        }
    }
}
