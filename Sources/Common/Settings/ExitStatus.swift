/// The exit statuses of the commands, for scripts and for systemd's `RestartPreventExitStatus`:
/// values of sysexits.h, and 0 and 1 for yes and no.

package enum ExitStatus: Int32, CaseIterable, Hashable, Sendable {
    /// Success, or the answer is yes.
    case success = 0
    /// The answer is no: the key is missing, a comparison failed, the node is not healthy.
    case no = 1
    /// The command line is wrong.
    case usage = 64
    /// The input or the data on the disk is wrong.
    case dataWrong = 65
    /// The server cannot be reached, or the address cannot be used.
    case unreachable = 69
    /// An error in Martlet itself.
    case fault = 70
    /// The disk is full or fails.
    case disk = 74
    /// Try again later: overloaded, timed out, or locked by another process.
    case tryAgain = 75
    /// A write may or may not have happened.
    case outcomeUnknown = 76
    case notAllowed = 77
    /// The configuration is wrong; a restart does not help.
    case configuration = 78
}
