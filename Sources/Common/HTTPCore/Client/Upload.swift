/// A request whose body is sent while it is produced, in chunks of HTTP/1.1 on a connection of its
/// own. The server may respond before the body has ended.
package import Base
internal import NIOCore

package final class Upload: Sendable {
    private let receiver: NIOLoopBound<UploadReceiver>

    private init(_ receiver: NIOLoopBound<UploadReceiver>) { self.receiver = receiver }

    /// Closes the connection, so that the server sees an incomplete body.
    deinit {
        let receiver = receiver
        receiver.eventLoop.execute { receiver.value.close() }
    }

    /// Returns when the socket has taken the bytes, which must not be empty.
    /// - Returns: false if the exchange has ended. `finish` then has the response or the error.
    package func send(_ bytes: Bytes) async -> Bool {
        let receiver = receiver
        return await Self.value(of: receiver.eventLoop.flatSubmit { receiver.value.send(bytes) })
    }

    /// Ends the body, and waits for the response.
    package func finish() async throws(ClientError) -> ClientResponse {
        let receiver = receiver
        return try await Self.value(of: receiver.eventLoop.flatSubmit { receiver.value.finish() })
            .get()
    }

    /// Connects and sends the head. It has to be called on `loop`.
    /// - Parameter options: for HTTP/1.1 only, like `tls`.
    static func open(
        _ request: ClientRequest, to origin: Origin, options: ClientOptions, tls: TLSContext?,
        on loop: any EventLoop
    ) -> EventLoopFuture<Upload> {
        let patience = request.timeout ?? options.responseTimeout
        let receiver = NIOLoopBound(UploadReceiver(origin, patience, loop), eventLoop: loop)
        return ClientConnection.connect(
            to: origin, options: options, tls: tls, on: loop, receiver: receiver.value
        ).map {
            receiver.value.begin(request)
            return Upload(receiver)
        }
    }

    /// - Parameter future: one that never fails.
    private static func value<Value: Sendable>(of future: EventLoopFuture<Value>) async -> Value {
        await withCheckedContinuation { continuation in
            future.whenSuccess { continuation.resume(returning: $0) }
        }
    }
}

/// The state of an upload. It is used on its event loop only.
private final class UploadReceiver: ClientReceiver {
    typealias Ending = Result<ClientResponse, ClientError>

    let wantsHeaders = true
    private let origin: Origin
    /// How long each chunk and the response may take.
    private let timeout: Duration
    private let loop: any EventLoop
    private var connection: ClientConnection?
    private var response = ClientResponse(status: 0)
    private var ending: Ending?
    private var chunkWaiter: EventLoopPromise<Bool>?
    private var endWaiter: EventLoopPromise<Ending>?
    private var timer: Scheduled<Void>?

    /// Maximum size of the response, which is a summary, a problem or a proxy's page.
    private static let responseBytesMax = 1 << 20

    init(_ origin: Origin, _ timeout: Duration, _ loop: any EventLoop) {
        self.origin = origin
        self.timeout = timeout
        self.loop = loop
    }

    func begin(_ request: ClientRequest) {
        var head = request
        head.headers.append(ClientHeader("transfer-encoding", "chunked"))
        guard let connection else { return failed(0, .notProcessed(address: origin.authority)) }
        connection.submit(head, 0)
        connection.flush()
    }

    func send(_ bytes: Bytes) -> EventLoopFuture<Bool> {
        guard ending == nil, let connection else { return loop.makeSucceededFuture(false) }
        let promise = loop.makePromise(of: Bool.self)
        chunkWaiter = promise
        startTimer()
        // After a failed write the connection ends, or the timer does.
        connection.sendChunk(bytes)?.assumeIsolated().whenSuccess {
            guard let waiter = self.chunkWaiter.take() else { return }
            self.timer?.cancel()
            waiter.succeed(true)
        }
        return promise.futureResult
    }

    func finish() -> EventLoopFuture<Ending> {
        if let ending { return loop.makeSucceededFuture(ending) }
        let promise = loop.makePromise(of: Ending.self)
        endWaiter = promise
        startTimer()
        _ = connection?.sendChunk([])
        return promise.futureResult
    }

    func close() { failed(0, .closed(address: origin.authority)) }

    private func startTimer() {
        let bound = NIOLoopBound(self, eventLoop: loop)
        let error = ClientError.responseTimedOut(address: origin.authority, after: timeout)
        timer = loop.scheduleTask(in: TimeAmount(timeout)) { bound.value.failed(0, error) }
    }

    private func end(_ result: Ending) {
        guard ending == nil else { return }
        ending = result
        timer?.cancel()
        chunkWaiter.take()?.succeed(false)
        endWaiter.take()?.succeed(result)
        connection?.close()
    }

    func connected(_ connection: ClientConnection) { self.connection = connection }

    func received(status: Int, _: Int) { response.status = status }

    func received(header name: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer, _: Int) {
        response.headers.append(
            ClientHeader(
                String(decoding: name, as: UTF8.self).lowercased(),
                String(decoding: value, as: UTF8.self)))
    }

    func received(body: UnsafeRawBufferPointer, _: Int) {
        guard ending == nil else { return }
        response.body.append(contentsOf: body)
        if response.body.count > Self.responseBytesMax {
            failed(0, .responseTooLarge(limit: Self.responseBytesMax))
        }
    }

    func completed(_: Int) { end(.success(response)) }

    func failed(_: Int, _ error: ClientError) { end(.failure(error)) }

    func disconnected(_: ClientConnection, _: ClientError?) { connection = nil }
}
