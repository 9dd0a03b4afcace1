/// Shows on a terminal how far a store that has just joined is.
internal import CommandSupport
internal import Glibc
internal import Runtime
internal import Settings
internal import Terminal

/// Returns when the store has its data, when the node stops, or when the task is cancelled.
func showJoining(of node: RunningNode) async {
    guard StandardStream.canErase(STDERR_FILENO) else { return }
    var line = ProgressLine(amongLogLines: true)
    defer { line.clear() }
    for await progress in node.joinProgress() {
        let regions = counted(progress.regionCount, "region")
        guard !progress.isComplete else {
            line.clear()
            return writeLine("joined: this store has \(regions)", to: STDERR_FILENO)
        }
        let share = progress.percentOfShare.map { ", \($0) % of its share" } ?? ""
        let received = ByteSize(bytes: Int(clamping: progress.receivedBytes))
        line.show("joining: \(regions), \(received)\(share)")
    }
}
