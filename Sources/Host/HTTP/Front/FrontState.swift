/// The state that all connections of a front share: settings, counters, coarse clock, date and
/// bytes in memory.
///
/// It is separate from `Front` so that tests and fuzzers can drive the sessions without an event
/// loop or a socket. It is used on one event loop only.
package import API
internal import Base
internal import CNghttp2
internal import Failpoints
internal import Glibc
internal import Injection
package import Logging
internal import NIOCore

package final class FrontState {
    package let settings: FrontSettings
    let failpoints: FailpointRegistry
    var origins: OriginPolicy
    var names: RequestNames
    var log: RefusalLog
    package weak var bodyScreen: (any BodyScreen)?
    /// Whether the last request that was read after `BodyVerdict.undecided` is still open.
    var hasUndecidedBody: () -> Bool = { false }
    /// The counters have their own allocation for the same reason as `HTTP2Slab`: each request
    /// changes a dozen of them.
    private let counted = UnsafeMutablePointer<FrontCounters>.allocate(capacity: 1)
    @exclusivity(unchecked) private var requests: CoreShare
    /// The bytes of requests that were within the limit when they arrived.
    private var grantedRequestBytes = 0
    /// The slot of the connection that reads although memory is short (`PausedUploads`).
    @exclusivity(unchecked) var letThrough: UInt32?
    /// The last tick in which a connection had to stop reading for lack of memory.
    var pausedAt: UInt32?
    /// The last tick in which a response was replaced for lack of memory.
    var shedAt: UInt32?
    var responses: HeldResponses {
        didSet { counters.responseBytesHeld = responses.bytes }
    }
    /// The coarse clock in seconds, which advances once per scan of the connections. Timeouts use
    /// it, so that a request reads no clock and a delayed event loop does not time out all clients
    /// at once.
    package private(set) var tick: UInt32 = 0
    /// `HTTPDate.length` bytes.
    let date: UnsafeMutablePointer<UInt8>
    /// The buffer for the header fields of a response. nghttp2 copies them, except those marked as
    /// borrowed.
    let fields = FieldBuffer()
    /// Created for the first compressed response, then reused.
    lazy var gzipEncoder = GzipEncoder(inputMax: Limits.gzipBytes.upperBound)
    /// The last compression of this tick. One write can answer thousands of polls with one body.
    var lastCoding: (plain: Bytes, coded: Bytes) = ([], [])
    /// The output buffer, reused by all connections unless a channel still refers to it.
    private var scratch = ByteBuffer()

    package init(settings: FrontSettings, names: RequestNames, logger: Logger) {
        self.settings = settings
        failpoints = settings.failpoints
        self.names = names
        log = RefusalLog(logger: logger)
        responses = HeldResponses(settings.responseBytes)
        requests = settings.requestBytes
        origins = OriginPolicy(
            allowedHosts: settings.allowedHosts, allowedOrigins: settings.allowedOrigins)
        date = .allocate(capacity: HTTPDate.length)
        counted.initialize(to: FrontCounters())
        refreshDate()
    }

    deinit {
        date.deallocate()
        counted.deinitialize(count: 1)
        counted.deallocate()
    }

    /// Connections of other stores that have not yet confirmed that this node stops.
    var storesToTell = 0
    /// The tick at which the front began to drain; nil while it serves.
    var drainingSince: UInt32?

    package internal(set) var counters: FrontCounters {
        unsafeAddress { UnsafePointer(counted) }
        unsafeMutableAddress { counted }
    }

    package func advanceTick() {
        tick &+= 1
        log.passSecond()
        lastCoding = ([], [])
        refreshDate()
    }

    func refreshDate() {
        HTTPDate.write(time(nil), to: date)
    }

    /// Whether at least `timeout` has passed; it may be up to a second more, because the first tick
    /// can follow at once. History: (1) a client received its response just before a tick, (2) the
    /// tick counted as a full second without a request, and the stopping node closed the
    /// connection, (3) the client's next write was already on its way.
    func has(_ timeout: Duration, passedSince since: UInt32) -> Bool {
        Int(tick &- since) > Int(timeout.components.seconds)
    }

    // MARK: Bytes of requests

    /// Whether connections may read; otherwise they pause.
    package var requestBytesFit: Bool {
        counters.requestBytesHeld < requests.minimum || requests.hasRoom(for: 1)
    }

    /// Counts further bytes of a request. Returns false if the request has to be refused. Input
    /// that was in flight when reading stopped may exceed the limit by a quarter, plus one body
    /// while a connection is let through. If the limit has fallen because other cores have taken
    /// their shares, the bytes granted earlier count as the limit, so that reading only pauses.
    func holdRequestBytes(_ count: Int) -> Bool {
        if requests.hasRoom(for: count) {
            grantedRequestBytes = requests.used + count
        } else {
            let limit = max(requests.limit, grantedRequestBytes)
            let reserve = limit / 4 + (letThrough == nil ? 0 : Limits.bodyBytes)
            guard requests.used + count <= limit + reserve else { return false }
        }
        requests.used += count
        counters.requestBytesHeld += count
        return true
    }

    /// Why a body has stalled. It is not the client's fault if this node has stopped reading.
    var problemOfStalledBody: Problem {
        let hasPaused = pausedAt.map { !has(Limits.stallTimeout, passedSince: $0) } ?? false
        return requestBytesFit && !hasPaused
            ? FrontProblems.bodyTimeout() : FrontProblems.requestsTakeTooMuchMemory()
    }

    func releaseRequestBytes(_ count: Int) {
        guard count != 0 else { return }
        requests.used -= count
        grantedRequestBytes = min(grantedRequestBytes, requests.used)
        counters.requestBytesHeld -= count
        invariant(counters.requestBytesHeld >= 0, "request bytes are released once")
    }

    /// How many bytes to reserve for a body. This memory is not counted, so an announced length
    /// reserves one flow control window at first. The rest follows in one piece, because copying a
    /// large body to grow it would stall the event loop. Its pages are not resident until written.
    func roomAhead(ofBody length: Int, received: Int) -> Int {
        min(
            length,
            received > Limits.streamWindowBytes ? Limits.bodyBytes : Limits.streamWindowBytes)
    }

    // MARK: Output

    /// Extra room for the last frame, which may start within a batch and end behind it: 16 KiB and
    /// its header.
    private static let lastFrameBytes = 20 << 10

    /// Returns an empty buffer with room for a batch. The caller returns it with `putBack`.
    func takeBuffer() -> ByteBuffer {
        var taken = ByteBuffer()
        swap(&taken, &scratch)
        taken.clear(minimumCapacity: Limits.outputBatchBytes + Self.lastFrameBytes)
        return taken
    }

    func putBack(_ buffer: ByteBuffer) {
        scratch = buffer
    }
}

