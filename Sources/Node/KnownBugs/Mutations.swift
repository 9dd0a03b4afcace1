/// The known bug that is switched on. In the program that ships there is none.

package struct Mutations: Hashable, Sendable {
    #if MARTLET_MUTATIONS
        private let active: Mutation?
        package var shortcut: ShortcutBug?
        package var index: IndexBug?

        package init(_ active: Mutation? = nil) { self.active = active }

        package func has(_ mutation: Mutation) -> Bool { active == mutation }

        package func has(_ bug: ShortcutBug) -> Bool { shortcut == bug }

        package func has(_ bug: IndexBug) -> Bool { index == bug }
    #else
        package init() {}

        @inline(__always)
        package func has(_ mutation: Mutation) -> Bool { false }

        @inline(__always)
        package func has(_ bug: ShortcutBug) -> Bool { false }

        @inline(__always)
        package func has(_ bug: IndexBug) -> Bool { false }
    #endif
}
