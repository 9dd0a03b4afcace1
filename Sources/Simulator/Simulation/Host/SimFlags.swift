/// The flags that the cores of a simulated node share (`SharedLatches`).
internal import Node

// @unchecked Sendable: real cores are threads, but a whole world runs on one.
final class SimFlags: SharedFlags, @unchecked Sendable {
    private var flags: [Bool]

    init(count: Int) { flags = Array(repeating: false, count: count) }

    func isSet(_ index: Int) -> Bool { flags[index] }
    func set(_ index: Int, to value: Bool) { flags[index] = value }
}
