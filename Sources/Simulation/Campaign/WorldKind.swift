/// The kinds of worlds that `make sim` and CI run. A new option of the simulator gets a line here.
package struct WorldKind: Sendable {
    /// The arguments of `martlet-sim`, which end with the option that takes the seed.
    package let arguments: String
    /// CI runs the seeds from 1 to this one. All kinds together take five minutes on two cores.
    package let fixedSeeds: UInt64

    package init(_ arguments: String, fixedSeeds: UInt64) {
        self.arguments = arguments
        self.fixedSeeds = fixedSeeds
    }

    private static func worlds(_ options: String, _ fixedSeeds: UInt64) -> WorldKind {
        WorldKind("\(options) --seed", fixedSeeds: fixedSeeds)
    }

    private static func scenarios(_ options: String, _ fixedSeeds: UInt64) -> WorldKind {
        WorldKind("scenario\(options) --count 1 --drawn", fixedSeeds: fixedSeeds)
    }

    private static let splits = "--splits 4 --versioned-splits 4"

    package static let all: [WorldKind] = [
        worlds("sweep", 1),
        worlds("sweep --splits", 1),
        worlds("sweep --moves", 1),
        worlds("sweep --merges", 1),
        worlds("--nodes 1", 40),
        worlds("--nodes 3 --seconds 4", 40),
        worlds("--nodes 5 --seconds 4", 25),
        worlds("--stores 4 --seconds 3", 6),
        worlds("--stores 6 --seconds 3", 4),
        worlds("--stores 9 --seconds 3", 2),
        worlds("--stores 6 --seconds 10 --heat --splits 6", 1),
        worlds("--stores 4 --seconds 4 --merges", 4),
        worlds("--stores 6 --seconds 4 --merges --watchers 4", 2),
        worlds("--stores 4 --seconds 4 --merges --backups", 2),
        worlds("--nodes 1 --watchers 4", 5),
        worlds("--nodes 3 --seconds 4 --watchers 4", 5),
        worlds("--nodes 3 --seconds 4 --watchers 4 --splits 5 --versioned-splits 5", 5),
        worlds("--stores 4 --seconds 3 --watchers 4 \(splits)", 2),
        worlds("--nodes 3 --seconds 4 --replica-reads --splits 0", 5),
        worlds("--nodes 3 --seconds 4 --replica-reads --splits 5 --versioned-splits 5", 5),
        worlds("--stores 5 --seconds 3 --replica-reads \(splits)", 2),
        worlds("--nodes 3 --seconds 3 --backups \(splits)", 3),
        worlds("--nodes 1 --steady", 30),
        worlds("--nodes 3 --steady", 10),
        scenarios("", 200),
        scenarios(" --splits", 100),
        scenarios(" --tokens", 100),
    ]
}
