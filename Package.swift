// swift-tools-version: 6.2
// Each target imports only targets that are declared above it.
// ARCHITECTURE.md says what each one is for; the build refuses an import that is not declared here.
import PackageDescription

let strict: [SwiftSetting] = [
    .swiftLanguageMode(.v6),
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("MemberImportVisibility"),
    .enableUpcomingFeature("InternalImportsByDefault"),
    .enableUpcomingFeature("InferIsolatedConformances"),
    .enableUpcomingFeature("NonisolatedNonsendingByDefault"),
    .treatAllWarnings(as: .error),
]

/// Debug builds can switch known bugs on, to show that the simulator finds them; release builds
/// cannot.
let mutable: [SwiftSetting] =
    strict + [.define("MARTLET_MUTATIONS", .when(configuration: .debug))]

/// For the targets whose small functions and generic types every request uses. Other targets may
/// inline and specialise `package` declarations only if their symbols are visible, which is what
/// this flag does. It saves 5 % of a request.
let inlined: [SwiftSetting] = [.unsafeFlags(["-enable-testing"], .when(configuration: .release))]

/// For code that takes longer to optimise than to run: most tests, and the start of the program.
/// Tests that compute a lot, such as `RaftTests`, do not use these flags. The second flag saves the
/// separate compiler pass for the module's interface, which no target imports.
let unoptimised: [SwiftSetting] = [.unsafeFlags(["-Onone", "-no-emit-module-separately-wmo"])]
let testing = strict + unoptimised

/// Links Swift's libraries statically: a request becomes 3 to 6 % cheaper, and the program runs
/// without Swift. lld avoids a warning of Debian's linker about an unused function in them. No test
/// target may depend on the program, because it would inherit these flags.
let selfContained = [
    "-static-stdlib", "-l_FoundationCollections", "-l_FoundationCShims", "-lswiftSynchronization",
    "-use-ld=lld",
]

/// The commit of this build, from the Makefile; a tarball has none. Calling git here would return a
/// stale commit, because SwiftPM caches this manifest.
let revision = (Context.environment["BUILD_REVISION"] ?? "").filter {
    $0.isASCII && ($0.isLetter || $0.isNumber || "-._".contains($0))
}

func nio(_ name: String) -> Target.Dependency { .product(name: name, package: "swift-nio") }
let log: Target.Dependency = .product(name: "Logging", package: "swift-log")
let arguments: Target.Dependency = .product(
    name: "ArgumentParser", package: "swift-argument-parser")
let histogram: Target.Dependency = .product(name: "Histogram", package: "hdrhistogram-swift")
let collections: Target.Dependency = .product(name: "DequeModule", package: "swift-collections")

func library(
    _ name: String, _ dependencies: [Target.Dependency] = [], settings: [SwiftSetting] = strict
) -> Target {
    .target(name: name, dependencies: dependencies, swiftSettings: settings)
}

func tests(of name: String, _ dependencies: [Target.Dependency] = []) -> Target {
    .testTarget(
        name: "\(name)Tests", dependencies: [.init(stringLiteral: name)] + dependencies,
        swiftSettings: testing)
}

