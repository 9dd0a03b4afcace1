/// The consistency option of a versioned read, in requests, scenarios and random worlds.
///
///     get a within 5           `consistency=stale` with a bound of five seconds
///     scan a..c eventually     `consistency=eventual`
///     get a nearby             `replica=any`, for a read at a version
internal import Base

package struct ReplicaOption: Hashable, Sendable {
    package enum Age: Hashable, Sendable {
        case seconds(UInt64)
        case any
        /// The read names its version.
        case ofVersion
    }

    package var age: Age
    package var needsFollower = false
    package var minVersion: UInt64 = 0

    package init(_ age: Age) { self.age = age }

    /// Removes the option from the end of a request in a scenario; nil if it has none.
    init?(cuttingFrom text: inout String) {
        var words = text.split(separator: " ")
        if words.dropLast().last == "within", let seconds = words.last.flatMap({ UInt64($0) }) {
            self.init(.seconds(seconds))
            words.removeLast()
        } else if words.last == "eventually" || words.last == "nearby" {
            self.init(words.last == "nearby" ? .ofVersion : .any)
        } else {
            return nil
        }
        text = words.dropLast().joined(separator: " ")
    }

    /// - Parameter known: a version that the client has received.
    init(for request: VersionedRequest, known: UInt64, from generator: inout SeededGenerator) {
        if request.version != nil {
            self.init(.ofVersion)
        } else {
            self.init(generator.chance(1, in: 3) ? .any : .seconds(1))
            if generator.chance(1, in: 4) { minVersion = known }
        }
        needsFollower = generator.chance(1, in: 3)
    }

    var parameters: [Bytes] {
        var texts = ["replica=" + (needsFollower ? "follower" : "any")]
        switch age {
        case .seconds(let bound): texts.append("consistency=stale&max_staleness_seconds=\(bound)")
        case .any: texts.append("consistency=eventual")
        case .ofVersion: break
        }
        if minVersion > 0 { texts.append("min_version=\(minVersion)") }
        return texts.map { Bytes($0.utf8) }
    }

    var shown: String {
        switch age {
        case .seconds(let bound): "within \(bound)"
        case .any: "eventually"
        case .ofVersion: "nearby"
        }
    }
}
