/// Finds the merge patches that are evidently mistakes.
///
/// By RFC 7396, a patch that is no object replaces the whole value, which is the task of `put`.
/// The node's own code finds the shape, so a node of an earlier release gets no such patch either.
internal import Base
internal import JSONPatches

enum MergeShape {
    static func check(_ text: Bytes) throws {
        let patch: Patch
        do throws(PatchMistake) { patch = try Patch(.merge, text) } catch {
            let code = error.isTooLarge ? "patch_too_large" : "invalid_argument"
            throw MartletError(code, "patch: \(error.detail)")
        }
        if patch.text.elementsEqual("null".utf8) {
            throw MartletError(
                argument: "The patch is nil, and would replace the whole value with null. Unwrap "
                    + "it, and skip the merge if there is nothing to change.")
        }
        switch patch.shape {
        case .ordinary, .singleStep, .flawedStep: return
        case .replacement:
            throw MartletError(
                argument: "The patch is no object, and would replace the whole value. Pass members "
                    + "to merge, or the new value to put.")
        case .steps:
            throw MartletError(
                argument: "The patch is a list of steps, and would replace the whole value. Pass "
                    + "steps to patch, and members to merge.")
        case .quoted:
            throw MartletError(
                argument: "The patch is encoded twice, and would replace the whole value with a "
                    + "string. Pass the JSON itself, without quotes around it.")
        }
    }
}
