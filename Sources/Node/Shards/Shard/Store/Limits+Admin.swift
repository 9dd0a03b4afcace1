/// How long the requests of operators wait for the leader of region 1.
package import Base

extension Limits {
    /// For a list of stores or regions. After it the store answers with what it knows itself.
    package static let adminReadWait = Duration.seconds(1)
    /// For the settings and the moves, which a store cannot answer alone. It covers an election.
    package static let adminElectionWait = Duration.seconds(2)
    /// For a change whose sender asks again by itself. The shard answers within three seconds.
    package static let adminBriefWait = Duration.seconds(4)
    /// For other changes. One that copies data waits longer if its request allows that.
    package static let adminChangeWait = requestTimeoutDefault - adminAnswerLead
    /// A wait ends this long before the request's timeout, so that the response can name its cause.
    package static let adminAnswerLead = Duration.seconds(1)
    /// The pause before a request that is in progress is repeated.
    package static let adminPause = Duration.milliseconds(100)
    /// The time that connections get to open before their stores are reported as unreachable.
    package static let adminConnectWait = Duration.milliseconds(200)
    /// How long a stopping node hands over leaders at most. Its requests then get 30 seconds, and
    /// the files for Compose, Kubernetes and systemd allow a stop at least a minute.
    package static let leaderYieldsMax = Duration.seconds(20)
    /// Requests that wait at one store. Each may be repeated ten times a second.
    package static let adminCallsMax = 1_024
}
