/// Reads a backup so that its request never pauses for long, even if the pipe does.
///
/// A node ends a request whose body is silent for `Limits.stallTimeout`, and a pipe cannot be sent
/// again. So the last bytes are held back, and sent one by one while the producer pauses.
package import Base
package import CommandSupport

package struct SteadyInput {
    private let file: any BackupSource
    private var held = Bytes()
    private var isAtEnd = false

    private static let pause = Limits.stallTimeout / 3
    /// With one byte in each pause, these last for almost three hours.
    private static let heldBytes = 1_024

    /// Waits for the first bytes, without a limit: the producer may ask for a passphrase.
    package init(_ file: any BackupSource) throws(CommandFailure) {
        self.file = file
        while held.count <= Self.heldBytes, !isAtEnd { try read() }
    }

    /// The next bytes; nil at the end.
    package mutating func next() throws(CommandFailure) -> Bytes? {
        let deadline = ContinuousClock.now + Self.pause
        while held.count <= Self.heldBytes, !isAtEnd {
            guard held.isEmpty || file.isReadable(before: deadline) else { return take(1) }
            try read()
        }
        return held.isEmpty ? nil : take(held.count - (isAtEnd ? 0 : Self.heldBytes))
    }

    private mutating func read() throws(CommandFailure) {
        if let piece = try file.nextPiece() { held += piece } else { isAtEnd = true }
    }

    private mutating func take(_ count: Int) -> Bytes {
        defer { held.removeFirst(count) }
        return Bytes(held[..<count])
    }
}
