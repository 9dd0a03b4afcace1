/// The factor by which the memory limits are reduced on a small machine.
///
/// It applies to what many requests hold together. The limits of one request are the same on every
/// machine, so each scaled limit keeps room for the largest one.
package struct MemoryScale: Hashable, Sendable {
    package static let full = MemoryScale(availableBytes: 1, of: 1)

    private let available: Int
    private let needed: Int

    /// - Parameter neededBytes: the memory from which on the limits have their full sizes.
    package init(availableBytes: Int, of neededBytes: Int) {
        (available, needed) = (min(availableBytes, neededBytes), neededBytes)
    }

    package func applied(to bytes: Int, least: Int = 0) -> Int {
        max(least, needed.dividingFullWidth(bytes.multipliedFullWidth(by: available)).quotient)
    }
}
