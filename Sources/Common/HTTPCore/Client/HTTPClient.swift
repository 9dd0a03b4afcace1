/// Sends a request with one `async` call, for the library, commands and tests.
///
/// A client belongs to one origin and keeps its connections on one event loop: one for HTTP/2, and
/// for HTTP/1.1 one per concurrent request, a few of which are kept for reuse. If the server closes
/// a reused connection, the client repeats a safe request (GET, HEAD, OPTIONS) on a new one. It
/// does not repeat other requests, which may have been carried out. It sends them only on
/// connections that were busy a moment ago, because a node does not close these.
private import Base
internal import NIOCore
private import NIOPosix

package final class HTTPClient: Sendable {
    package let origin: Origin
    private let loop: any EventLoop
    private let pool: NIOLoopBoundBox<ClientPool>
    private let isCancellable: Bool

    package init(_ origin: Origin, options: ClientOptions = ClientOptions()) {
        self.origin = origin
        isCancellable = options.isCancellable
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        self.loop = loop
        pool = .makeBoxSendingValue(
            ClientPool(origin: origin, options: options, loop: loop), eventLoop: loop)
    }

    package func send(_ request: ClientRequest) async throws(ClientError) -> ClientResponse {
        let pool = pool
        return try await result { pool.value.send(request) }
    }

    /// Returns as soon as the body begins. The request's timeout limits each wait for further
    /// bytes, and not the whole response.
    package func stream(_ request: ClientRequest) async throws(ClientError) -> StreamedResponse {
        let pool = pool
        return try await result { pool.value.stream(request) }
    }

    /// Returns when the head is sent. The request's timeout limits each wait for the server.
    package func upload(_ request: ClientRequest) async throws(ClientError) -> Upload {
        let pool = pool
        return try await result { pool.value.upload(request) }
    }

    private func result<Value: Sendable>(
        of work: @escaping @Sendable () -> EventLoopFuture<Value>
    ) async throws(ClientError) -> Value {
        do {
            guard isCancellable else { return try await loop.flatSubmit(work).get() }
            if Task.isCancelled { throw ClientError.notProcessed(address: origin.authority) }
            let promise = loop.makePromise(of: Value.self)
            loop.flatSubmit(work).cascade(to: promise)
            return try await withTaskCancellationHandler {
                try await promise.futureResult.get()
            } onCancel: {
                promise.fail(ClientError.closed(address: origin.authority))
            }
        } catch let error as ClientError {
            throw error
        } catch {
            throw .connectFailed(address: origin.authority, reason: String(describing: error))
        }
    }

    deinit {
        let pool = pool
        loop.execute { pool.value.close() }
    }

    /// Closes the idle connections. The client connects again at the next request.
    package func close() async {
        let pool = pool
        let done: EventLoopFuture<Void> = loop.submit { pool.value.close() }
        do { try await done.get() } catch { invariant(false, "closing cannot fail") }
    }
}

/// The connections of one client, used on its event loop only.
private final class ClientPool {
    let origin: Origin
    let options: ClientOptions
    let loop: any EventLoop
    /// The HTTP/1.1 connections without an exchange.
    private var idle: [PooledConnection] = []
    /// The HTTP/2 connection, which all requests share.
    private var multiplexed: PooledConnection?
    /// The connection being opened. Set only if HTTP/2 is certain, so that all requests can wait
    /// for it.
    private var opening: EventLoopFuture<NIOLoopBound<PooledConnection>>?

    private var tls: TLSContext?

    init(origin: Origin, options: ClientOptions, loop: any EventLoop) {
        self.origin = origin
        self.options = options
        self.loop = loop
    }

    func send(_ request: ClientRequest) -> EventLoopFuture<ClientResponse> {
        if let multiplexed, multiplexed.isOpen {
            return send(request, on: multiplexed, isReused: true)
        }
        while let connection = idle.popLast() {
            let isFresh = connection.quietSince.duration(to: .now) < Limits.quietBeforeReuse
            if connection.isOpen, isFresh || request.isSafe {
                return send(request, on: connection, isReused: true)
            }
            connection.close()
        }
        let pool = NIOLoopBound(self, eventLoop: loop)
        return (opening ?? open()).flatMap { connection in
            pool.value.send(request, on: connection.value, isReused: false)
        }
    }

    func close() {
        for connection in idle { connection.close() }
        idle = []
        multiplexed?.close()
        multiplexed = nil
    }

    func stream(_ request: ClientRequest) -> EventLoopFuture<StreamedResponse> {
        do { try prepareTLS() } catch { return loop.makeFailedFuture(error) }
        return StreamedResponse.open(request, to: origin, options: options, tls: tls, on: loop)
    }

    func upload(_ request: ClientRequest) -> EventLoopFuture<Upload> {
        var options = options
        options.version = .http1
        let own = ClientPool(origin: origin, options: options, loop: loop)
        do { try own.prepareTLS() } catch { return loop.makeFailedFuture(error) }
        return Upload.open(request, to: origin, options: options, tls: own.tls, on: loop)
    }

    private func prepareTLS() throws(ClientError) {
        guard origin.scheme == .https, tls == nil else { return }
        do throws(TLSFileError) {
            tls = try options.makeTLSContext()
        } catch {
            throw .tlsFailed(address: origin.authority, reason: error.description)
        }
    }

