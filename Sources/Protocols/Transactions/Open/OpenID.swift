/// Names an open transaction, its coordinator and the record of its outcome.
///
///     name:  0x02 | start time | store, core | cluster | token | random      8 bytes each
///
/// No `Idempotency-Key` begins with that byte. An older transaction has a lesser name. Frozen.
package import Base

package struct OpenID: Hashable, Comparable, Sendable {
    package let anchor: Key
    package let name: Bytes

    fileprivate static let mark: UInt8 = 0x02
    private static let nameBytes = 41

    package init(
        anchor: Key, startedAt: WallTime = WallTime(milliseconds: 0), store: UInt32 = 0,
        core: Int = 0, cluster: UInt32 = 0, owner: UInt64 = 0, random: UInt64 = 0
    ) {
        var name = Bytes(capacity: Self.nameBytes)
        name.append(Self.mark)
        let place = UInt64(store) << 32 | UInt64(core)
        for word in [startedAt.milliseconds, place, UInt64(cluster), owner, random] {
            name.appendUInt64(word)
        }
        (self.anchor, self.name) = (anchor, name)
    }

    /// Returns nil for the name of any other request.
    package init?(anchor: Key, name: Bytes) {
        guard name.count == Self.nameBytes, name[0] == Self.mark else { return nil }
        (self.anchor, self.name) = (anchor, name)
        guard startedAt <= Timestamp.newest.wall else { return nil }
    }

    private func word(_ index: Int) -> UInt64 {
        name[(1 + 8 * index)...].prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
    }

    package var startedAt: WallTime { WallTime(milliseconds: word(0)) }
    package var store: UInt32 { UInt32(word(1) >> 32) }
    package var core: Int { Int(UInt16(truncatingIfNeeded: word(1))) }
    package var cluster: UInt32 { UInt32(truncatingIfNeeded: word(2)) }
    /// Stands for the token that has begun it; 0 without one.
    package var owner: UInt64 { word(3) }
    package var caller: Headroom.Caller { Headroom.Caller(owner: owner) }

    package static func < (a: OpenID, b: OpenID) -> Bool { Key(a.name) < Key(b.name) }

    package static func == (a: OpenID, b: OpenID) -> Bool {
        Key(a.name) == Key(b.name) && a.anchor == b.anchor
    }

    package func hash(into hasher: inout Hasher) { hasher.combine(Key(name)) }

    /// The identity of its commit.
    package var identity: TransactionIdentity {
        TransactionIdentity(anchor: anchor, name: name, fingerprint: Fingerprint(of: name))
    }

    /// Asks for its outcome. If there is none, it can no longer commit.
    package var question: Transaction {
        let subject = TransactionIdentity.Subject(
            fingerprint: Fingerprint(of: name), receivedAt: startedAt)
        return Transaction(
            then: [], identity: TransactionIdentity(anchor: anchor, name: name, subject: subject))
    }
}

extension TransactionIdentity {
    /// Whether it is that of an open transaction, whose outcome has no results and no alias.
    package var isOpen: Bool { name.first == OpenID.mark }
}
