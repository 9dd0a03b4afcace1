/// Limits of streamed responses.
package import Base

extension Limits {
    /// Unsent bytes of a stream below which its producer may continue: one batch of output.
    package static let streamUnsentBytes = outputBatchBytes
    /// Bytes of JSON from which on a part of a streamed scan is complete. Longer values are cut
    /// into pieces of this size, because escapes can make 24 MiB of one value.
    package static let scanPartBytes = 256 << 10
    /// Bytes of keys and values up to which a full page is held beside the next one.
    package static let readAheadPageBytes = 2 << 20
    /// Size up to which a response may use the reserve of `HeldResponses`: several times /metrics.
    package static let smallAnswerBytes = 512 << 10
    /// How long the client of a scan or a backup may pause while another one needs its place.
    package static let streamIdleMax = Duration.seconds(5)
    /// Maximum number of streamed scans on one core. Each holds one or two pages, so together they
    /// hold at most 192 MiB of keys and values.
    package static let scanStreamsPerCore = 32
}
