// How long tests wait before they fail. MARTLET_PATIENCE=3 triples every wait, for a slow machine.
private import Foundation
package import Testing

package enum Patience {
    private static let factor: Double = {
        let text = ProcessInfo.processInfo.environment["MARTLET_PATIENCE"] ?? "1"
        guard let factor = Double(text), factor > 0, factor.isFinite else {
            fatalError("MARTLET_PATIENCE is \"\(text)\"; set it to a positive number, such as 3")
        }
        return factor
    }()

    package static func scaled(_ limit: Duration) -> Duration { limit * factor }

    /// The scaled limit for a socket option.
    package static func seconds(_ limit: Int) -> Int { Int((Double(limit) * factor).rounded(.up)) }
}

/// Looks again every few milliseconds until `condition` holds; false if it did not within `limit`.
@discardableResult
package func poll(_ limit: Duration, _ condition: () throws -> Bool) rethrows -> Bool {
    let deadline = ContinuousClock.now + Patience.scaled(limit)
    while try !condition() {
        guard ContinuousClock.now < deadline else { return try condition() }
        usleep(2000)
    }
    return true
}

/// Waits until `condition` holds without blocking a thread, or ends the test with a failure.
///
/// It adds up its pauses instead of reading a clock, because other tests may occupy all threads.
package func waitUntil(
    _ what: @autoclosure () -> String, within limit: Duration = .seconds(60),
    every pause: Duration = .milliseconds(10), sourceLocation: SourceLocation = #_sourceLocation,
    _ condition: () async throws -> Bool
) async throws {
    for _ in 0..<Int(Patience.scaled(limit) / pause) {
        if try await condition() { return }
        try await Task.sleep(for: pause)
    }
    let holds = try await condition()
    try #require(holds, "waited in vain for \(what())", sourceLocation: sourceLocation)
}
