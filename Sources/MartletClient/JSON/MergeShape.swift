/// Finds the merge patches that are evidently mistakes.
///
/// By RFC 7396, a patch that is no object replaces the whole value. Programs may rely on that for a
/// number, a string or a list of data, but not for a missing edit or for the steps of a JSON Patch.
internal import Base
private import Rows

enum MergeShape {
    static func check(_ patch: Bytes) throws {
        if patch.lazy.filter({ !" \t\r\n".utf8.contains($0) }).elementsEqual("null".utf8) {
            throw MartletError(
                argument: "The patch is nil, and would replace the whole value with null. Unwrap "
                    + "it, and skip the merge if there is nothing to change.")
        }
        let elements = patch.withUnsafeBytes { JSONScanner.parts(of: $0, asObject: false) }
        guard let elements, elements.allSatisfy({ isStep(Bytes(patch[$0])) }) else { return }
        throw MartletError(
            argument: "The patch is a list of steps or an empty list, and would replace the whole "
                + "value. Pass steps to patch, and members to merge.")
    }

    private static func isStep(_ element: Bytes) -> Bool {
        guard let object = ReceivedObject(element) else { return false }
        return object.text("op") != nil && object.text("path") != nil
    }
}
