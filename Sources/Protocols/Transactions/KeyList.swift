/// Distinct keys in the order in which they were added. Most transactions have few keys or
/// ascending ones, and those are never hashed.
package import Base

package struct KeyList: Hashable, Sendable {
    /// Up to so many keys, a search one by one costs less than a hash.
    private static let keysSearched = 8

    package private(set) var keys: [Key] = []
    /// The place of each key; nil while the keys are few, or ascend.
    private var places: [Key: Int]?
    private var ascends = true

    package init() {}

    package func contains(_ key: Key) -> Bool { place(of: key) != nil }

    package func place(of key: Key) -> Int? {
        if let places { return places[key] }
        guard ascends else { return keys.firstIndex(of: key) }
        guard let last = keys.last, key <= last else { return nil }
        let place = keys.partitionPoint { $0 < key }
        return keys[place] == key ? place : nil
    }

    /// Returns the place of a key that the list had already.
    @discardableResult
    package mutating func add(_ key: Key) -> Int? {
        // The first key of an array costs less than an append.
        guard !keys.isEmpty else {
            keys = [key]
            return nil
        }
        if let place = place(of: key) { return place }
        if ascends, let last = keys.last, key < last { ascends = false }
        if places == nil, !ascends, keys.count >= Self.keysSearched {
            places = Dictionary(uniqueKeysWithValues: zip(keys, 0...))
        }
        places?[key] = keys.count
        keys.append(key)
        return nil
    }
}
