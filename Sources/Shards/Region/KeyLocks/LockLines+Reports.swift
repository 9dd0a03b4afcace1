/// What the lines of a region show to a search for deadlocks, to `/v1/locks` and to the next
/// leader.
internal import Base
internal import DequeModule
internal import Messages
internal import Replication
package import Transactions

extension LockLines {
    /// The key for which a transaction waits, and its holder.
    func blocker(of id: OpenID) -> KeyUse? {
        let waiting = places(of: id).compactMap { places[$0] }.last { $0.write != nil }
        guard let waiting, waiting.isTaker else { return nil }
        return all[waiting.key]?.holder.map { KeyUse($0, waiting.key) }
    }

    var listing: [InspectionReport.Holder] {
        var waiterCounts: [OpenID: Int] = [:]
        for place in places.values where place.write != nil {
            if let holder = all[place.key]?.holder { waiterCounts[holder, default: 0] += 1 }
        }
        return Set(heldKeys.keys).union(places.values.compactMap(\.id)).compactMap { id in
            var listed = InspectionReport.Holder(id)
            (listed.keyCount, listed.firstKey) = (heldKeys[id]?.count ?? 0, heldKeys[id]?.min())
            (listed.waiterCount, listed.blocker) = (waiterCounts[id] ?? 0, blocker(of: id))
            return listed.keyCount > 0 || listed.blocker != nil ? listed : nil
        }
    }

    /// A write that is in a log entry will not return, so it needs no place.
    func handedOver(in range: KeyRange, at now: Instant, among writes: Slab<WriteTask>)
        -> [LockHandover.Line]
    {
        func waiter(_ number: Number) -> LockHandover.Waiter? {
            guard let place = places[number], let id = place.id,
                place.write.flatMap({ writes[$0]?.state }) != .atDisk
            else { return nil }
            let left = min(max(place.end, now), now + Limits.requestTimeoutMax).since(now)
            return LockHandover.Waiter(id, isTaker: place.isTaker, wait: left)
        }
        return all.lazy.filter { range.contains($0.key) }.sorted { $0.key < $1.key }.map {
            LockHandover.Line(
                $0.key, holder: $0.value.holder, since: $0.value.since,
                waiters: ($0.value.called.sorted() + Array($0.value.queue)).compactMap(waiter))
        }
    }
}

extension KeyLocks {
    /// Also lists the transactions that have only reserved a range, with its start.
    var listing: [InspectionReport.Holder] {
        var listed = lines.listing
        for one in reservations.all where one.stopsWrites {
            guard !listed.contains(where: { $0.id == one.owner }) else { continue }
            var holder = InspectionReport.Holder(one.owner)
            holder.firstKey = one.range.start
            holder.waiterCount = lines.places.values.count { one.holdsBack($0.id, at: $0.key) }
            listed.append(holder)
        }
        return listed
    }

    /// Whether all writers that go before a reservation have left its range.
    package func isClear(for own: RangeReservation) -> Bool {
        reservations.isFirst(own)
            && !lines.heldKeys.contains {
                $0.key != own.owner && $0.value.contains(where: own.range.contains)
            }
            && !lines.places.contains { own.range.contains($0.value.key) && lines.isCalled($0.key) }
    }
}
