/// Finds the place in a line that a returning write has left (`LockLines`).
///
/// The thousands of writes of a batch share one id, so none of them may search the places of all.
internal import Base
internal import DequeModule
internal import Transactions

struct VacantPlaces: Sendable {
    /// Ascending.
    private var numbers: [OpenID: [Key: Deque<LockLines.Number>]] = [:]

    var all: [LockLines.Number] { numbers.values.flatMap { $0.values.joined() } }

    func first(of id: OpenID, at key: Key) -> LockLines.Number? { numbers[id]?[key]?.first }

    func first(of id: OpenID, among demand: LockDemand) -> LockLines.Number? {
        guard let own = numbers[id] else { return nil }
        let keys =
            demand.ranges.isEmpty
            ? demand.keys.map(\.key) : own.keys.filter { demand.mode(of: $0) != nil }
        return keys.compactMap { own[$0]?.first }.min()
    }

    mutating func add(_ number: LockLines.Number, _ place: LockLines.Place) {
        guard let id = place.id else { return }
        func insert(into own: inout Deque<LockLines.Number>) {
            own.insert(number, at: own.lastIndex { $0 < number }.map { $0 + 1 } ?? 0)
        }
        insert(into: &numbers[id, default: [:]][place.key, default: []])
    }

    mutating func remove(_ number: LockLines.Number, _ place: LockLines.Place) {
        guard let own = place.id.flatMap({ numbers.index(forKey: $0) }),
            let line = numbers.values[own].index(forKey: place.key),
            let index = numbers.values[own].values[line].firstIndex(of: number)
        else { return }
        numbers.values[own].values[line].remove(at: index)
        if numbers.values[own].values[line].isEmpty { numbers.values[own].remove(at: line) }
        if numbers.values[own].isEmpty { numbers.remove(at: own) }
    }
}
