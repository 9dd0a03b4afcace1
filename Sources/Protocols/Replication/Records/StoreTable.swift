/// The stores of a cluster and their addresses, in one record of the group's data. So every store
/// knows all others. See `records.proto`.
///
/// The members of a group are only in its membership. This table contains their addresses and the
/// numbers that were assigned, because the number of a store is never reused.
package import Base

package struct StoreTable: Hashable, Sendable {
    /// The number for the next new store, unless a member has a greater one.
    package var next: UInt32 = 2
    /// The address of each store, as the store itself has stated it.
    package private(set) var addresses: [StoreID: String] = [:]
    /// The nonce of each request for a number, so that a repeated request gets the same number.
    private var nonces: [StoreID: String] = [:]

    package init() {}

    package subscript(_ store: StoreID) -> String? {
        get { addresses[store] }
        set {
            addresses[store] = newValue
            if newValue == nil { nonces[store] = nil }
        }
    }

    package mutating func add(_ store: StoreID, at address: String, nonce: String?) {
        addresses[store] = address
        nonces[store] = nonce
    }

    /// The store that got its number with this nonce.
    package func store(withNonce nonce: String) -> StoreID? {
        nonces.filter { $0.value == nonce }.keys.max { $0.number < $1.number }
    }

    /// Whether the number was assigned to a store that was removed later.
    package func hasRemoved(_ store: StoreID) -> Bool {
        !addresses.isEmpty && store.number < next && addresses[store] == nil
    }

    /// The key in the meta family, which never changes.
    package static let key = Key(utf8: "stores")

    package var encoded: Bytes {
        var bytes = Bytes()
        RecordVersion.append(to: &bytes)
        bytes.appendField(2, varint: UInt64(next))
        for (store, address) in addresses.sorted(by: { $0.key < $1.key }) {
            bytes.appendMessage(3) { bytes in
                bytes.appendField(1, varint: UInt64(store.number))
                bytes.appendField(2, bytes: Bytes(address.utf8))
                if let nonce = nonces[store] { bytes.appendField(3, bytes: Bytes(nonce.utf8)) }
            }
        }
        return bytes
    }

    package init(decoding bytes: Bytes) throws(DecodeError) {
        var reader = WireReader(bytes)
        var version = RecordVersion(of: "a table of stores")
        while let field = try reader.next() {
            switch field.number {
            case 1: try version.read(field, &reader)
            case 2: next = UInt32(clamping: try reader.varint(field))
            case 3: try readStore(reader.message(field))
            default: try reader.skip(field)
            }
        }
        try version.finish(reader)
    }

    private mutating func readStore(_ reader: WireReader) throws(DecodeError) {
        var reader = reader
        var (number, address) = (0 as UInt64, Bytes())
        var nonce: Bytes?
        while let field = try reader.next() {
            switch field.number {
            case 1: number = try reader.varint(field)
            case 2: address = Bytes(reader.bytes[try reader.bytes(field)])
            case 3: nonce = Bytes(reader.bytes[try reader.bytes(field)])
            default: try reader.skip(field)
            }
        }
        guard let number = UInt32(exactly: number), number > 0,
            let text = String(validating: address, as: UTF8.self)
        else { throw DecodeError(expected: "a store and its address", offset: reader.end) }
        addresses[StoreID(number)] = text
        nonces[StoreID(number)] = nonce.flatMap { String(validating: $0, as: UTF8.self) }
    }
}
