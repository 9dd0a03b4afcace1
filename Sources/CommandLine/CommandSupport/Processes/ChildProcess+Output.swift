/// Runs a program for what it prints, with limits on its time and its output.
package import Base
internal import Glibc

extension ChildProcess {
    /// How often the end of the program is checked.
    private static let tick = Duration.milliseconds(10)

    /// The program has no input, and its errors are discarded. It stays in this process group, so
    /// it can ask at the terminal, and Ctrl-C reaches it.
    /// - Throws: ETIMEDOUT or EFBIG, after it has killed the program with its descendants.
    package static func output(
        of words: [String], limit: Int, within time: Duration
    ) throws(SystemError) -> (state: State, output: Bytes) {
        var ends: [Int32] = [0, 0]
        guard pipe(&ends) == 0 else { throw .last }
        // Reading ends when the program exits, because an agent that it starts keeps the pipe open.
        defer { for end in ends { close(end) } }
        for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
        _ = fcntl(ends[0], F_SETFL, O_NONBLOCK)
        var program = ChildProcess(words: words)
        program.soleOutput = ends[1]
        let (child, deadline) = (try program.start(), ContinuousClock.now + time)
        var (buffer, count, status) = (Bytes(repeating: 0, count: limit + 1), 0, Int32(0))
        while count <= limit, .now < deadline {
            _ = awaitReadiness(ends[0], POLLIN, until: .now + tick)
            let ended = waitpid(child, &status, WNOHANG)
            guard ended >= 0 else { throw .last }
            count += buffer[count...].withUnsafeMutableBytes {
                max(0, read(ends[0], $0.baseAddress, $0.count))
            }
            guard ended == child else { continue }
            guard count <= limit else { throw SystemError(number: EFBIG) }
            return (State(status), Bytes(buffer[..<count]))
        }
        killTree(of: child)
        throw SystemError(number: count > limit ? EFBIG : ETIMEDOUT)
    }

    private static func killTree(of child: pid_t) {
        // The child is stopped first, because a shell would otherwise start its next command.
        kill(child, SIGSTOP)
        Descendants.kill(below: child)
        kill(child, SIGKILL)
        // A process of another user, or one that waits for a hung disk, does not end.
        let deadline = ContinuousClock.now + .seconds(1)
        while waitpid(child, nil, WNOHANG) == 0, .now < deadline { usleep(1_000) }
    }
}
