/// Writes standard output and ends the process.
///
/// The program never calls exit(3). History: (1) exit ran the destructors of OpenSSL and the C++
/// library, (2) event loops were still closing connections, (3) about one command in three hundred
/// ended with SIGSEGV. A node syncs and closes its files before it ends.
package import Base
private import Glibc
package import Settings
internal import Terminal

/// Writes to standard output. If the reader has closed the pipe, as `head` does, the command ends
/// silently with `status`.
package func emit(_ bytes: Bytes, before status: ExitStatus = .success) {
    guard writeAll(bytes, to: STDOUT_FILENO) else { leaveAfterWriteError(SystemError.last, status) }
}

/// Prints a line to standard output. `print` of the standard library does not report a full disk.
package func printLine(_ text: String, before status: ExitStatus = .success) {
    emit(Bytes((text + "\n").utf8), before: status)
}

package func leave(_ status: ExitStatus) -> Never { _exit(status.rawValue) }

package func leave(withStatusOfCommand status: Int32) -> Never { _exit(status) }

/// Ends the process by a signal's default action, so that its parent sees the cause. A signal
/// handler may call this.
package func leave(bySignal number: Int32) -> Never {
    raiseWithDefaultAction(number)
    // The first process of a container is not killed by its own signals.
    _exit(128 + number)
}

package func raiseWithDefaultAction(_ number: Int32) {
    signal(number, SIG_DFL)
    // A handler runs with its signal blocked, and Dispatch's threads block all signals.
    var unblocked = sigset_t()
    sigemptyset(&unblocked)
    sigaddset(&unblocked, number)
    pthread_sigmask(SIG_UNBLOCK, &unblocked, nil)
    raise(number)
}

/// Linux drops a signal for the first process of a container unless it has a handler
/// (pid_namespaces(7)). A command that has to finish something replaces these handlers.
package func obeySignalsAsFirstProcess() {
    guard getpid() == 1 else { return }
    for number in [SIGINT, SIGTERM, SIGHUP, SIGQUIT] {
        var present = sigaction()
        sigaction(number, nil, &present)
        if !present.isIgnoring { signal(number) { leave(bySignal: $0) } }
    }
}

/// Opens /dev/null read-only for each closed standard stream. Otherwise the next file or socket
/// would get its descriptor and receive the output.
package func holdStandardStreams() {
    for descriptor in STDIN_FILENO...STDERR_FILENO where fcntl(descriptor, F_GETFD) < 0 {
        _ = open("/dev/null", O_RDONLY)
    }
}

/// Ends the process after a failed write to standard output. A failed command keeps its status.
private func leaveAfterWriteError(_ error: SystemError, _ status: ExitStatus) -> Never {
    guard error.number != EPIPE else { leave(status) }
    report(
        Diagnosis(
            .error, "output_unwritable", "standard output: \(error.reason)",
            advice: "df -h; df -i   # only the output is lost; it undoes no write"), format: .text)
    leave(status == .success ? .disk : status)
}
