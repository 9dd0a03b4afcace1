/// A response whose body is read while it arrives, for watches and other long responses.
///
/// Each has a connection of its own, and stops reading the socket while its reader is behind. The
/// server then sees back-pressure with both HTTP versions, and no other request waits for it.
package import Base
internal import NIOCore

package final class StreamedResponse: Sendable {
    /// The status and the header fields. The body is empty.
    package let head: ClientResponse
    private let receiver: NIOLoopBound<StreamReceiver>

    fileprivate init(head: ClientResponse, receiver: NIOLoopBound<StreamReceiver>) {
        self.head = head
        self.receiver = receiver
    }

    deinit { close() }

    /// Returns the bytes that have arrived since the last call, or nil at the regular end of the
    /// body. An error follows all bytes that preceded it. Only one task may call this at a time,
    /// and its cancellation closes the connection.
    package func next() async throws(ClientError) -> Bytes? {
        let receiver = receiver
        return try await Self.result(of: receiver.eventLoop.flatSubmit { receiver.value.next() }) {
            self.close()
        }
    }

    /// Reads the rest of the body, for a response that turns out to be an error.
    package func collect(limit: Int) async throws(ClientError) -> ClientResponse {
        var response = head
        while let bytes = try await next() {
            response.body += bytes
            guard response.body.count <= limit else {
                close()
                throw .responseTooLarge(limit: limit)
            }
        }
        return response
    }

    /// Closes the connection, which cancels the request.
    package func close() {
        let receiver = receiver
        receiver.eventLoop.execute { receiver.value.close() }
    }

    /// Connects and sends the request. It has to be called on `loop`.
    static func open(
        _ request: ClientRequest, to origin: Origin, options: ClientOptions, tls: TLSContext?,
        on loop: any EventLoop
    ) -> EventLoopFuture<StreamedResponse> {
        let silence = request.timeout ?? options.responseTimeout
        let receiver = NIOLoopBound(StreamReceiver(origin, silence, loop), eventLoop: loop)
        return ClientConnection.connect(
            to: origin, options: options, tls: tls, on: loop, receiver: receiver.value
        ).flatMap { receiver.value.send(request) }
            .map { StreamedResponse(head: $0, receiver: receiver) }
    }

    private static func result(
        of future: EventLoopFuture<Result<Bytes?, ClientError>>, onCancel: @Sendable () -> Void
    ) async throws(ClientError) -> Bytes? {
        try await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                future.whenSuccess { continuation.resume(returning: $0) }
            }
        } onCancel: {
            onCancel()
        }.get()
    }
}

/// Keeps the unread bytes of one response. It is used on its event loop only.
private final class StreamReceiver: ClientReceiver {
    let wantsHeaders = true
    private let origin: Origin
    /// How long a reader may wait for the next bytes.
    private let silence: Duration
    private let loop: any EventLoop
    private var connection: ClientConnection?
    private var head = ClientResponse(status: 0)
    private var unread: Bytes = []
    private var isPaused = false
    /// How the response has ended; nil while it continues.
    private var end: Result<Void, ClientError>?
    private var headWaiter: EventLoopPromise<ClientResponse>?
    private var bodyWaiter: EventLoopPromise<Result<Bytes?, ClientError>>?
    private var timer: Scheduled<Void>?

    /// Unread bytes at which the socket is no longer read: a few parts of a streamed scan.
    private static let unreadBytesMax = 1 << 20

    init(_ origin: Origin, _ silence: Duration, _ loop: any EventLoop) {
        self.origin = origin
        self.silence = silence
        self.loop = loop
    }

    func send(_ request: ClientRequest) -> EventLoopFuture<ClientResponse> {
        guard let connection else {
            return loop.makeFailedFuture(ClientError.notProcessed(address: origin.authority))
        }
        let promise = loop.makePromise(of: ClientResponse.self)
        headWaiter = promise
        startTimer()
        connection.submit(request, 0)
        connection.flush()
        return promise.futureResult
    }

    func next() -> EventLoopFuture<Result<Bytes?, ClientError>> {
        invariant(bodyWaiter == nil, "a streamed response has one reader")
        let promise = loop.makePromise(of: Result<Bytes?, ClientError>.self)
        bodyWaiter = promise
        deliver()
        if bodyWaiter != nil { startTimer() }
        if isPaused {
            isPaused = false
            connection?.setReading(true)
        }
        return promise.futureResult
    }

    func close() {
        // Closing would complete a body that only the end of the connection delimits.
        failed(0, .closed(address: origin.authority))
    }

    private func startTimer() {
        let bound = NIOLoopBound(self, eventLoop: loop)
        let error = ClientError.responseTimedOut(address: origin.authority, after: silence)
        timer = loop.scheduleTask(in: TimeAmount(silence)) { bound.value.failed(0, error) }
    }

    /// Answers the reader that waits, if there is something to report.
    private func deliver() {
        guard !unread.isEmpty || end != nil else { return }
        timer?.cancel()
        timer = nil
        if let waiter = headWaiter.take() {
            if unread.isEmpty, case .failure(let error)? = end { return waiter.fail(error) }
            return waiter.succeed(head)
        }
        guard let waiter = bodyWaiter.take() else { return }
        if unread.isEmpty, let end { return waiter.succeed(end.map { nil }) }
        let bytes = unread
        unread = []
        waiter.succeed(.success(bytes))
    }

    private func finish(_ result: Result<Void, ClientError>) {
        guard end == nil else { return }
        end = result
        deliver()
        connection?.close()
    }

    func connected(_ connection: ClientConnection) { self.connection = connection }

    func received(status: Int, _: Int) { head.status = status }

    func received(header name: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer, _: Int) {
        head.headers.append(
            ClientHeader(
                String(decoding: name, as: UTF8.self).lowercased(),
                String(decoding: value, as: UTF8.self)))
    }

    func received(body: UnsafeRawBufferPointer, _: Int) {
        guard end == nil else { return }
        unread.append(contentsOf: body)
        deliver()
        if unread.count >= Self.unreadBytesMax, !isPaused {
            isPaused = true
            connection?.setReading(false)
        }
    }

    func completed(_: Int) { finish(.success(())) }

    func failed(_: Int, _ error: ClientError) { finish(.failure(error)) }

    func disconnected(_: ClientConnection, _: ClientError?) { connection = nil }
}
