/// What a store says about its links in a survey of health. See `placement.proto`.
internal import Base
package import Replication

package struct LinkReport: Hashable, Sendable {
    /// The mean over the regions in which it votes.
    package var majorityRoundTrip: Duration?
    /// Whether it avoids leading most of them because of that.
    package var isSlow = false
    package var roundTrips: [StoreID: Duration] = [:]

    package init() {}

    func append(_ number: UInt32, of store: StoreID, to bytes: inout Bytes) {
        bytes.appendMessage(number) { bytes in
            bytes.appendField(1, store: store)
            bytes.appendField(2, optionalVarint: majorityRoundTrip?.wholeNanoseconds)
            bytes.appendField(3, bool: isSlow)
            for (other, roundTrip) in roundTrips.sorted(by: { $0.key < $1.key }) {
                bytes.appendPair(4, UInt64(other.number), roundTrip.wholeNanoseconds)
            }
        }
    }

    static func read(_ reader: WireReader, into reports: inout [StoreID: LinkReport])
        throws(DecodeError)
    {
        var reader = reader
        var (store, report) = (StoreID?.none, LinkReport())
        while let field = try reader.next() {
            switch field.number {
            case 1: store = try reader.store(field)
            case 2:
                report.majorityRoundTrip = .nanoseconds(Int64(clamping: try reader.varint(field)))
            case 3: report.isSlow = try reader.bool(field)
            case 4:
                let (other, time) = try reader.pair(field)
                report.roundTrips[StoreID(UInt32(clamping: other))] = .nanoseconds(
                    Int64(clamping: time))
            default: try reader.skip(field)
            }
        }
        reports[try reader.require(store, "the number of a store")] = report
    }
}
