/// gzip (RFC 1952) with zlib: responses are compressed as a whole, request bodies are decompressed
/// as they arrive.
///
/// A deflate state takes 256 KiB, more than the responses, so each front has one and resets it. An
/// inflate state takes 40 KiB, and bodies arrive interleaved, so each body has its own, which
/// counts as request memory. Both run on the event loop. Therefore the input of the first is
/// limited, and of the second also the output, because a few bytes can expand without end.
package import Base
internal import CZlib

/// Compresses with level 1. Measured on the 2-core machine of docs/dev/decisions.md: 3 to 6.5 ns
/// per byte of JSON or YAML text, which shrinks to a quarter; 19 ns for base64 of random bytes,
/// which shrinks to two thirds. Level 6 took up to five times as long and saved another tenth. A
/// reset costs 0.7 µs.
package final class GzipEncoder {
    /// A separate allocation, because zlib keeps its address.
    private let stream = UnsafeMutablePointer<z_stream>.allocate(capacity: 1)
    private let room: UnsafeMutableBufferPointer<UInt8>
    private let inputMax: Int

    package init(inputMax: Int) {
        self.inputMax = inputMax
        stream.initialize(to: z_stream())
        let code = deflateInit2_(
            stream, 1, Z_DEFLATED, Gzip.windowBits, 8, Z_DEFAULT_STRATEGY, ZLIB_VERSION,
            Int32(MemoryLayout<z_stream>.size))
        invariant(code == Z_OK, "zlib has memory for a state")
        room = .allocate(capacity: Int(deflateBound(stream, UInt(inputMax))))
    }

    deinit {
        deflateEnd(stream)
        stream.deallocate()
        room.deallocate()
    }

    /// Returns one gzip member. It contains no time and no name, so equal input gives equal output.
    package func encode(_ bytes: Bytes) -> Bytes {
        invariant(bytes.count <= inputMax, "room was made for the largest message")
        var code = deflateReset(stream)
        invariant(code == Z_OK, "a state that was made can be reset")
        return bytes.withUnsafeBufferPointer { input in
            // zlib only reads from this pointer.
            stream.pointee.next_in = UnsafeMutablePointer(mutating: input.baseAddress)
            stream.pointee.avail_in = UInt32(input.count)
            stream.pointee.next_out = room.baseAddress
            stream.pointee.avail_out = UInt32(room.count)
            code = deflate(stream, Z_FINISH)
            invariant(code == Z_STREAM_END, "what deflateBound says is enough")
            let count = room.count - Int(stream.pointee.avail_out)
            return Bytes(UnsafeBufferPointer(rebasing: room[..<count]))
        }
    }
}

/// Decompresses one member in parts as it arrives; each body has its own decoder.
///
/// The caller limits the ratio of output to input: `Limits.gunzipGrowth`.
package final class GzipDecoder {
    package enum Failure: Error, Hashable {
        case malformed
        /// The input ends before the member does.
        case truncated
        /// Bytes follow the member, possibly another member. Two readers could interpret them
        /// differently.
        case trailing
    }

    package enum Outcome: Hashable {
        /// The whole piece was read. `isDone` tells whether the member has ended.
        case taken
        /// `take` returned false.
        case stopped
        case failed(Failure)
    }

    /// Size of a decoder's state and window while a body arrives (documented by zlib).
    package static let stateBytes = 40 << 10
    /// Maximum number of bytes that `take` receives at once.
    package static let stepBytes = 32 << 10

    private let stream = UnsafeMutablePointer<z_stream>.allocate(capacity: 1)
    /// Bytes of input so far. The input needs a limit as well as the output, because a member can
    /// continue without producing output.
    package private(set) var received = 0
    /// The member has ended and its checksum is correct. Until then the output cannot be trusted.
    package private(set) var isDone = false
    /// Bytes after the end of the member in the last piece. A file may contain several members.
    package private(set) var unread = 0

    package init() {
        stream.initialize(to: z_stream())
        let code = inflateInit2_(
            stream, Gzip.windowBits, ZLIB_VERSION, Int32(MemoryLayout<z_stream>.size))
        invariant(code == Z_OK, "zlib has memory for a state")
    }

    deinit {
        inflateEnd(stream)
        stream.deallocate()
    }

    /// Decompresses the next piece of the member and passes the output to `take` until it returns
    /// false.
    package func feed(
        _ piece: UnsafeRawBufferPointer, _ take: (UnsafeBufferPointer<UInt8>) -> Bool
    ) -> Outcome {
        received += piece.count
        guard !piece.isEmpty else { return .taken }
        if isDone {
            unread = piece.count
            return .failed(.trailing)
        }
        let input = piece.assumingMemoryBound(to: UInt8.self)
        // zlib only reads from this pointer.
        stream.pointee.next_in = UnsafeMutablePointer(mutating: input.baseAddress)
        stream.pointee.avail_in = UInt32(input.count)
        return withUnsafeTemporaryAllocation(of: UInt8.self, capacity: Self.stepBytes) { room in
            while true {
                stream.pointee.next_out = room.baseAddress
                stream.pointee.avail_out = UInt32(room.count)
                let code = inflate(stream, Z_NO_FLUSH)
                invariant(code != Z_MEM_ERROR, "zlib has memory for a window")
                let count = room.count - Int(stream.pointee.avail_out)
                if count > 0, !take(UnsafeBufferPointer(rebasing: room[..<count])) {
                    return .stopped
                }
                switch code {
                case Z_STREAM_END:
                    isDone = true
                    unread = Int(stream.pointee.avail_in)
                    return unread == 0 ? .taken : .failed(.trailing)
                case Z_OK where count == room.count: continue
                // The output buffer was not filled, so all input is read.
                case Z_OK, Z_BUF_ERROR: return .taken
                default: return .failed(.malformed)
                }
            }
        }
    }
}

private enum Gzip {
    /// A window of 32 KiB; 16 more selects the gzip format.
    static let windowBits: Int32 = 15 + 16
}
