/// The view that the reads of one turn share, with its iterators.
///
/// It is always equal to a new view, because any write to the engine ends it, of whichever region
/// or core. History otherwise: (1) a read takes the view, (2) a commit at 10 is applied, (3) a read
/// at 12 that has waited for this entry misses it. The end of the turn ends the view too, so that
/// an idle node keeps no old data.
internal import Commands
internal import Storage
internal import Transactions

struct SharedView {
    private var kept: (view: any EngineView, mark: UInt64)?

    var isOpen: Bool { kept != nil }

    mutating func view(of engine: any KeyValueEngine) -> any EngineView {
        let mark = engine.writeMark
        if let kept, kept.mark == mark { return kept.view }
        let view = engine.view()
        kept = mark.map { (view, $0) }
        return view
    }

    mutating func endTurn() { kept = nil }
}

extension ShardState {
    /// The present state of the data, for a step of a region. The caller must not keep it.
    mutating func view() -> any EngineView { sharedView.view(of: engine) }

    /// The state for a decision on the event loop. The searches for recorded outcomes share the
    /// iterator of the turn's view, whose creation costs as much as a search.
    mutating func view(toDecide transaction: Transaction) -> any EngineView {
        transaction.isNamed ? view() : transaction.view(of: engine)
    }
}
