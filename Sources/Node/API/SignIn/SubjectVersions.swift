/// Keeps a subject without a role from delaying the cleanup of the whole cluster.
///
/// Each read of a version prolongs its life. These holds have no owner and cannot be counted, so
/// their age is bounded instead. `since` and `read_version` hold nothing, and may have any age.
package import Base
internal import Commands
package import TokenRules
internal import Transactions

extension CommandRequest {
    private static let subjectSeconds = UInt64(Limits.subjectVersionAge.components.seconds)
    /// How long the version that a refusal names stays young enough, so that a client can use it.
    private static let marginSeconds: UInt64 = 60

    /// The oldest version for this caller, if the request reads one that is too old for it.
    package func versionLimit(exceededBy caller: Token, at now: WallTime) -> UInt64? {
        guard caller.signIn != nil, caller.terms.role == nil else { return nil }
        let limit = now.subtracting(seconds: Self.subjectSeconds)
        let isTooOld = commands.contains { command in
            switch command.transaction?.asOf ?? .latest {
            case .latest: false
            case .version(let version): version.wall < limit
            case .time(let time): time < limit
            case .age(let seconds): seconds > Self.subjectSeconds
            }
        }
        return isTooOld ? Timestamp(limit.adding(seconds: Self.marginSeconds)).rawValue : nil
    }
}

extension Problem {
    /// It has the code of a collected version, from which all clients recover.
    package static func tooOldForSubject(oldest: UInt64) -> Problem {
        .historyDeleted(
            before: oldest,
            "That is the limit for a JWT whose token has no role. Repeat the request with a newer "
                + "version, or without at and cursor.")
    }
}
