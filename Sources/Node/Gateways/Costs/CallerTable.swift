/// Counts the requests and the work of each token, or of each client address, on one core.
///
/// A request finds its place by a hint, such as its connection, and so hashes no name. Idle names
/// leave only when the table is full. History otherwise: (1) one core forgets a token that another
/// still serves, (2) their sum falls, (3) Prometheus takes that for a restart, and shows a spike.
package import Base
package import Placement

package struct CallerTable: Sendable {
    package typealias Place = UInt16

    package static let namesMax = 1_000
    /// The place of all names for which there is no room.
    package static let others: Place = 0
    /// The time without requests after which a name may have to leave.
    private static let idleTime = Duration.seconds(600)
    private static let window = Duration.seconds(Limits.trafficSeconds)
    private static let hintCount: UInt64 = 4_093

    private struct Counts: Sendable {
        var total = LoadReport.Use()
        /// The totals at the beginning of the current and of the previous window.
        var marks = (current: LoadReport.Use(), previous: LoadReport.Use())
        var usedAt = Instant.origin

        var recentWork: UInt64 { total.work - marks.previous.work }
    }

    /// nil for a free place.
    private var names: [String?] = ["(other)"]
    private var counts = [Counts()]
    private var places: [String: Place] = [:]
    private var free: [Place] = []
    private var hints = [Place](repeating: others, count: Int(hintCount))
    private var windowEnd = Instant.origin
    private var nextSweep = Instant.origin

    package init() {}

    // Hot path: every request.
    @inline(__always)
    package mutating func place(of name: String, hint: UInt64) -> Place {
        let slot = Int(truncatingIfNeeded: hint % Self.hintCount)
        if names[Int(hints[slot])] != name { hints[slot] = findOrAdd(name) }
        return hints[slot]
    }

    private mutating func findOrAdd(_ name: String) -> Place {
        if let place = places[name] { return place }
        guard places.count < Self.namesMax else { return Self.others }
        let place = free.popLast() ?? Place(names.count)
        if place == names.count {
            names.append(nil)
            counts.append(Counts())
        }
        (names[Int(place)], counts[Int(place)], places[name]) = (name, Counts(), place)
        return place
    }

    /// Gives a name the place with the least recent work. It is for a table whose owner finds the
    /// places, and does not call `place(of:hint:)`.
    mutating func replaceLeast(of choices: Range<Place>, by name: String) -> Place {
        while names.count < choices.upperBound {
            names.append(nil)
            counts.append(Counts())
        }
        let least = choices.min { counts[Int($0)].recentWork < counts[Int($1)].recentWork }
        let place = least ?? choices.lowerBound
        (names[Int(place)], counts[Int(place)]) = (name, Counts())
        return place
    }

    package func name(at place: Place) -> String? { names[Int(place)] }

    @inline(__always)
    package mutating func count(requests: UInt64, work: UInt64, at place: Place, _ now: Instant) {
        if windowEnd <= now { beginWindow(at: now) }
        counts[Int(place)].total.requests &+= requests
        counts[Int(place)].total.work &+= work
        counts[Int(place)].usedAt = now
    }

    private mutating func beginWindow(at now: Instant) {
        let isNext = now < windowEnd + Self.window
        for place in counts.indices {
            let old = counts[place]
            counts[place].marks = (old.total, isNext ? old.marks.current : old.total)
        }
        windowEnd = (isNext ? windowEnd : now) + Self.window
    }

    /// Frees the places of idle names, except those of running requests.
    package mutating func sweep(at now: Instant, keeping inUse: () -> Set<Place>) {
        guard nextSweep <= now else { return }
        nextSweep = now + Self.window
        let kept = inUse()
        for place in 1..<Place(names.count)
        where counts[Int(place)].usedAt + Self.idleTime <= now && !kept.contains(place) {
            guard let name = names[Int(place)].take() else { continue }
            places[name] = nil
            free.append(place)
        }
    }

    /// The counts since the start of the node.
    var totals: [(name: String, use: LoadReport.Use)] {
        zip(names, counts).compactMap { name, counts in
            counts.total.requests > 0 ? name.map { ($0, counts.total) } : nil
        }
    }

    /// The counts of the last `Limits.trafficSeconds`, to which the previous window adds its share.
    package func recent(at now: Instant) -> [String: LoadReport.Use] {
        var table = self
        if windowEnd <= now { table.beginWindow(at: now) }
        let whole = Self.window.wholeNanoseconds / 1_000_000
        let share = min(table.windowEnd.since(now).wholeNanoseconds / 1_000_000, whole)
        var found: [String: LoadReport.Use] = [:]
        for case (let name?, let counts) in zip(names, table.counts) {
            func recent(_ part: (LoadReport.Use) -> UInt64) -> UInt64 {
                let (current, previous) = (part(counts.marks.current), part(counts.marks.previous))
                return part(counts.total) - current
                    + ((current - previous) * share + whole / 2) / whole
            }
            let use = LoadReport.Use(requests: recent(\.requests), work: recent(\.work))
            if use.work > 0 { found[name] = use }
        }
        return found
    }
}
