/// Refuses valid patches whose client has evidently meant something else.
///
/// Only the node that receives a request asks this, so stores of all versions accept the same
/// patches from each other.
internal import Base
internal import JSONBytes

extension Patch {
    private static let stepNames = ["op", "path", "value", "from"].map { Bytes($0.utf8) }

    package func checkIntent() throws(PatchMistake) {
        guard kind == .steps else { return try checkMerge() }
        // Only the steps of RFC 6902 read `-` as the end of an array.
        let dashed = steps.firstIndex { $0.operation == .append && $0.path.endsWithDash }
        guard let dashed else { return }
        throw PatchMistake(
            step: dashed, field: "path",
            detail: "Would append to a member \"-\". Give the path of the array itself, such as "
                + "/tags.")
    }

    /// RFC 7396 accepts every JSON value, and lets all but an object replace the whole document.
    private func checkMerge() throws(PatchMistake) {
        guard JSONKind(text[0]) == .object else {
            throw PatchMistake(
                detail: "Is no object, so a merge would store it in place of the whole value. Send "
                    + "an object without quotes around it, send steps as the operation patch or as "
                    + "application/json-patch+json, or replace the value with a put.")
        }
        guard isSingleStep else { return }
        throw PatchMistake(
            detail: "Is one step of a JSON Patch. Put [ ] around it, and send it as a patch. To "
                + "set members with these names, send a step add for each.")
    }

    private var isSingleStep: Bool {
        // Hot path: every merge. The first name rules out nearly all of them.
        guard Self.stepNames.contains(where: text.dropFirst(2).starts(with:)) else { return false }
        return text.withUnsafeBytes { (text: UnsafeRawBufferPointer) -> Bool in
            var hasOthers = false
            _ = JSONScanner(text)?.forEachMember { name, _ in
                JSONStrings.withContent(of: name, in: text) { name in
                    if !Self.stepNames.contains(where: name.elementsEqual) { hasOthers = true }
                }
            }
            return !hasOthers && PatchStep.isResembled(by: text)
        }
    }
}
