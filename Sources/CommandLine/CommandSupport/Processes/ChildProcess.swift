/// Starts other programs with `posix_spawn`, and reads how they have ended.
///
/// A child inherits neither the signal mask of a Dispatch thread nor the ignored SIGPIPE of this
/// program.
package import Base
package import Glibc
private import Terminal

package struct ChildProcess {
    package enum State: Hashable, Sendable {
        case exited(Int32)
        case killed(signal: Int32)
        case stopped(signal: Int32)

        /// Decodes a status of waitpid(2).
        package init(_ status: Int32) {
            let (low, high) = (status & 0x7F, status >> 8 & 0xFF)
            self =
                low == 0
                ? .exited(high) : low == 0x7F ? .stopped(signal: high) : .killed(signal: low)
        }

        package var hasEnded: Bool { if case .stopped = self { false } else { true } }

        /// The number that a shell reports.
        package var shellStatus: Int32 {
            switch self {
            case .exited(let status): status
            case .killed(let signal), .stopped(let signal): 128 + signal
            }
        }
    }

    /// The name of the program and its arguments.
    var words: [String]
    /// The file to run, if it is not the first word.
    var path: String?
    /// Variables that are added to those of this process.
    var variables: [String: String]
    /// The descriptor that becomes the standard input.
    var input: Int32?
    /// The descriptor that becomes the standard output. The child then inherits no other.
    var soleOutput: Int32?
    /// The process group to join; 0 begins a new one.
    var group: pid_t?
    var blocksSignals: Bool

    package init(
        words: [String], path: String? = nil, variables: [String: String] = [:],
        input: Int32? = nil, group: pid_t? = nil, blocksSignals: Bool = false
    ) {
        (self.words, self.path, self.variables) = (words, path, variables)
        (self.input, self.group, self.blocksSignals) = (input, group, blocksSignals)
    }

    /// Runs a program to its end. It may leave its input unread.
    package static func run(_ words: [String], input: Bytes) throws(SystemError) -> State {
        var ends: [Int32] = [0, 0]
        guard pipe(&ends) == 0 else { throw .last }
        for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
        let started = Result { () throws(SystemError) in
            try ChildProcess(words: words, input: ends[0]).start()
        }
        close(ends[0])
        if case .success = started { writeAll(input, to: ends[1]) }
        close(ends[1])
        let child = try started.get()
        var status: Int32 = 0
        while waitpid(child, &status, 0) < 0 {
            guard errno == EINTR else { throw .last }
        }
        return State(status)
    }

    package func start() throws(SystemError) -> pid_t {
        // While SIGCHLD is ignored, the kernel discards exit statuses.
        var onChild = sigaction()
        sigaction(SIGCHLD, nil, &onChild)
        if onChild.isIgnoring { signal(SIGCHLD, SIG_DFL) }
        Self.withholdEventLoops()
        var actions = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&actions)
        defer { posix_spawn_file_actions_destroy(&actions) }
        if let input { posix_spawn_file_actions_adddup2(&actions, input, STDIN_FILENO) }
        if let soleOutput {
            posix_spawn_file_actions_adddup2(&actions, soleOutput, STDOUT_FILENO)
            for stream in [STDIN_FILENO, STDERR_FILENO] {
                posix_spawn_file_actions_addopen(&actions, stream, "/dev/null", O_RDWR, 0)
            }
            for descriptor in numbers(in: "/proc/self/fd") where descriptor > STDERR_FILENO {
                posix_spawn_file_actions_addclose(&actions, descriptor)
            }
        }
        var attributes = makeAttributes()
        defer { posix_spawnattr_destroy(&attributes) }
        var arguments = words.map { strdup($0) } + [nil]
        var environment = makeEnvironment() + [nil]
        defer { for text in arguments + environment { free(text) } }
        var child: pid_t = 0
        let code = posix_spawnp(
            &child, path ?? words[0], &actions, &attributes, &arguments, &environment)
        guard code == 0 else { throw SystemError(number: code) }
        return child
    }

    /// NIO's epoll descriptors would be inherited. Those that the user has passed should be.
    private static func withholdEventLoops() {
        let expected = Bytes("anon_inode:[eventpoll]".utf8)
        var name = Bytes(repeating: 0, count: expected.count)
        for descriptor in numbers(in: "/proc/self/fd") {
            let count = readlink("/proc/self/fd/\(descriptor)", &name, name.count)
            guard count == name.count, name == expected else { continue }
            _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
        }
    }

    private func makeAttributes() -> posix_spawnattr_t {
        var attributes = posix_spawnattr_t()
        posix_spawnattr_init(&attributes)
        var (blocked, restored) = (sigset_t(of: []), sigset_t(of: [SIGPIPE]))
        if blocksSignals { sigfillset(&blocked) }
        posix_spawnattr_setsigmask(&attributes, &blocked)
        posix_spawnattr_setsigdefault(&attributes, &restored)
        posix_spawnattr_setpgroup(&attributes, group ?? 0)
        let flags = POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF
        posix_spawnattr_setflags(
            &attributes, Int16(flags | (group == nil ? 0 : POSIX_SPAWN_SETPGROUP)))
        return attributes
    }

    /// Copies the inherited variables as bytes, because they need not be UTF-8.
    private func makeEnvironment() -> [UnsafeMutablePointer<CChar>?] {
        var texts = variables.map { strdup("\($0.key)=\($0.value)") }
        var entry = environ
        while let text = entry.pointee {
            if variables[String(cString: text).splitOnce("=").0] == nil {
                texts.append(strdup(text))
            }
            entry += 1
        }
        return texts
    }
}

extension sigset_t {
    package init(of signals: [Int32]) {
        self.init()
        sigemptyset(&self)
        for number in signals { sigaddset(&self, number) }
    }
}

extension sigaction {
    package var isIgnoring: Bool {
        unsafeBitCast(__sigaction_handler.sa_handler, to: Int.self)
            == unsafeBitCast(SIG_IGN, to: Int.self)
    }
}
