/// The kinds of worlds that `make sim` and CI run. A new option of the simulator gets a line here.
package struct WorldKind: Sendable {
    /// The arguments of `martlet-sim`, which end with the option that takes the seed.
    package let arguments: String
    /// `make test-all` runs the seeds from 1 to this one, and the gate the first of them.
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
        worlds("--nodes 1", 60),
        worlds("--nodes 3 --seconds 4", 60),
        worlds("--nodes 5 --seconds 4", 40),
        worlds("--stores 4 --seconds 3", 18),
        worlds("--stores 6 --seconds 3", 12),
        worlds("--stores 9 --seconds 3", 6),
        worlds("--stores 6 --seconds 10 --heat --splits 6", 3),
        worlds("--stores 4 --seconds 4 --merges", 12),
        worlds("--stores 6 --seconds 4 --merges --watchers 4", 6),
        worlds("--stores 4 --seconds 4 --merges --backups", 6),
        // One region has all versioned keys: region 1, its child, or the result of a merge.
        worlds("--nodes 1 --splits 0 --watchers 2 --open 2", 15),
        worlds("--stores 4 --seconds 3 --splits 0 --watchers 2", 6),
        worlds("--stores 4 --seconds 3 --splits 2 --versioned-splits 0 --open 2", 3),
        worlds("--stores 4 --seconds 4 --splits 1 --versioned-splits 1 --merges", 3),
        worlds("--nodes 1 --watchers 4", 15),
        worlds("--nodes 3 --seconds 4 --watchers 4", 15),
        worlds("--nodes 3 --seconds 4 --watchers 4 --splits 5 --versioned-splits 5", 15),
        worlds("--stores 4 --seconds 3 --watchers 4 \(splits)", 6),
        worlds("--nodes 3 --seconds 4 --replica-reads --splits 0", 15),
        worlds("--nodes 3 --seconds 4 --replica-reads --splits 5 --versioned-splits 5", 15),
        worlds("--stores 5 --seconds 3 --replica-reads \(splits)", 6),
        worlds("--nodes 3 --seconds 3 --backups \(splits)", 9),
        worlds("--nodes 1 --open 5", 8),
        worlds("--nodes 3 --seconds 4 --open 5", 8),
        worlds("--nodes 3 --seconds 4 --open 5 --watchers 2 --backups \(splits)", 3),
        worlds("--stores 4 --seconds 4 --open 5 --merges \(splits)", 4),
        worlds("--stores 4 --seconds 4 --open 5 --merges --calm \(splits)", 3),
        worlds("--nodes 3 --seconds 4 --json \(splits)", 8),
        worlds("--nodes 3 --seconds 4 --json --open 3 --watchers 2", 4),
        worlds("--stores 4 --seconds 3 --json --merges \(splits)", 2),
        worlds("--nodes 3 --seconds 8 --distant \(splits)", 12),
        worlds("--nodes 5 --seconds 8 --distant", 4),
        worlds("--nodes 3 --seconds 8 --distant --open 4 --json \(splits)", 4),
        worlds("--nodes 3 --seconds 8 --distant --watchers 3 --replica-reads \(splits)", 4),
        worlds("--stores 5 --seconds 8 --distant --merges \(splits)", 2),
        worlds("--nodes 1 --seconds 1 --indexes", 30),
        worlds("--nodes 1 --indexes --splits 3", 15),
        worlds("--nodes 3 --seconds 3 --indexes", 15),
        worlds("--nodes 3 --seconds 3 --indexes --splits 3", 15),
        worlds("--nodes 3 --seconds 3 --indexes --backups --splits 2", 3),
        worlds("--nodes 3 --seconds 3 --indexes --json --open 2 --watchers 2", 3),
        worlds("--nodes 3 --seconds 8 --indexes --distant --splits 3", 3),
        worlds("--stores 4 --seconds 3 --indexes --splits 3", 4),
        worlds("--stores 4 --seconds 4 --indexes --merges", 4),
        worlds("--nodes 1 --steady", 45),
        worlds("--nodes 3 --steady", 15),
        scenarios("", 300),
        scenarios(" --splits", 150),
        scenarios(" --tokens", 150),
        scenarios(" --sign-in", 36),
    ]
}
