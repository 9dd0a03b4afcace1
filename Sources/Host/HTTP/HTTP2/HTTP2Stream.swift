/// The state of one HTTP/2 stream, in a slot of its session's slab.
internal import API
internal import Base
internal import DequeModule
internal import TokenRules

struct HTTP2Stream {
    enum Phase: UInt8 {
        case free
        /// The header section or the body is arriving.
        case receiving
        /// The core has the complete request.
        case serving
        /// The response is being sent.
        case answering
        /// The response is sent, but the client still sends the rest of the request.
        case answered
        /// A stream of another store, which lasts as long as its connection (`PeerStream`).
        case streaming
    }

    var id: Int32 = 0
    var phase = Phase.free
    /// END_STREAM has arrived, so the request is complete.
    var remoteClosed = false
    var resetByClient = false
    /// The front itself has responded, and the rest of the request is discarded.
    var isRefused = false
    var expectation = Expectation.none
    var method = Method.get
    var target: Bytes = []
    var headers = RequestHeaders()
    var credential = Credential.none
    var body: Bytes?
    /// What the core works on, for `PostponedReads`.
    var request: Request?
    /// The decoder of a gzip body.
    var decoder: GzipDecoder?
    /// A body that the core takes in pieces.
    var upload: RequestStream?
    /// The announced size of the body.
    var contentLength = 0
    /// nil if it equals the last authority of this connection.
    var authority: Bytes?
    var hasAuthority = false
    var host: Bytes?
    var origin: Bytes?
    var secFetchSite: Bytes?
    /// Bytes of the request that count in `FrontState`: its body, and its head if that is large.
    var held = 0
    /// Whether the client accepts gzip.
    var takesGzip = false
    /// Whether the client requested a priority for the response (RFC 9218).
    var hasPriority = false

    var answer: Bytes = []
    var answerSent = 0
    /// On a peer stream, the parts behind `answer`, and their bytes.
    var laterParts: Deque<Bytes>?
    var laterBytes = 0
    /// The response on a peer stream has started, and more parts can follow.
    var answerIsOpen = false
    /// No more parts follow.
    var answerEnds = false
    /// The reset of a streamed response is queued.
    var isCutOff = false
    /// The body of a streamed response.
    var parts: ResponseStream?

    /// The number of bytes transferred when the stall timeout last started, and that tick.
    var progress = 0
    var progressAt: UInt32 = 0
}

/// The streams of a session. Slots are reused, so that a stream needs no allocation.
///
/// Hot path: the slots are in manually allocated memory because Swift checks each access to an
/// array in a class for exclusivity, which means dozens of checks per request. The indices come
/// from nghttp2's stream data, which only this code sets; they are still checked.
final class HTTP2Slab {
    private var streams = UnsafeMutablePointer<HTTP2Stream>.allocate(capacity: 1)
    private var capacity = 1
    private var used = 0
    private var free: [Int] = []
    private(set) var live = 0

    deinit {
        streams.deinitialize(count: used)
        streams.deallocate()
    }

    func open(_ id: Int32, tick: UInt32) -> Int {
        let index: Int
        if let reused = free.popLast() {
            index = reused
        } else {
            if used == capacity { grow() }
            index = used
            (streams + index).initialize(to: HTTP2Stream())
            used += 1
        }
        live += 1
        streams[index].id = id
        streams[index].phase = .receiving
        streams[index].progressAt = tick
        return index
    }

    private func grow() {
        let larger = UnsafeMutablePointer<HTTP2Stream>.allocate(capacity: capacity * 2)
        larger.moveInitialize(from: streams, count: used)
        streams.deallocate()
        streams = larger
        capacity *= 2
    }

    func close(_ index: Int) {
        self[index].parts?.discard()
        self[index] = HTTP2Stream()
        free.append(index)
        live -= 1
    }

    @inline(__always)
    subscript(_ index: Int) -> HTTP2Stream {
        unsafeAddress {
            precondition(index >= 0 && index < used)
            return UnsafePointer(streams + index)
        }
        unsafeMutableAddress {
            precondition(index >= 0 && index < used)
            return streams + index
        }
    }

    var indices: Range<Int> { 0..<used }
}

/// A limited history of skipped and closed stream ids.
///
/// nghttp2 ignores a HEADERS frame with an id below the newest, because it cannot distinguish a new
/// stream from a forgotten one. RFC 9113 requires a connection error for a skipped stream (§5.1.1)
/// and for a stream that the client itself has ended (§5.1). Frames of streams that are no longer
/// in this history are ignored.
struct StreamHistory {
    static let remembered = 64

    private(set) var newest: Int32 = 0
    private var skipped: [ClosedRange<Int32>] = []
    private var ended: [Int32] = []
    private var nextEnded = 0

    /// Records a new stream, whose id is higher than all before. The ids in between are skipped.
    mutating func open(_ id: Int32) {
        invariant(id > newest, "a stream is opened once, in the order of the ids")
        if newest == 0 ? id > 1 : id > newest + 2 {
            if skipped.count == Self.remembered { skipped.removeFirst() }
            skipped.append((newest == 0 ? 1 : newest + 2)...(id - 2))
        }
        newest = id
    }

    func wasSkipped(_ id: Int32) -> Bool { skipped.contains { $0.contains(id) } }

    /// The client or both sides have ended the stream.
    mutating func end(_ id: Int32) {
        if ended.count < Self.remembered {
            ended.append(id)
        } else {
            ended[nextEnded] = id
            nextEnded = (nextEnded + 1) % Self.remembered
        }
    }

    func wasEnded(_ id: Int32) -> Bool { ended.contains(id) }
}
