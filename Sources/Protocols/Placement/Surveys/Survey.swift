/// A question that one store puts to all others, and the sum of their answers.
///
/// Surveys use neither the log nor the leader of region 1, so they also work without a majority.
/// The store of a lost message counts as missing.
package import Base
package import Replication

package struct Survey: Sendable {
    package enum Question: Hashable, Sendable {
        case load
        /// Ranges of stored keys. Each store measures their pieces in the regions that it leads.
        case sizes([KeyRange])
        /// The copies of the regions that each store leads.
        case copies(CopyQuestion)
        /// Which of these stores each store reaches and follows in some region.
        case leaders(among: Set<StoreID>)
        indirect case inquiry(Inquiry)
        /// The store that is asked is about to stop. Its answer is empty.
        case stop(StopNotice)
    }

    package struct Answer: Hashable, Sendable {
        package var load = LoadReport()
        /// The bytes of each range.
        package var sizes: [UInt64] = []
        /// The keys that were measured.
        package var coverage = Coverage()
        package var copies = CopyCount()
        /// For each leader that was asked about, a store that follows it.
        package var followers: [StoreID: StoreID] = [:]
        package var findings: [Finding] = []

        package init() {}
    }

    package let question: Question
    package private(set) var sum = Answer()
    /// The stores without an answer.
    package private(set) var missing: Set<StoreID>
    private var awaited: Set<StoreID>

    package init(_ question: Question, to stores: Set<StoreID>) {
        self.question = question
        (missing, awaited) = (stores, stores)
        if case .sizes(let ranges) = question { sum.sizes = ranges.map { _ in 0 } }
    }

    /// Whether each key was measured once, or each store has answered.
    package var isComplete: Bool {
        guard case .sizes(let ranges) = question else { return missing.isEmpty }
        return sum.coverage == Coverage(of: [.all], around: ranges)
    }

    package var isFinished: Bool { awaited.isEmpty || isComplete }

    /// - Parameter answer: nil if the store cannot answer.
    package mutating func take(_ answer: Answer?, from store: StoreID) {
        guard awaited.remove(store) != nil, let answer, answer.sizes.count == sum.sizes.count
        else { return }
        missing.remove(store)
        sum.load.add(answer.load)
        sum.copies.add(answer.copies)
        sum.followers.merge(answer.followers) { first, _ in first }
        sum.sizes = zip(sum.sizes, answer.sizes).map { $0 &+ $1 }
        sum.coverage.checksum &+= answer.coverage.checksum
        if case .inquiry(let inquiry) = question {
            sum.findings = inquiry.select(sum.findings + answer.findings)
        }
    }
}

package struct CopyQuestion: Hashable, Sendable {
    /// The stores whose copies do not count.
    package var absent: Set<StoreID>
    /// The links that an earlier try has found broken.
    package var brokenLinks: Set<StoreLink> = []
    /// Whether the stores examine their files now, because an operator is about to stop one.
    package var examinesFiles = false
    /// What the asking store knows about the archive. All stores keep it, so that it outlasts the
    /// restart of any.
    package var archive: ArchiveReport?
    /// The labels are not sent: each store adds those that it knows.
    package var levels: [FailureLevel] = []

    package init(absent: Set<StoreID>) { self.absent = absent }
}

/// How certain it is that a store will stop.
package enum StopNotice: Hashable, Sendable {
    /// A check is under way.
    case proposed
    case approved

    /// How long the store then counts as about to stop.
    package var lifetime: Duration { self == .approved ? Limits.stopApproval : Limits.stopProposal }
}

/// A checksum of key ranges. Each adds a hash of its end and subtracts one of its start, so pieces
/// have the checksum of the whole only if they leave no gap and do not overlap. Leaders change
/// during a survey, and this shows it without a list of thousands of regions.
package struct Coverage: Hashable, Sendable {
    package var checksum: UInt64 = 0

    package init() {}

    package init(of range: KeyRange) {
        func hash(_ key: Key?) -> UInt64 { key.map { Fingerprint(of: [1] + $0.bytes).low } ?? 0 }
        checksum = hash(range.end) &- hash(range.start)
    }

    /// Only the keys from the first to the last one of `asked` count.
    package init(of spans: [KeyRange], around asked: [KeyRange]) {
        let asked = asked.filter { !$0.isEmpty }
        guard let start = asked.map(\.start).min() else { return }
        let ends = asked.compactMap(\.end)
        let hull = KeyRange(start: start, end: ends.count == asked.count ? ends.max() : nil)
        for piece in spans.map(hull.intersection) where !piece.isEmpty {
            checksum &+= Coverage(of: piece).checksum
        }
    }
}

/// What two stores send each other for a survey.
package struct SurveyMessage: Hashable, Sendable {
    package enum Body: Hashable, Sendable {
        case question(Survey.Question)
        /// nil if the store is too busy, or cannot read its disk.
        case answer(Survey.Answer?)
    }

    /// Differs from the numbers of the asking store's earlier starts.
    package var number: UInt64
    package var body: Body

    package init(number: UInt64, _ body: Body) {
        self.number = number
        self.body = body
    }
}
