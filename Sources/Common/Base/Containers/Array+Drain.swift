/// Empties a buffer of effects, which is then used again.

extension Array {
    /// Passes the elements on in their order, and keeps the capacity.
    // Hot path: the elements are moved. A `for` loop would copy each, and destroy it twice.
    @inlinable @inline(__always)
    package mutating func drain(_ take: (Element) -> Void) {
        if count > 1 { withUnsafeMutableBufferPointer { $0.reverse() } }
        while !isEmpty { take(removeLast()) }
    }
}
