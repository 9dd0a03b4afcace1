/// Writes log lines to a reader that may stop reading, such as a log collector that hangs or a
/// terminal after Ctrl-S.
///
/// Event loops write log lines while they serve requests. A write to a full pipe would block all
/// their connections and also the shutdown. So lines that do not fit are dropped and counted, and
/// the number is logged before the next line that fits.
private import Glibc
private import Synchronization

final class LogSink: Sendable {
    private struct State {
        var dropped = 0
        var droppedInAll = 0
        /// Whether the last line is incomplete.
        var isOpen = false
    }

    /// For a pipe a second descriptor that never blocks, because other processes may fill the pipe
    /// between a check and a write. For a file the original one, because it contains the position.
    private let descriptor: Int32
    private let isOwn: Bool
    private let state = Mutex(State())

    /// The maximum time in milliseconds that a reader may pause within a long line.
    private static let waitMilliseconds: Int32 = 100

    init(_ given: Int32) {
        var facts = stat()
        let isPipe = fstat(given, &facts) == 0 && facts.st_mode & S_IFMT == S_IFIFO
        let flags = O_WRONLY | O_NONBLOCK | O_CLOEXEC
        let own = isPipe ? open("/proc/self/fd/\(given)", flags) : -1
        isOwn = own >= 0
        descriptor = isOwn ? own : given
    }

    deinit { if isOwn { close(descriptor) } }

    var droppedInAll: Int { state.withLock { $0.droppedInAll } }

    /// - Parameter notice: returns the line that reports the number of dropped lines.
    func write(_ line: String, notice: (Int) -> String) {
        state.withLock { state in
            if state.dropped > 0 {
                guard put(notice(state.dropped), &state) else { return drop(&state) }
                state.dropped = 0
            }
            if !put(line, &state) { drop(&state) }
        }
    }

    private func drop(_ state: inout State) {
        state.dropped += 1
        state.droppedInAll += 1
    }

    /// Writes in pieces that a pipe accepts completely or not at all (pipe(7)). False if a part was
    /// not written.
    private func put(_ line: String, _ state: inout State) -> Bool {
        var rest = ((state.isOpen ? [0x0A] : []) + Array(line.utf8) + [0x0A])[...]
        var waitMilliseconds: Int32 = 0
        while !rest.isEmpty {
            let piece = Array(rest.prefix(Int(PIPE_BUF)))
            guard isReady(within: waitMilliseconds), writeAll(piece, to: descriptor) else {
                return false
            }
            rest = rest.dropFirst(piece.count)
            state.isOpen = !rest.isEmpty
            waitMilliseconds = Self.waitMilliseconds
        }
        return true
    }

    /// Also true if a write would fail, because a failing write does not block.
    private func isReady(within milliseconds: Int32) -> Bool {
        var wish = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
        return poll(&wish, 1, milliseconds) != 0
    }
}
