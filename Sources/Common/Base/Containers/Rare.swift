/// Keeps an optional field in one word, and allocates only when it is set.
///
/// It is for large fields that most requests lack, in values that every request copies. With an
/// indirect enum instead of the class, Swift 6.3 crashes on `consuming` parameters.
@usableFromInline @propertyWrapper
package struct Rare<Value: Hashable & Sendable>: Hashable, Sendable {
    @usableFromInline final class Box: Sendable {
        @usableFromInline let value: Value

        @inlinable init(_ value: Value) { self.value = value }
    }

    @usableFromInline var box: Box?

    @inlinable package init(wrappedValue: Value?) { box = wrappedValue.map(Box.init) }

    @inlinable package var wrappedValue: Value? {
        get { box?.value }
        set { box = newValue.map(Box.init) }
    }

    @inlinable package static func == (a: Self, b: Self) -> Bool {
        a.wrappedValue == b.wrappedValue
    }

    @inlinable package func hash(into hasher: inout Hasher) { hasher.combine(wrappedValue) }
}
