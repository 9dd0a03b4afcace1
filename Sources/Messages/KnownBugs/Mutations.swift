/// The known bug that is switched on. In the program that ships there is none.

package struct Mutations: Hashable, Sendable {
    #if MARTLET_MUTATIONS
        private let active: Mutation?

        package init(_ active: Mutation? = nil) { self.active = active }

        package func has(_ mutation: Mutation) -> Bool { active == mutation }
    #else
        package init() {}

        @inline(__always)
        package func has(_ mutation: Mutation) -> Bool { false }
    #endif
}
