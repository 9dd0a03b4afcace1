/// Limits of patches, of comparisons of members, and of JSON values in responses.
package import Base

extension Limits {
    /// Maximum number of steps of a JSON Patch. Each scans the value again.
    package static let patchSteps = 1_000
    /// Bytes that the patches and comparisons of one evaluation may scan. Its keys wait meanwhile.
    package static let patchWorkBytes = 64 << 20
    /// The same for a request in an open transaction, which stays on its event loop.
    package static let openPatchWorkBytes = 16 << 20
    /// Maximum nesting of a value that a response has as JSON. Some parsers stop at 64 levels.
    package static let embeddedDepth = 32
}