/// A buffer for the header fields of one response.
final class FieldBuffer {
    private(set) var fields = UnsafeMutablePointer<nghttp2_nv>.allocate(capacity: 8)
    private(set) var values = UnsafeMutablePointer<UInt8>.allocate(capacity: 256)
    private var fieldCapacity = 8
    private var valueCapacity = 256
    private(set) var count = 0
    private var used = 0

    deinit {
        fields.deallocate()
        values.deallocate()
    }

    /// Empties the buffer and makes room. `add` never reallocates, because pointers into the buffer
    /// must stay valid.
    func reset(fields fieldCount: Int, valueBytes: Int) {
        count = 0
        used = 0
        if fieldCount > fieldCapacity {
            fields.deallocate()
            fields = .allocate(capacity: fieldCount)
            fieldCapacity = fieldCount
        }
        if valueBytes > valueCapacity {
            values.deallocate()
            values = .allocate(capacity: valueBytes)
            valueCapacity = valueBytes
        }
    }

    func add(
        _ name: StaticString, _ value: UnsafeMutablePointer<UInt8>, _ length: Int, flags: Int = 0
    ) {
        invariant(count < fieldCapacity, "room was made for every field")
        fields[count] = nghttp2_nv(
            name: UnsafeMutablePointer(mutating: name.utf8Start), value: value,
            namelen: name.utf8CodeUnitCount, valuelen: length,
            flags: UInt8(flags) | UInt8(NGHTTP2_NV_FLAG_NO_COPY_NAME.rawValue))
        count += 1
    }

    func add(_ name: StaticString, _ value: StaticString) {
        add(
            name, UnsafeMutablePointer(mutating: value.utf8Start), value.utf8CodeUnitCount,
            flags: Int(NGHTTP2_NV_FLAG_NO_COPY_VALUE.rawValue))
    }

    func add(_ name: StaticString, _ value: Bytes, neverIndexed: Bool) {
        invariant(used + value.count <= valueCapacity, "room was made for every value")
        let start = values + used
        value.withUnsafeBufferPointer { bytes in
            if let base = bytes.baseAddress { start.update(from: base, count: bytes.count) }
        }
        used += value.count
        add(
            name, start, value.count,
            flags: neverIndexed ? Int(NGHTTP2_NV_FLAG_NO_INDEX.rawValue) : 0)
    }

    /// The tag stays out of HPACK's table: it rarely repeats and would only displace other entries.
    func add(_ name: StaticString, _ tag: Fingerprint) {
        invariant(used + Fingerprint.quotedCount <= valueCapacity, "room was made for a tag")
        let start = values + used
        tag.writeQuoted(to: start)
        used += Fingerprint.quotedCount
        add(name, start, Fingerprint.quotedCount, flags: Int(NGHTTP2_NV_FLAG_NO_INDEX.rawValue))
    }

    /// The store is the same in consecutive responses, so HPACK's table contains it soon.
    func add(_ name: StaticString, _ servedBy: ServedBy) {
        invariant(used + ServedBy.countMax <= valueCapacity, "room was made for a store")
        let start = values + used
        let length = servedBy.write(to: start)
        used += length
        add(name, start, length)
    }

    func add(_ name: StaticString, _ number: Int) {
        invariant(used + Decimal.maxLength <= valueCapacity, "room was made for a number")
        let start = values + used
        let length = Decimal.write(number, to: start)
        used += length
        add(name, start, length)
    }
}

enum Decimal {
    /// The maximum number of bytes that `write` needs.
    static let maxLength = 20

    /// Writes a number that is not negative, and returns the number of digits.
    static func write(_ number: Int, to bytes: UnsafeMutablePointer<UInt8>) -> Int {
        invariant(number >= 0, "lengths are not negative")
        var length = 1
        var rest = number
        while rest >= 10 {
            rest /= 10
            length += 1
        }
        rest = number
        for index in stride(from: length - 1, through: 0, by: -1) {
            bytes[index] = UInt8(ascii: "0") + UInt8(rest % 10)
            rest /= 10
        }
        return length
    }
}
