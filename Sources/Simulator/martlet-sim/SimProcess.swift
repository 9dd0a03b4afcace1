/// Runs this program again as a child process, and keeps its output in a temporary file.
///
/// It uses `posix_spawn`, so that the program depends only on the C library.
internal import Glibc

final class SimProcess {
    struct CannotStart: Error, CustomStringConvertible {
        var code: Int32
        var description: String { "no child process: \(String(cString: strerror(code)))" }
    }

    private(set) var pid: pid_t = 0
    private let file: UnsafeMutablePointer<FILE>

    /// - Parameter keepsErrors: whether the output includes standard error.
    init(_ arguments: [String], keepsErrors: Bool = true) throws {
        guard let file = tmpfile() else { throw CannotStart(code: errno) }
        self.file = file
        var actions = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&actions)
        defer { posix_spawn_file_actions_destroy(&actions) }
        posix_spawn_file_actions_adddup2(&actions, fileno(file), STDOUT_FILENO)
        if keepsErrors {
            posix_spawn_file_actions_adddup2(&actions, fileno(file), STDERR_FILENO)
        } else {
            posix_spawn_file_actions_addopen(&actions, STDERR_FILENO, "/dev/null", O_WRONLY, 0)
        }
        let path = "/proc/self/exe"
        let words = ([path] + arguments).map { strdup($0) } + [nil]
        // Swift's report of a trap is not needed, and takes longer than a simulation.
        let environment = [strdup("SWIFT_BACKTRACE=enable=no"), nil]
        defer { for text in words + environment { free(text) } }
        let code = posix_spawn(&pid, path, &actions, nil, words, environment)
        guard code == 0 else { throw CannotStart(code: code) }
    }

    deinit { fclose(file) }

    /// What the process has written, once it has ended.
    var output: String {
        rewind(file)
        return TextFile.read(file)
    }

    /// Returns the output even if the process ends with a broken invariant.
    static func run(_ arguments: [String]) throws -> String {
        let child = try SimProcess(arguments, keepsErrors: false)
        while try waitForAny().child != child.pid {}
        return child.output
    }

    /// Waits until a started process ends. It has no exit status if a signal has ended it.
    static func waitForAny() throws -> (child: pid_t, status: Int32?) {
        var status: Int32 = 0
        var child: pid_t
        repeat { child = waitpid(-1, &status, 0) } while child < 0 && errno == EINTR
        guard child > 0 else { throw CannotStart(code: errno) }
        return (child, status & 0x7F == 0 ? status >> 8 & 0xFF : nil)
    }

    /// The kernel ends each later child that computes for longer.
    static func limitProcessorTime(seconds: rlim_t) throws {
        let resource = __rlimit_resource_t(RLIMIT_CPU.rawValue)
        var limit = rlimit()
        guard getrlimit(resource, &limit) == 0 else { throw CannotStart(code: errno) }
        limit.rlim_cur = min(seconds, limit.rlim_max)
        guard setrlimit(resource, &limit) == 0 else { throw CannotStart(code: errno) }
    }
}

func flushStandardOutput() { fflush(nil) }
