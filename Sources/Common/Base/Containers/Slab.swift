/// Items by small integer handles that go stale when their item is removed.
///
/// Removal frees a place for the next item and raises the place's generation, so that a late
/// completion that names a removed item finds nothing instead of another item. No allocation once
/// it has grown. It is inlinable, because unspecialised it would cost ten times as much.
@usableFromInline
package struct Slab<Item: Sendable>: Sendable {
    @usableFromInline
    package struct Handle: Hashable, Sendable {
        @usableFromInline package var index: UInt32
        @usableFromInline package var generation: UInt32

        @inlinable init(index: UInt32, generation: UInt32) {
            self.index = index
            self.generation = generation
        }

        /// The handle as one number, and back.
        @inlinable package var number: UInt64 { UInt64(generation) << 32 | UInt64(index) }

        @inlinable package init(number: UInt64) {
            index = UInt32(truncatingIfNeeded: number)
            generation = UInt32(truncatingIfNeeded: number >> 32)
        }
    }

    /// The first place is always empty, and stands for every stale handle.
    ///
    /// `@unchecked Sendable`: like the buffer of an array, it changes only while it has one owner.
    @usableFromInline final class Places: @unchecked Sendable {
        @usableFromInline let items: UnsafeMutablePointer<Item?>
        @usableFromInline let capacity: Int
        /// The initialised places. The system provides the memory of the others at their first use.
        @usableFromInline var count = 0

        @inlinable init(capacity: Int) {
            self.capacity = capacity
            items = .allocate(capacity: capacity)
        }

        @inlinable deinit { items.deinitialize(count: count).deallocate() }

        @inlinable static func empty() -> Places {
            let new = Places(capacity: 1)
            new.append()
            return new
        }

        @inlinable func append() {
            (items + count).initialize(to: nil)
            count += 1
        }

        @inlinable func copy() -> Places {
            let new = Places(capacity: capacity)
            withExtendedLifetime(self) { new.items.initialize(from: items, count: count) }
            new.count = count
            return new
        }

        /// Moves all items into new places of twice the capacity, and leaves `self` empty.
        @inlinable func doubled() -> Places {
            let new = Places(capacity: 2 * capacity)
            new.items.moveInitialize(from: items, count: count)
            (new.count, count) = (count, 0)
            return new
        }
    }

    @usableFromInline var places = Places.empty()
    @usableFromInline var generations: [UInt32] = []
    @usableFromInline var free: [UInt32] = []
    @inlinable package var count: Int { generations.count - free.count }

    @inlinable package init() {}

    @inlinable package var isEmpty: Bool { count == 0 }

    @inlinable package mutating func insert(_ item: consuming Item) -> Handle {
        let index = free.popLast() ?? addPlace()
        let handle = Handle(index: index, generation: generations[Int(index)])
        // A free place contains nil. An assignment would copy the item, and the old value too.
        ownAddress(of: handle).initialize(to: consume item)
        return handle
    }

    @inlinable @inline(never)
    mutating func addPlace() -> UInt32 {
        if !isKnownUniquelyReferenced(&places) { unshare() }
        if places.count == places.capacity { places = places.doubled() }
        places.append()
        generations.append(0)
        return UInt32(generations.count - 1)
    }

    /// A free place has a generation that no handle has received yet.
    @inlinable @inline(__always)
    package func contains(_ handle: Handle) -> Bool {
        Int(handle.index) < generations.count && generations[Int(handle.index)] == handle.generation
    }

    /// The item; nil if the handle is stale. Change it only by optional chaining.
    // Hot path: `_read` and `_modify` would allocate a frame on each call, and `get` would copy.
    @inlinable package subscript(_ handle: Handle) -> Item? {
        @inline(__always) unsafeAddress { address(of: handle) }
        @inline(__always) unsafeMutableAddress { ownAddress(of: handle) }
    }

    /// For the accessors of a subscript, during which the slab cannot change.
    @inlinable @inline(__always)
    package func address(of handle: Handle) -> UnsafePointer<Item?> {
        UnsafePointer(places.items + (contains(handle) ? Int(handle.index) + 1 : 0))
    }

    @inlinable @inline(__always)
    package mutating func ownAddress(of handle: Handle) -> UnsafeMutablePointer<Item?> {
        if !isKnownUniquelyReferenced(&places) { unshare() }
        return UnsafeMutablePointer(mutating: address(of: handle))
    }

    @inlinable @inline(never)
    mutating func unshare() { places = places.copy() }

    @inlinable @discardableResult
    package mutating func remove(_ handle: Handle) -> Item? {
        guard let place = vacate(handle) else { return nil }
        defer { place.initialize(to: nil) }
        return place.move()
    }

    /// Makes a handle stale, and returns the place that the caller has to empty.
    @inlinable @inline(__always)
    mutating func vacate(_ handle: Handle) -> UnsafeMutablePointer<Item?>? {
        guard contains(handle) else { return nil }
        let place = ownAddress(of: handle)
        generations[Int(handle.index)] &+= 1
        free.append(handle.index)
        return place
    }

    /// Every handle in use, in the order of their places.
    @inlinable package var handles: [Handle] { handles { _ in true } }

    @inlinable @inline(__always)
    package func handles(where isWanted: (Item) -> Bool) -> [Handle] {
        guard count > 0 else { return [] }
        return generations.indices.compactMap { index in
            let handle = Handle(index: UInt32(index), generation: generations[index])
            return self[handle].map(isWanted) == true ? handle : nil
        }
    }
}
