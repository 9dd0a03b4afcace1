/// What the lines of a region show to a search for deadlocks, to `/v1/locks` and to the next
/// leader.
internal import Base
internal import DequeModule
internal import Messages
internal import Replication
package import Transactions

extension LockLines {
    /// The holders for which a transaction waits, itself or behind other waiters. These need no
    /// mention, because they wait for nothing but the same key.
    func blockers(of id: OpenID, limit: Int) -> [KeyUse] {
        guard let number = places(of: id).last(where: { places[$0]?.write != nil }),
            let place = places[number], place.isTaker, let line = all[place.key]
        else { return [] }
        func holders(against mode: LockMode?) -> [KeyUse] {
            line.grants.lazy.filter { $0.mode.conflicts(with: mode) && $0.id != id }
                .prefix(limit).map { KeyUse($0.id, place.key) }
        }
        let direct = holders(against: place.mode)
        return direct.count == min(limit, line.grants.count)
            ? direct : holders(against: line.strongestMode(upTo: number))
    }

    var listing: [InspectionReport.Holder] {
        var waiterCounts: [OpenID: Int] = [:]
        let queued = places.filter { $0.value.write != nil && !isCalled($0.key) }.values
        for (key, waiters) in Dictionary(grouping: queued, by: \.key) {
            let upgraders = Set(waiters.compactMap(\.id))
            for id in Set(all[key]?.grants.map(\.id) ?? []) {
                waiterCounts[id, default: 0] += waiters.count - (upgraders.contains(id) ? 1 : 0)
            }
        }
        return Set(heldKeys.keys).union(places.values.compactMap(\.id)).compactMap { id in
            var listed = InspectionReport.Holder(id)
            (listed.keyCount, listed.firstKey) = (heldKeys[id]?.count ?? 0, heldKeys[id]?.min())
            listed.mode = listed.firstKey.flatMap { all[$0]?.mode(of: id) } ?? .exclusive
            listed.waiterCount = waiterCounts[id] ?? 0
            listed.blocker = blockers(of: id, limit: 1).first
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
            return LockHandover.Waiter(id, place.mode, isTaker: place.isTaker, wait: left)
        }
        return all.keys.filter(range.contains).sorted().compactMap { key in
            guard let line = all[key] else { return nil }
            let numbers = line.called.keys.sorted() + line.queue.map(\.number)
            return LockHandover.Line(key, grants: line.grants, waiters: numbers.compactMap(waiter))
        }
    }
}

extension KeyLocks {
    package func blockers(of id: OpenID, limit: Int) -> [KeyUse] {
        lines.blockers(of: id, limit: limit)
    }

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
        reservations.turnsAhead(of: own) == 0
            && !lines.heldKeys.contains {
                $0.key != own.owner && $0.value.contains(where: own.range.contains)
            }
            && !lines.places.contains { own.range.contains($0.value.key) && lines.isCalled($0.key) }
    }
}
