/// Turns signals into bytes of a pipe, so that one thread handles them in order.
internal import CommandSupport
internal import Glibc

enum CaughtSignals {
    private static let ends: (read: Int32, write: Int32)? = {
        var ends: [Int32] = [0, 0]
        guard pipe(&ends) == 0 else { return nil }
        for end in ends {
            _ = fcntl(end, F_SETFD, FD_CLOEXEC)
            _ = fcntl(end, F_SETFL, O_NONBLOCK)
        }
        return (ends[0], ends[1])
    }()

    /// A signal that is ignored, as under `nohup`, stays so, and the command inherits that.
    /// - Returns: the signals that are caught from now on.
    @discardableResult
    static func begin(_ signals: [Int32]) throws(SystemError) -> [Int32] {
        guard ends != nil else { throw SystemError(number: EMFILE) }
        let caught = signals.filter { number in
            var present = sigaction()
            sigaction(number, nil, &present)
            return !present.isIgnoring
        }
        for number in caught {
            signal(number) { number in
                let saved = errno
                var byte = UInt8(number)
                _ = write(CaughtSignals.ends?.write ?? -1, &byte, 1)
                errno = saved
            }
        }
        var unblocked = sigset_t(of: signals)
        pthread_sigmask(SIG_UNBLOCK, &unblocked, nil)
        return caught
    }

    /// Returns after a signal, when the descriptor is readable, or after the limit.
    static func wait(
        orFor descriptor: Int32, milliseconds limit: Int32
    ) -> (signal: Int32?, isReadable: Bool) {
        var wishes = [ends?.read ?? -1, descriptor].map {
            pollfd(fd: $0, events: Int16(POLLIN), revents: 0)
        }
        var byte: UInt8 = 0
        guard poll(&wishes, 2, limit) > 0 else { return (nil, false) }
        return (read(wishes[0].fd, &byte, 1) == 1 ? Int32(byte) : nil, wishes[1].revents != 0)
    }

    /// A signal that would end this process during `body` does so afterwards.
    static func postponingTheEnd<Value>(
        _ body: () throws(SystemError) -> Value
    ) throws(SystemError) -> Value {
        let caught = try begin([SIGTERM, SIGINT, SIGHUP])
        defer {
            for number in caught { signal(number, SIG_DFL) }
            obeySignalsAsFirstProcess()
            if let first = wait(orFor: -1, milliseconds: 0).signal { leave(bySignal: first) }
        }
        return try body()
    }

    /// Stops this process as Ctrl-Z does, and returns when it continues.
    static func suspend(withGroup: Bool) {
        let handler = signal(SIGTSTP, SIG_IGN)
        if withGroup { kill(0, SIGTSTP) }
        raiseWithDefaultAction(SIGTSTP)
        signal(SIGTSTP, handler)
    }
}
