/// The message of a process that a broken invariant ends: the seed, and the command to replay it.
///
/// A trap raises a signal, and a signal handler must not run Swift code that allocates. So the
/// message is prepared before each simulation, in memory that is never freed. The previous signal
/// handler, such as Swift's backtrace, runs afterwards.
internal import Glibc

enum CrashMessage {
    private static let signals = [SIGILL, SIGTRAP, SIGABRT, SIGSEGV, SIGBUS, SIGFPE]
    private static let capacity = 1_024
    // Safe, because this program has one thread, on which the handler runs too.
    nonisolated(unsafe) private static let bytes = UnsafeMutablePointer<CChar>.allocate(
        capacity: capacity)
    // Safe, as above.
    nonisolated(unsafe) private static let earlier = UnsafeMutablePointer<sigaction>.allocate(
        capacity: signalsMax)
    private static let signalsMax = 65

    /// Installs the signal handlers. Called once, before the first simulation.
    static func prepare() {
        bytes.initialize(repeating: 0, count: capacity)
        earlier.initialize(repeating: sigaction(), count: signalsMax)
        for signal in signals {
            var action = sigaction()
            action.__sigaction_handler.sa_handler = { CrashMessage.speak($0) }
            sigaction(signal, &action, earlier + Int(signal))
        }
    }

    /// Sets the message for the simulation that starts next.
    static func set(_ text: String) {
        for (place, byte) in (text + "\n\0").utf8.prefix(capacity - 1).enumerated() {
            bytes[place] = CChar(bitPattern: byte)
        }
    }

    /// The failed instruction runs again when this returns, and then calls the previous handler.
    private static func speak(_ signal: Int32) {
        write(STDERR_FILENO, bytes, strlen(bytes))
        sigaction(signal, earlier + Int(signal), nil)
    }
}
