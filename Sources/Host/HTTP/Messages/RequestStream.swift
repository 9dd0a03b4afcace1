/// The part of a streamed request body that the core has not taken yet.
///
/// The core asks for one piece at a time. The connection reads ahead by about one flow control
/// window, and then stops. The stall timeout runs only while the core waits.
internal import API
internal import Base

final class RequestStream {
    static let cutOff = FrontProblems.malformed(
        "The connection ended before the body was complete.")

    private let state: FrontState
    private var bytes: Bytes = []
    private var ending: BodyPiece?
    /// The tick at which the core asked for the next piece; nil if it does not wait.
    private var wantedSince: UInt32?

    init(state: FrontState) { self.state = state }

    /// The bytes count as request memory. A window bounds them, so they are never refused.
    deinit { state.releaseRequestBytes(bytes.count) }

    var isFull: Bool { bytes.count >= Limits.streamWindowBytes }

    var isStalled: Bool {
        wantedSince.map { state.has(Limits.stallTimeout, passedSince: $0) } ?? false
    }

    func add(_ more: UnsafeRawBufferPointer) {
        guard ending == nil else { return }
        bytes.append(contentsOf: more)
        state.counters.requestBytesHeld += more.count
    }

    func end(with piece: BodyPiece) { ending = ending ?? piece }

    func want() { wantedSince = state.tick }

    /// The next piece, if the core waits and there is one.
    func takePiece() -> BodyPiece? {
        guard wantedSince != nil, let piece = bytes.isEmpty ? ending : .bytes(bytes) else {
            return nil
        }
        state.releaseRequestBytes(bytes.count)
        (bytes, wantedSince) = ([], nil)
        return piece
    }
}
