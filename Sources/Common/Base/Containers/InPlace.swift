/// A stored property that makes the compiler pass the struct that contains it by address.
///
/// Swift 6.3 otherwise copies a large struct for each call of a method that does not mutate it and
/// is not inlined: 6 KB for a shard, and 8 KB for a gateway. A value with an existential has no
/// form in registers, so it is never loaded.
///
/// A copy that remains is dearer, because it retains every reference. So this does not suit a value
/// in an optional or an array, or a `Region`. Their hot getters are `mutating` instead.
package struct InPlace: Sendable {
    private let nothing: (any Sendable)? = nil

    package init() {}
}
