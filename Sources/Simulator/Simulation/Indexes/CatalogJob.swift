/// Declares or removes an index, and follows its state.
internal import API
internal import Base

/// One declaration of an index, up to its removal. In a random world each declaration has a new
/// name, so that a delayed DELETE cannot remove it.
struct IndexLife {
    var index: SimIndex
    /// A version from before the first request that declares the index.
    var declaredAfter: UInt64
    /// A version from after the index was first shown as ready.
    var readyFrom: UInt64?
    /// A version from before the first DELETE of the index.
    var removedAfter: UInt64?
    /// The keys that were listed as violations of the index.
    var accused: Set<String> = []
}

struct CatalogJob: IndexJob {
    enum Step: Equatable {
        case declare, watchBuild, takeVersion, remove, watchRemoval
        /// Deletes the rows that violate the index.
        case repair([String])
    }

    private static let pollPause = Duration.milliseconds(25)

    /// The place of the index in the history.
    private let place: Int
    private let index: SimIndex
    private var step: Step
    private var isRepeat = false
    /// After so many requests the client loses interest.
    var requestsLeft = Int.max
    var repairs = true

    init(_ step: Step, ofIndex place: Int, in history: inout IndexHistory) {
        (self.step, self.place, index) = (step, place, history.indexes[place].index)
        if step == .remove, history.indexes[place].removedAfter == nil {
            history.indexes[place].removedAfter = history.told
        }
    }

    init(declaring index: SimIndex, in history: inout IndexHistory) {
        history.indexes.append(IndexLife(index: index, declaredAfter: history.told))
        self.init(.declare, ofIndex: history.indexes.count - 1, in: &history)
    }

    var request: IndexRequest {
        let path = "/v1/indexes/" + index.name
        var request =
            switch step {
            case .declare: IndexRequest(.put, path, index.body)
            case .watchBuild, .watchRemoval: IndexRequest(.get, path)
            case .takeVersion: IndexRequest(.get, "/v1/version")
            case .remove: IndexRequest(.delete, path)
            case .repair(let keys):
                IndexRequest(
                    .post, "/v1/txn", ["then": .objects(keys.map { RowChange(.delete, $0).fields })]
                )
            }
        if isRepeat { request.pause = Self.pollPause }
        return request
    }

    mutating func receive(_ reply: IndexReply, into history: inout IndexHistory)
        throws(UnreadableResponse) -> String?
    {
        let (before, isRemoval) = (step, step == .remove || step == .watchRemoval)
        let code = try reply.members.code(among: isRemoval ? ["index_not_found"] : [])
        var result: String?
        if code == "index_not_found" {
            result = "gone"
            if step == .watchRemoval { history.count("removed") }
        } else if code == nil {
            result = try advance(reply.members, &history)
        }
        isRepeat = step == before
        requestsLeft -= 1
        if requestsLeft == 0 { result = result ?? code ?? reply.members.word("state") }
        return result.map { "index \(index.name): \($0)" }
    }

    private mutating func advance(_ reply: Members, _ history: inout IndexHistory)
        throws(UnreadableResponse) -> String?
    {
        switch (step, reply.word("state")) {
        case (.declare, "building"), (.watchBuild, "building"): step = .watchBuild
        case (.declare, "ready"), (.watchBuild, "ready"): step = .takeVersion
        case (.watchBuild, "violated"):
            let keys = (reply.arrays["violations"] ?? []).map { $0.word("key") }
            guard index.isUnique, !keys.isEmpty else {
                throw UnreadableResponse(reason: "the index is violated without a reason")
            }
            history.indexes[place].accused.formUnion(keys)
            history.count("violated")
            guard repairs else { return "violated by " + keys.joined(separator: ", ") }
            step = .repair(keys)
        case (.repair, _): step = .declare
        case (.takeVersion, _):
            history.learn(try reply.version())
            if history.indexes[place].readyFrom == nil {
                history.indexes[place].readyFrom = history.told
                history.count(index.isUnique ? "ready and unique" : "ready")
            }
            return "ready"
        case (.remove, "removing"), (.watchRemoval, "removing"): step = .watchRemoval
        // A PUT whose outcome was unknown has arrived after the removal.
        case (.watchRemoval, _): step = .remove
        case (_, let state): throw UnreadableResponse(reason: "the state is \(state)")
        }
        return nil
    }
}
