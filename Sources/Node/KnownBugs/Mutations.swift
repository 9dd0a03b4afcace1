/// The known bug that is switched on. In the program that ships there is none.
internal import Base
internal import Commands
internal import Raw

package struct Mutations: Hashable, Sendable {
    #if MARTLET_MUTATIONS
        private let active: Mutation?

        package init(_ active: Mutation? = nil) { self.active = active }

        func has(_ mutation: Mutation) -> Bool { active == mutation }

        /// The range that a range delete takes, with a wrong end or start.
        func deleted(_ range: KeyRange) -> KeyRange {
            switch active {
            case .rangeTakesItsEnd: KeyRange(start: range.start, end: range.end?.successor)
            case .rangeSparesItsStart where range.end != range.start.successor:
                KeyRange(start: range.start.successor, end: range.end)
            default: range
            }
        }

        /// The outcome of a read, with a wrong place for the next page.
        func page(_ outcome: Outcome) -> Outcome {
            guard case .raw(.page(var page)) = outcome, var rest = page.rest,
                let last = page.entries.last
            else { return outcome }
            let key = Key(Bytes(page.arena[last.key]))
            // Forwards the start of the range moves, backwards its end.
            let isForwards = rest.start == key.successor
            switch active {
            case .cursorRepeats where isForwards: rest.start = key
            case .cursorSkips where isForwards: rest.start = key.prefixSuccessor ?? rest.start
            case .reverseCursorRepeats where rest.end == key: rest.end = key.successor
            default: break
            }
            page.rest = rest
            return .raw(.page(page))
        }
    #else
        package init() {}

        @inline(__always)
        func has(_ mutation: Mutation) -> Bool { false }

        @inline(__always)
        func deleted(_ range: KeyRange) -> KeyRange { range }

        @inline(__always)
        func page(_ outcome: Outcome) -> Outcome { outcome }
    #endif
}
