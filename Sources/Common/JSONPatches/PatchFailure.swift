/// What can be wrong with a patch or a comparison: by itself, or for a stored value.
internal import Base
internal import JSONBytes

/// Why a patch or a comparison is refused before a value is read.
package struct PatchMistake: Error, Hashable, Sendable {
    package var step: Int?
    /// The member of the step or of the comparison: `op`, `path`, `from` or `value`.
    package var field: String?
    package var detail: String
    /// Whether it exceeds a limit, and may be well-formed.
    package var isTooLarge = false
}

extension PatchMistake {
    /// For a text that `CompactJSON` has refused.
    init(refused text: Bytes, field: String? = nil) {
        let isTooDeep = text.withUnsafeBytes(CompactJSON.isTooDeep)
        let detail =
            isTooDeep
            ? "Has more than \(Limits.rowDepth) levels. Nest it less deeply."
            : "Is not JSON. Send one JSON value in UTF-8, with double quotes around strings."
        self.init(field: field, detail: detail, isTooLarge: isTooDeep)
    }
}

/// Why a patch or a comparison has no result for a stored value.
package struct PatchFailure: Error, Hashable, Sendable {
    /// Frozen: the raw values are sent between stores, and recorded for an `Idempotency-Key`.
    package enum Reason: UInt64, CaseIterable, Hashable, Sendable {
        case notJSON = 1
        case testFailed, pathMissing, wrongType
        case numberOverflow
        case valueTooLarge, tooDeep, tooMuchWork, commitTooLarge
        /// The caller has ended the work.
        case unwanted
    }

    package var reason: Reason
    /// The index of the step of a JSON Patch.
    package var step: Int?

    package init(_ reason: Reason, step: Int? = nil) {
        self.reason = reason
        self.step = step
    }

    /// The fact and the next step.
    package var detail: String {
        let subject = step.map { "Step \($0) of the patch" } ?? "The patch"
        return switch reason {
        case .notJSON: "The stored value is not JSON. Replace it with a put."
        case .testFailed:
            "\(subject) is a test that is false, or a remove whose path has another value. Read "
                + "the value, and decide again. remove_elements takes a value out of an array."
        case .pathMissing:
            "\(subject) names a path that the value lacks. Correct the path, or add it first."
        case .wrongType:
            "\(subject) meets a member of another type: increment, min and max need a number, "
                + "append and remove_elements an array, and a parent must be an object or an "
                + "array. Correct the path, or replace the member."
        case .numberOverflow:
            "\(subject) needs more than \(ExactNumber.precisionMax) digits. Use shorter numbers."
        case .valueTooLarge:
            "\(subject) makes the value larger than \(Limits.valueBytes) bytes. Divide it among "
                + "several keys."
        case .tooDeep:
            "\(subject) meets or makes a value of more than \(Limits.rowDepth) levels. Nest it "
                + "less deeply."
        case .tooMuchWork:
            "The patches and comparisons scan more than \(Limits.patchWorkBytes) bytes, or "
                + "\(Limits.openPatchWorkBytes) in an open transaction. Each step scans its whole "
                + "value, so send fewer steps, or smaller patches."
        case .commitTooLarge:
            "The patched values are too large for one commit. Each patch counts with its whole "
                + "value, so send fewer patches, and join the steps for one key."
        case .unwanted: "The patch was interrupted. Send it again."
        }
    }
}
