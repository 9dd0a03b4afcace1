/// How commands print an age or an uptime.

extension Duration {
    /// The two largest units, as in `2 h 5 min`.
    package var roughText: String {
        let seconds = components.seconds
        let parts: [(count: Int64, unit: String)] = [
            (seconds / 86_400, "d"), (seconds / 3_600 % 24, "h"), (seconds / 60 % 60, "min"),
            (seconds % 60, "s"),
        ]
        let shown = parts.drop { $0.count == 0 }.prefix(2).map { "\($0) \($1)" }
        return shown.isEmpty ? "0 s" : shown.joined(separator: " ")
    }
}
