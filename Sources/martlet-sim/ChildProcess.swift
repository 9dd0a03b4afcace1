/// Runs this program again as a child process.
///
/// It uses `posix_spawn`, so that the program depends only on the C library.
internal import Glibc

enum ChildProcess {
    struct CannotStart: Error, CustomStringConvertible {
        var code: Int32
        var description: String { "no child process: \(String(cString: strerror(code)))" }
    }

    /// Returns the output even if the process ends with a broken invariant.
    static func run(_ arguments: [String]) throws -> String {
        var ends: [Int32] = [0, 0]
        guard pipe(&ends) == 0 else { throw CannotStart(code: errno) }
        var actions = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&actions)
        defer { posix_spawn_file_actions_destroy(&actions) }
        posix_spawn_file_actions_adddup2(&actions, ends[1], STDOUT_FILENO)
        posix_spawn_file_actions_addclose(&actions, ends[0])
        // Swift's report of a trap is not needed, and takes longer than a simulation.
        posix_spawn_file_actions_addopen(&actions, STDERR_FILENO, "/dev/null", O_WRONLY, 0)
        defer { close(ends[0]) }
        let started = Result { try spawn(arguments, &actions) }
        close(ends[1])
        let child = try started.get()
        let output = readAll(ends[0])
        var status: Int32 = 0
        while waitpid(child, &status, 0) < 0, errno == EINTR {}
        return output
    }

    /// Starts a process that shares the standard output and the standard error of this one.
    static func start(_ arguments: [String]) throws -> pid_t { try spawn(arguments, nil) }

    /// Waits until a started process ends. It has no exit status if a signal has ended it.
    static func waitForAny() throws -> (child: pid_t, status: Int32?) {
        var status: Int32 = 0
        var child: pid_t
        repeat { child = waitpid(-1, &status, 0) } while child < 0 && errno == EINTR
        guard child > 0 else { throw CannotStart(code: errno) }
        return (child, status & 0x7F == 0 ? status >> 8 & 0xFF : nil)
    }

    private static func spawn(
        _ arguments: [String], _ actions: UnsafePointer<posix_spawn_file_actions_t>?
    ) throws -> pid_t {
        let path = "/proc/self/exe"
        var argv: [UnsafeMutablePointer<CChar>?] = ([path] + arguments).map { strdup($0) }
        argv.append(nil)
        let quiet = strdup("SWIFT_BACKTRACE=enable=no")
        var environment: [UnsafeMutablePointer<CChar>?] = [quiet, nil]
        defer { for text in argv + environment { free(text) } }
        var child: pid_t = 0
        let code = posix_spawn(&child, path, actions, nil, &argv, &environment)
        guard code == 0 else { throw CannotStart(code: code) }
        return child
    }

    private static func readAll(_ descriptor: Int32) -> String {
        var bytes: [UInt8] = []
        var part = [UInt8](repeating: 0, count: 4_096)
        while true {
            let count = read(descriptor, &part, part.count)
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { return String(decoding: bytes, as: UTF8.self) }
            bytes += part[..<count]
        }
    }
}

func flushStandardOutput() { fflush(nil) }
