/// Tells a core when its event loop polls, and measures the processor time between two polls and
/// the work of the steps between them.
///
/// A core with work left gets a byte through a pipe that the loop watches, so it continues after
/// the poll and without a pause. History with a timer instead: (1) the core pauses for 20 µs, (2)
/// another task takes longer, (3) the timer is due, so NIO runs it and reads no socket.
internal import Base
private import Glibc
internal import NIOCore
internal import NIOPosix
internal import Synchronization

/// `@unchecked Sendable`: the variables are used only on the event loop of the core.
final class LoopPolls: ChannelInboundHandler, @unchecked Sendable {
    typealias InboundIn = ByteBuffer

    /// The processor's clock costs a system call, so polls within this time share a reading.
    private static let resolution = TimeAmount.milliseconds(1)

    let longestBusyNanoseconds = Atomic<UInt64>(0)
    /// In the units of `StepWork`.
    let largestStepWork = Atomic<UInt64>(0)
    /// nil while the pipe is not open.
    private var core: Core?
    private var writingEnd: CInt = -1
    private var isByteUnread = false
    private var readAt = NIODeadline.distantPast
    private var processorNanoseconds: UInt64 = 0

    /// Opens the pipe, which ends with the loop.
    func start(for core: Core) async throws {
        var ends: [CInt] = [-1, -1]
        guard pipe(&ends) == 0, ends.allSatisfy({ fcntl($0, F_SETFD, FD_CLOEXEC) == 0 }) else {
            throw IOError(errnoCode: errno, reason: "pipe")
        }
        let bootstrap = NIOPipeBootstrap(group: core.loop).channelInitializer { [ends] channel in
            (self.core, self.writingEnd) = (core, ends[1])
            self.processorNanoseconds = Clocks.threadNanoseconds()
            // Clients do not wait for the work of the start.
            _ = StepWork.takeLargest()
            return channel.pipeline.addHandler(self)
        }
        _ = try await bootstrap.takingOwnershipOfDescriptor(input: ends[0]).get()
    }

    fileprivate func willPoll(at now: NIODeadline) {
        guard let core else { return }
        let work = StepWork.takeLargest()
        // Only this thread writes the value.
        if work > largestStepWork.load(ordering: .relaxed) {
            largestStepWork.store(work, ordering: .relaxed)
        }
        if now >= readAt + Self.resolution {
            let before = exchange(&processorNanoseconds, with: Clocks.threadNanoseconds())
            longestBusyNanoseconds.max(
                max(processorNanoseconds, before) - before, ordering: .relaxed)
            readAt = now
        }
        guard core.endSlice(), !isByteUnread else { return }
        isByteUnread = true
        var byte: UInt8 = 0
        let count = write(writingEnd, &byte, 1)
        invariant(count == 1, "an empty pipe takes a byte")
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        isByteUnread = false
        // The work continues in a task, so that the other sockets of this poll are handled first.
        context.eventLoop.execute { self.core?.continueWork() }
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        core = nil
        close(writingEnd)
    }
}

/// NIO calls it on each loop when no task is due any more, directly before the poll.
final class PollObserver: NIOEventLoopMetricsDelegate {
    private final class Loops: Sendable {
        let names: [ObjectIdentifier]
        let polls: [LoopPolls]

        init(_ cores: [Core]) {
            (names, polls) = (cores.map { ObjectIdentifier($0.loop) }, cores.map(\.polls))
        }
    }

    private let loops = AtomicLazyReference<Loops>()

    func connect(_ cores: [Core]) { _ = loops.storeIfNil(Loops(cores)) }

    func processedTick(info: NIOEventLoopTickInfo) {
        guard let loops = loops.load(), let index = loops.names.firstIndex(of: info.eventLoopID)
        else { return }
        loops.polls[index].willPoll(at: info.endTime)
    }
}
