/// A `ProgressLine` for work whose size is known.
internal import Terminal

struct ProgressBar {
    private static let width = 30

    private let title: String
    private let total: Int
    private(set) var done = 0
    private var line = ProgressLine()

    init(_ title: String, total: Int) { (self.title, self.total) = (title, total) }

    static func text(_ title: String, _ done: Int, of total: Int) -> String {
        let percent = min(100, done * 100 / max(total, 1))
        let filled = percent * width / 100
        let bar =
            String(repeating: "#", count: filled) + String(repeating: ".", count: width - filled)
        return "\(title) [\(bar)] \(percent) %"
    }

    mutating func show(_ done: Int) {
        self.done = done
        line.show(Self.text(title, done, of: total))
    }

    mutating func clear() { line.clear() }
}
