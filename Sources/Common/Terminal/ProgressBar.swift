/// A `ProgressLine` for work whose size is known.

package struct ProgressBar {
    private static let width = 30

    private let title: String
    private let total: Int
    package private(set) var done = 0
    private var line = ProgressLine()

    package init(_ title: String, total: Int) { (self.title, self.total) = (title, total) }

    package static func text(_ title: String, _ done: Int, of total: Int) -> String {
        let percent = min(100, done * 100 / max(total, 1))
        let filled = percent * width / 100
        let bar =
            String(repeating: "#", count: filled) + String(repeating: ".", count: width - filled)
        return "\(title) [\(bar)] \(percent) %"
    }

    package mutating func show(_ done: Int) {
        self.done = done
        line.show(Self.text(title, done, of: total))
    }

    package mutating func clear() { line.clear() }
}