let package = Package(
    name: "martlet",
    products: [
        .executable(name: "martlet", targets: ["martlet"]),
        .library(name: "MartletClient", targets: ["MartletClient"]),
    ],
    dependencies: [
        .package(url: "https://github.com/apple/swift-nio", from: "2.101.2"),
        .package(url: "https://github.com/apple/swift-log", from: "1.16.2"),
        .package(url: "https://github.com/apple/swift-collections", from: "1.6.0"),
        .package(url: "https://github.com/apple/swift-argument-parser", from: "1.8.2"),
        .package(url: "https://github.com/HdrHistogram/hdrhistogram-swift", from: "0.2.0"),
    ],
    targets: [
        // C libraries, found by pkg-config.
        .systemLibrary(
            name: "CRocksDB", path: "Sources/C/CRocksDB", pkgConfig: "rocksdb",
            providers: [.apt(["librocksdb-dev"])]),
        .systemLibrary(
            name: "CNghttp2", path: "Sources/C/CNghttp2", pkgConfig: "libnghttp2",
            providers: [.apt(["libnghttp2-dev"])]),
        .systemLibrary(name: "CMalloc", path: "Sources/C/CMalloc"),
        .systemLibrary(name: "CReaper", path: "Sources/C/CReaper"),
        .systemLibrary(
            name: "COpenSSL", path: "Sources/C/COpenSSL", pkgConfig: "openssl",
            providers: [.apt(["libssl-dev"])]),
        .systemLibrary(
            name: "CZlib", path: "Sources/C/CZlib", pkgConfig: "zlib",
            providers: [.apt(["zlib1g-dev"])]),
        // A C interface for simdjson, which is C++.
        .target(
            name: "CSimdjson", path: "Sources/C/CSimdjson",
            linkerSettings: [.linkedLibrary("simdjson")]),
        // Signed requests to S3. It loads libcurl only when one is sent.
        .target(name: "CCurl", path: "Sources/C/CCurl", linkerSettings: [.linkedLibrary("crypto")]),
        .target(name: "CHugePages", path: "Sources/C/CHugePages"),
        .target(name: "CArguments", path: "Sources/C/CArguments"),
        .target(name: "CProfiler", path: "Sources/C/CProfiler"),
        .target(
            name: "CSealing", path: "Sources/C/CSealing",
            linkerSettings: [.linkedLibrary("crypto")]),
        // What RocksDB's C interface lacks. It calls CSealing, which RocksStorage links too.
        .target(
            name: "CRocksExtras", path: "Sources/C/CRocksExtras",
            linkerSettings: [.linkedLibrary("rocksdb"), .linkedLibrary("crypto")]),

        .target(name: "CPage", path: "Sources/C/CPage"),
        .target(name: "COpenAPI", path: "Sources/C/COpenAPI", exclude: ["openapi.json"]),
        .target(
            name: "CBuild", path: "Sources/C/CBuild",
            cSettings: [
                .define("MARTLET_REVISION", to: "\"\(revision.isEmpty ? "unknown" : revision)\"")
            ]),

        // 9: keys, ranges, instants, randomness, cursors, limits, invariant().
        library("Base", settings: strict + inlined),
        // 8: failpoint scripts (pure), the storage interface and small services.
        library("Failpoints", ["Base"]),
        library("Telemetry", ["Base"], settings: strict + inlined),
        // Queries over JSON values: types, conditions, groups, and rows as JSON or Arrow; pure.
        library("Rows", ["Base"]),
        library("Storage", ["Base", collections], settings: strict + inlined),
        library("Settings", ["Base", "Failpoints"]),
        library("Sealing", ["Base", "CSealing"]),
        library("Terminal", ["Base", "CArguments", log]),
        // The HTTP client, and what the server shares with it: TLS and the output of sockets.
        library(
            "HTTPCore",
            ["Base", "CNghttp2", "COpenSSL", collections, nio("NIOCore"), nio("NIOPosix")]),
        // The library for Swift programs, through which the commands send their requests too.
        library("MartletClient", ["Base", "Rows", "HTTPCore", collections]),
        // 7: rules, pure.
        library("Raft", ["Base"], settings: mutable + inlined),
        library("Raw", ["Base", "Storage"], settings: strict + inlined),
        library("Transactions", ["Base", "Rows", "Storage"], settings: strict + inlined),
        // 6: replicated machines, pure.
        .target(
            name: "Replication",
            dependencies: ["Base", "Rows", "Storage", "Raft", "Raw", "Transactions", collections],
            exclude: ["Records/records.proto"], swiftSettings: strict + inlined),
        // What a gateway asks of a region, and the reads that answer it; pure.
        library(
            "Commands",
            ["Base", "Rows", "Storage", "Raft", "Raw", "Transactions", "Replication", collections],
            settings: strict + inlined),
        // 5: the client side of reads, scans and batches, pure.
        .target(
            name: "Placement",
            dependencies: [
                "Base", "Storage", "Raft", "Raw", "Transactions", "Replication", collections,
            ],
            exclude: ["Records/placement.proto"], swiftSettings: mutable),
        library(
            "Coordination", ["Base", "Rows", "Transactions", "Raw", "Replication", "Commands"]),
        // 4: requests to operations, outcomes to responses.
        library(
            "API",
            [
                "Base", "Placement", "Failpoints", "Telemetry", "Storage", "Transactions", "Raw",
                "Replication", "Commands", "Rows", "CSimdjson", "COpenAPI", "CPage", "CZlib",
            ], settings: strict + inlined),
        // The failpoints of a node with threads.
        library("Injection", ["Base", "Failpoints"]),
        // 3: the node as values, RocksDB and the HTTP server.
        library(
            "Messages",
            [
                "Base", "Placement", "Failpoints", "Telemetry", "Storage", "Transactions", "Raft",
                "Replication", "Commands", "API", collections,
            ],
            settings: mutable + inlined),
        // The two kinds of units know only each other's messages, and compile side by side.
        library(
            "Gateways",
            [
                "Base", "Placement", "Failpoints", "Telemetry", "Storage", "Transactions", "Raft",
                "Raw", "Replication", "Commands", "Coordination", "API", "Rows", "Messages",
                collections,
            ], settings: mutable),
        library(
            "Shards",
            [
                "Base", "Placement", "Telemetry", "Storage", "Transactions", "Raft", "Raw",
                "Replication", "Commands", "API", "Messages", collections,
            ], settings: mutable),
        library(
            "Node",
            [
                "Base", "Placement", "Telemetry", "Storage", "Raft", "Replication", "API",
                "Messages", "Gateways", "Shards", collections,
            ], settings: mutable),
        // The protocol between stores, pure.
        .target(
            name: "Peers",
            dependencies: [
                "Base", "Placement", "Storage", "Transactions", "Raft", "Raw", "Replication",
                "Commands", "Messages", "Rows",
            ],
            exclude: ["access.proto", "peers.proto"], swiftSettings: strict),
        library(
            "RocksStorage",
            [
                "Base", "Failpoints", "Injection", "Storage", "Raft", "Raw", "Replication",
                "Sealing", "CHugePages", "CRocksDB", "CRocksExtras",
            ]),
        library(
            "HTTP",
            [
                "Base", "Failpoints", "Injection", "API", "HTTPCore", "CNghttp2", "COpenSSL",
                "CZlib", collections, log, nio("NIOCore"), nio("NIOPosix"),
            ]),
        // 2: the hosts that execute effects.
        library(
            "Runtime",
            [
                "Base", "Placement", "Failpoints", "Injection", "Telemetry", "Storage", "Settings",
                "Raft", "Raw", "Replication", "Commands", "API", "Node", "Peers", "RocksStorage",
                "HTTP", "Sealing", "Terminal", "CProfiler", "CMalloc", log, collections,
                nio("NIOCore"), nio("NIOPosix"),
            ]),
        // `martlet bench` without its command line.
        library(
            "LoadGenerator",
            ["Base", "HTTPCore", collections, nio("NIOCore"), nio("NIOPosix"), histogram]),
        library(
            "Simulation",
            [
                "Base", "Placement", "Failpoints", "Telemetry", "Storage", "Transactions", "Raw",
                "Replication", "Commands", "API", "Node", "Peers", collections,
            ],
            settings: mutable),
        // The options and messages of the commands, and all their work per row or byte.
        library(
            "ClientCore",
            [
                "Base", "Settings", "Terminal", "API", "Replication", "Rows", "HTTP", "HTTPCore",
                "MartletClient", "Transactions", "Storage", "RocksStorage", "Sealing", "CCurl",
                arguments,
            ]),
        // The commands that only talk to a node. They compile beside Node.
        library(
            "ClientCommands",
            [
                "Base", "Placement", "Settings", "Terminal", "API", "Replication", "RocksStorage",
                "Rows", "HTTP", "HTTPCore", "MartletClient", "ClientCore", "LoadGenerator",
                "Sealing", "CReaper", arguments, histogram,
            ], settings: strict + [.unsafeFlags(["-Onone"])]),
        // 1: the programs.
        .executableTarget(
            name: "martlet",
            dependencies: [
                "Base", "Placement", "Failpoints", "Injection", "Settings", "Terminal", "Storage",
                "API", "Raft", "Replication", "RocksStorage", "HTTP", "Runtime", "ClientCommands",
                "ClientCore", "Sealing", "CBuild", log, nio("NIOCore"), arguments,
            ], swiftSettings: strict + unoptimised, linkerSettings: [.unsafeFlags(selfContained)]),
        .executableTarget(
            name: "martlet-sim",
            dependencies: ["Base", "Failpoints", "Simulation", "Terminal", arguments],
            swiftSettings: mutable + unoptimised, linkerSettings: [.unsafeFlags(selfContained)]),
        // The part of the PostgreSQL extension that needs neither PostgreSQL nor sockets; pure.
        .target(
            name: "SQLSession", dependencies: ["Base", "Rows"], path: "Sources/Postgres/SQLSession",
            swiftSettings: strict + unoptimised),

        // The suite that every storage engine passes.
        .target(
            name: "EngineSuite", dependencies: ["Base", "Storage"], path: "Tests/EngineSuite",
            swiftSettings: strict),
        // The suite that every store of Raft logs passes.
        .target(
            name: "LogSuite", dependencies: ["Base", "Storage", "Raft", "Replication"],
            path: "Tests/LogSuite", swiftSettings: strict),
        // The built program, started as a user would.
        .target(
            name: "ProcessSupport", dependencies: ["API", "Base", "HTTP"],
            path: "Tests/ProcessSupport", swiftSettings: testing),
        tests(of: "Storage", ["Base", "EngineSuite"]),
        tests(
            of: "RocksStorage",
            [
                "ProcessSupport", "Base", "Failpoints", "Injection", "Storage", "Raft", "Raw",
                "Replication", "Commands", "EngineSuite", "LogSuite", "Sealing", "CRocksDB",
            ]),
        tests(of: "Base"),
        tests(of: "Sealing", ["Base"]),
        tests(of: "Rows", ["Base"]),
        tests(of: "Failpoints", ["ProcessSupport", "Base"]),
        tests(of: "Injection", ["ProcessSupport", "Base", "Failpoints"]),
        tests(of: "Settings", ["Base", "Failpoints"]),
        .testTarget(
            name: "RaftTests", dependencies: ["Raft", "Base"], exclude: ["Scenarios"],
            swiftSettings: mutable),
        tests(of: "Terminal", ["Base", log]),
        .testTarget(
            name: "ProcessTests",
            dependencies: ["ProcessSupport", "Base", "Failpoints"],
            exclude: ["Released"], swiftSettings: testing),
        // Clusters of real processes.
        .testTarget(
            name: "ClusterTests",
            dependencies: [
                "ProcessSupport", "Base", "Placement", "HTTP", "Peers", "Raw", "Replication",
                "Commands", "Simulation",
            ],
            swiftSettings: testing),
        // The program killed, stopped, starved of disk space and attacked.
        .testTarget(
            name: "DurabilityTests",
            dependencies: ["ProcessSupport", "Base", "HTTP"], swiftSettings: testing),
        .testTarget(
            name: "SimulationTests",
            dependencies: [
                "ProcessSupport", "Simulation", "Base", "Placement", "Failpoints", "Storage",
                "Raft", "Raw", "Replication", "Commands", "Node", "Peers", "API",
            ],
            exclude: ["Scenarios"], swiftSettings: mutable + unoptimised),
        tests(
            of: "Replication",
            ["ProcessSupport", "Base", "Storage", "Raft", "Raw", "Transactions", "LogSuite"]),
        tests(of: "Commands", ["Base", "Storage", "Raw", "Transactions", "Replication"]),
        .testTarget(
            name: "PlacementTests",
            dependencies: [
                "ProcessSupport", "Placement", "Base", "Storage", "Raft", "Transactions",
                "Replication",
            ],
            swiftSettings: mutable + unoptimised),
        tests(of: "Transactions", ["Base", "Storage"]),
        tests(
            of: "Coordination",
            ["Base", "Raw", "Replication", "Rows", "Commands", "Storage", "Transactions"]),
        tests(
            of: "Node",
            [
                "ProcessSupport", "API", "Base", "Placement", "Failpoints", "Raw", "Replication",
                "Commands", "Coordination", "Storage", "Telemetry", "Transactions", collections,
            ]),
        tests(
            of: "Runtime",
            [
                "ProcessSupport", "Settings", "Base", "Placement", "Failpoints", "HTTP",
                "Injection", "Raw", "Replication", "RocksStorage", "Storage", log, nio("NIOCore"),
            ]),
        tests(
            of: "Peers",
            [
                "Base", "Placement", "Node", "Raft", "Raw", "Replication", "Commands", "Storage",
                "Transactions", "Rows", "ProcessSupport",
            ]),
        tests(of: "Telemetry", ["ProcessSupport", "Base"]),
        .testTarget(
            name: "TidyTests", dependencies: ["ProcessSupport", "Telemetry"],
            swiftSettings: testing),
        tests(
            of: "HTTP",
            [
                "ProcessSupport", "Base", "API", "Replication", "Commands", "CNghttp2", "COpenSSL",
                "CZlib", nio("NIOCore"), nio("NIOPosix"), nio("NIOEmbedded"), nio("NIOHTTP1"),
            ]),
        .testTarget(
            name: "APITests",
            dependencies: [
                "ProcessSupport", "API", "Base", "Placement", "Raw", "Replication", "Commands",
                "Storage", "Telemetry", "Transactions",
            ],
            exclude: ["Scenarios"], swiftSettings: testing),
        tests(of: "MartletClient", ["ProcessSupport"]),
        tests(of: "SQLSession", ["Base"]),
        tests(of: "LoadGenerator", ["Base", "HTTP", nio("NIOCore"), nio("NIOPosix"), histogram]),
    ],
    cxxLanguageStandard: .cxx17
)

// A plain `swift test` is the quick check. It leaves out the targets that need processes, sockets,
// tools, or an optimised simulator. The Makefile sets the variable, and runs those in stages.
if Context.environment["MARTLET_ALL_TESTS"] != "1" {
    let staged = [
        "ProcessTests", "ClusterTests", "DurabilityTests", "HTTPTests", "RuntimeTests",
        "RocksStorageTests", "InjectionTests", "LoadGeneratorTests", "SimulationTests", "TidyTests",
        "MartletClientTests",
    ]
    package.targets.removeAll { staged.contains($0.name) }
}

// SwiftPM compiles a target again only if a direct dependency has changed, but the code also relies
// on the layout of types from indirect ones. Without this, an incremental build could crash.
var below: [String: Set<String>] = [:]
for target in package.targets {
    var direct: Set<String> = []
    for case .byNameItem(let name, _) in target.dependencies { direct.insert(name) }
    let indirect = Set(direct.flatMap { below[$0] ?? [] }).subtracting(direct)
    target.dependencies += indirect.sorted().map { .target(name: $0) }
    below[target.name] = direct.union(indirect)
}
