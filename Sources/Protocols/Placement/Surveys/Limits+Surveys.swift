/// The limits of the questions about load, size and health, which one store puts to all others.
package import Base

extension Limits {
    /// The period that the counts of reads and writes cover. A shorter one makes small rates
    /// flicker, and a longer one hides changes.
    package static let trafficSeconds = 5
    /// The busiest keys that a store reports, and the greatest `limit` of `/v1/load`.
    package static let busyKeysMax = 100
    /// The number without `limit`: one screen.
    package static let busyKeysDefault = 20
    /// The busiest regions in a report: about 1 MB of JSON.
    package static let busyRegionsMax = regionsPerStore
    /// The ranges in one question about sizes. With the longest keys it has 2 MB.
    package static let rangesPerSizeSurvey = 200
    /// Surveys that wait at one store. Each takes milliseconds unless a store is silent.
    package static let surveysMax = 64
    /// Measurements that wait for a store's disk. Each may take up to `sizeSurveyWait`.
    package static let measurementsMax = 16
    /// The time that a connection gets to open before its store counts as missing.
    package static let surveyConnectWait = Duration.milliseconds(500)
    /// For the load, which every store has in memory.
    package static let loadSurveyWait = Duration.seconds(1)
    /// For the copies. A store that is silent for longer does not count.
    package static let healthSurveyWait = Duration.seconds(2)
    /// The surveys for one answer about health, and the pause between them. Together they outlast
    /// the transfer of a leader, but not an election.
    package static let healthSurveysMax = 4
    package static let healthSurveyRetry = Duration.milliseconds(30)
    /// How often the leader of region 1 asks, for its planner and its metrics.
    package static let healthSurveyPause = Duration.seconds(2)
    /// The time for a check whether a store may stop: twice that of surveys with a silent store.
    /// Two checks that have refused each other delay the next ones for so long.
    package static let stopProposal = Duration.seconds(10)
    /// The time from the approval of a stop to the stop, in which a package can be installed.
    package static let stopApproval = Duration.seconds(120)
    /// The broken links in one question: 10 KB. With more of them the health is unknown.
    package static let brokenLinksMax = 1_024
    /// How often a store examines the files that its next start needs.
    package static let restartCheckPause = Duration.seconds(5)
    /// How often a store checks that it reaches the leaders.
    package static let reachCheckPause = Duration.seconds(1)
    /// How long it may fail to, before it turns clients away. An election takes less, and so does
    /// another store to notice that a leader has died.
    package static let reachPatience = peerSilence + .seconds(1)
    /// The stores that one such check asks, so that a dead store costs a large cluster little.
    package static let reachWitnesses = 8
    /// For sizes, which may need the disk. It is shorter than the default timeout of a command.
    package static let sizeSurveyWait = Duration.seconds(5)
}
