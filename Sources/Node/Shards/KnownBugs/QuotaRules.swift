/// The rules of quotas that a known bug switches off.
internal import KnownBugs
internal import Messages

extension RegionRules {
    var finishesAboveQuota: Bool { !mutations.has(.quotaStopsCommit) }
    var distrustsPartialSurveys: Bool { !mutations.has(.partialSurveyClearsQuota) }
}
