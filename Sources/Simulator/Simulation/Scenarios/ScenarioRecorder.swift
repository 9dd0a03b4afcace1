/// Collects what happens between two commands of a scenario: the lines of its output, and the
/// events for which a command can wait. In other worlds it collects nothing.
internal import Base
internal import Replication

struct ScenarioRecorder {
    /// True from the first line of a scenario to its last.
    private(set) var isRecording = false
    private var lines: [String] = []
    /// The steps that gateways have sent since a command began to wait.
    private var steps: [String] = []
    /// Whether a follower has received a split since a command began to wait.
    private(set) var hasSplitAtFollower = false
    /// The regions with a message or a request since a command began to wait.
    private(set) var activeGroups: Set<GroupID> = []

    /// The last line of the output, also after it was taken.
    private(set) var lastLine = ""
    /// The nanoseconds before each step of a destruction or erasure; nil: drawn.
    var hostDelay: UInt64?
    var costs = CostMeter()
    var tripsBeganAt: Instant?

    mutating func begin() { isRecording = true }

    mutating func end() { (isRecording, hostDelay) = (false, nil) }

    mutating func add(_ line: String) {
        lines.append(line)
        lastLine = line
    }

    /// Removes and returns the output so far.
    mutating func takeLines() -> [String] {
        defer { lines = [] }
        return lines
    }

    // MARK: Waiting

    mutating func beginWait() {
        steps = []
        hasSplitAtFollower = false
        activeGroups = []
    }

    mutating func noteActivity(of group: GroupID) { activeGroups.insert(group) }

    mutating func noteStep(_ name: @autoclosure () -> String) {
        if isRecording { steps.append(name()) }
    }

    mutating func noteSplitAtFollower() { hasSplitAtFollower = true }

    /// - Parameter name: a step such as `commit 1`, or `4` for the fourth step.
    func hasSeenStep(_ name: String) -> Bool {
        steps.contains(name) || steps.count >= Int(name) ?? .max
    }
}