    private func open() -> EventLoopFuture<NIOLoopBound<PooledConnection>> {
        do { try prepareTLS() } catch { return loop.makeFailedFuture(error) }
        let made = PooledConnection.open(origin, options, tls, loop)
        if options.version == .http2 { opening = made }
        let pool = NIOLoopBound(self, eventLoop: loop)
        made.whenComplete { result in
            pool.value.opening = nil
            if case .success(let connection) = result, connection.value.isHTTP2 {
                pool.value.multiplexed = connection.value
            }
        }
        return made
    }

    private func send(
        _ request: ClientRequest, on connection: PooledConnection, isReused: Bool
    ) -> EventLoopFuture<ClientResponse> {
        let pool = NIOLoopBound(self, eventLoop: loop)
        let bound = NIOLoopBound(connection, eventLoop: loop)
        return connection.send(request).always { _ in
            pool.value.finished(with: bound.value)
        }.flatMapError { error in
            let mayRepeat =
                switch error as? ClientError {
                case .closed: isReused && request.isSafe
                case .notProcessed: isReused
                default: false
                }
            guard mayRepeat else { return pool.value.loop.makeFailedFuture(error) }
            return pool.value.send(request)
        }
    }

    private func finished(with connection: PooledConnection) {
        guard connection.isIdle, connection !== multiplexed else { return }
        if !connection.isHTTP2, connection.isOpen, idle.count < options.idleConnections {
            idle.append(connection)
        } else {
            connection.close()
        }
    }
}

/// One connection and the incomplete responses on it.
private final class PooledConnection: ClientReceiver {
    private struct Exchange {
        var promise: EventLoopPromise<ClientResponse>
        var response = ClientResponse(status: 0)
        var timer: Scheduled<Void>?
        var clock: ExchangeClock
    }

    private var exchanges: [Int: Exchange] = [:]
    /// When the last exchange ended.
    private(set) var quietSince = ContinuousClock.now
    private var nextExchange = 0
    private var connection: ClientConnection?
    private let options: ClientOptions
    private let origin: Origin
    private let loop: any EventLoop

    private init(_ origin: Origin, _ options: ClientOptions, _ loop: any EventLoop) {
        self.origin = origin
        self.options = options
        self.loop = loop
    }

    static func open(
        _ origin: Origin, _ options: ClientOptions, _ tls: TLSContext?, _ loop: any EventLoop
    ) -> EventLoopFuture<NIOLoopBound<PooledConnection>> {
        let pooled = PooledConnection(origin, options, loop)
        let bound = NIOLoopBound(pooled, eventLoop: loop)
        return ClientConnection.connect(
            to: origin, options: options, tls: tls, on: loop, receiver: pooled
        ).map { bound }
    }

    let wantsHeaders = true
    var isOpen: Bool { connection?.isOpen ?? false }
    var isIdle: Bool { exchanges.isEmpty }
    var isHTTP2: Bool { connection?.isHTTP2 ?? false }

    func close() { connection?.close() }

    func send(_ request: ClientRequest) -> EventLoopFuture<ClientResponse> {
        let number = nextExchange
        nextExchange += 1
        let promise = loop.makePromise(of: ClientResponse.self)
        let clock = ExchangeClock(
            timeout: request.timeout ?? options.responseTimeout, silence: request.silence, at: .now)
        exchanges[number] = Exchange(promise: promise, clock: clock)
        guard let connection else {
            failed(number, .notProcessed(address: origin.authority))
            return promise.futureResult
        }
        connection.submit(request, number)
        connection.flush()
        checkTime(number)
        return promise.futureResult
    }

    /// Ends an exchange whose time is over, or schedules its next check.
    private func checkTime(_ number: Int) {
        guard let connection else { return }
        let verdict = exchanges[number]?.clock.check(at: .now) {
            connection.heldBytes + connection.unsent(number)
        }
        switch verdict {
        case .wait(let pause):
            let bound = NIOLoopBound(self, eventLoop: loop)
            exchanges[number]?.timer = loop.scheduleTask(in: TimeAmount(pause)) {
                bound.value.checkTime(number)
            }
        case .expired(let limit):
            connection.cancel(number, .responseTimedOut(address: origin.authority, after: limit))
        case nil: break
        }
    }

    func connected(_ connection: ClientConnection) {
        self.connection = connection
    }

    func received(status: Int, _ exchange: Int) {
        exchanges[exchange]?.response.status = status
        exchanges[exchange]?.clock.noteProgress(at: .now)
    }

    func received(
        header name: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer, _ exchange: Int
    ) {
        exchanges[exchange]?.response.headers.append(
            ClientHeader(
                String(decoding: name, as: UTF8.self).lowercased(),
                String(decoding: value, as: UTF8.self)))
    }

    func received(body: UnsafeRawBufferPointer, _ exchange: Int) {
        exchanges[exchange]?.response.body.append(contentsOf: body)
        exchanges[exchange]?.clock.noteProgress(at: .now)
        let count = exchanges[exchange]?.response.body.count ?? 0
        if count > options.responseBytesMax {
            connection?.cancel(exchange, .responseTooLarge(limit: options.responseBytesMax))
        }
    }

    func completed(_ exchange: Int) {
        guard let ended = end(exchange) else { return }
        ended.promise.succeed(ended.response)
    }

    func failed(_ exchange: Int, _ error: ClientError) {
        end(exchange)?.promise.fail(error)
    }

    private func end(_ exchange: Int) -> Exchange? {
        let ended = exchanges.removeValue(forKey: exchange)
        ended?.timer?.cancel()
        quietSince = .now
        return ended
    }

    func disconnected(_ connection: ClientConnection, _ error: ClientError?) {
        self.connection = nil
    }
}
