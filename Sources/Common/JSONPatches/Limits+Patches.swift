/// Limits of patches, and of comparisons of members.
package import Base

extension Limits {
    /// Maximum number of steps of a JSON Patch. Each scans the value again.
    package static let patchSteps = 1_000
    /// Bytes that the patches and comparisons of one evaluation may scan. Its keys wait meanwhile.
    package static let patchWorkBytes = 64 << 20
    /// The same for a request in an open transaction, which stays on its event loop.
    package static let openPatchWorkBytes = 16 << 20
}
