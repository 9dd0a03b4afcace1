/// The store and the role of the replica that provided the data, for the field `Martlet-Served-By`:
/// `store=3 role=leader`.
package import Base
package import Commands
package import Replication

package struct ServedBy: Hashable, Sendable {
    package var store: StoreID
    package var role: ServingRole

    package init(store: StoreID, role: ServingRole) {
        self.store = store
        self.role = role
    }

    /// Maximum number of bytes that `write` needs: the words and a 32-bit number.
    package static let countMax = 6 + 10 + 14

    /// Writes the value of the field and returns its length. `bytes` may be uninitialised.
    package func write(to bytes: UnsafeMutablePointer<UInt8>) -> Int {
        var count = 0
        func put(_ text: StaticString) {
            (bytes + count).update(from: text.utf8Start, count: text.utf8CodeUnitCount)
            count += text.utf8CodeUnitCount
        }
        put("store=")
        var divisor: UInt32 = 1
        while store.number / divisor >= 10 { divisor *= 10 }
        while divisor > 0 {
            bytes[count] = UInt8(ascii: "0") + UInt8(store.number / divisor % 10)
            count += 1
            divisor /= 10
        }
        switch role {
        case .leader: put(" role=leader")
        case .follower: put(" role=follower")
        }
        return count
    }

    package var text: Bytes {
        Bytes(unsafeUninitializedCapacity: Self.countMax) { room, count in
            if let start = room.baseAddress { count = write(to: start) }
        }
    }
}

/// The state of the replica with its store.
package struct Served: Hashable, Sendable {
    package var store: StoreID
    package var stamp: ReplicaStamp

    package init(_ stamp: ReplicaStamp, store: StoreID) {
        self.store = store
        self.stamp = stamp
    }
}
