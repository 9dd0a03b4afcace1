/// The owner of a data directory: the file `IDENTITY`. It is written when the directory is created,
/// when its databases are created, before the first split, before placement begins, and when a
/// recovery moves the store to a new cluster.
///
/// It is text, so that operators can read it. Three lines are frozen for all future formats: the
/// first line, `format:` as the second, and `checksum:` as the last, over everything before it. Any
/// release can therefore distinguish a newer format from a damaged file.
package import Base
package import Replication

package struct StoreIdentity: Hashable, Sendable {
    /// The format of a directory with one region, which the first release can read.
    package static let firstFormat: UInt64 = 2
    /// The format of a directory that may contain several regions.
    package static let regionsFormat: UInt64 = 3
    /// The format of a directory that may have only some regions of its cluster.
    package static let placementFormat: UInt64 = 4
    /// The format of a directory that may have tokens. It is independent of the regions, so one of
    /// the earlier formats follows it in the line `regions:`.
    package static let servicesFormat: UInt64 = 5
    /// The format of a directory with further features. The line `features:` follows `regions:`.
    /// No feature can be added to it, because version 0.4.0 takes an unknown one for damage.
    package static let featuresFormat: UInt64 = 6
    /// The newest format. It has the same lines, but an unknown feature means a newer program, so
    /// further features need no further format.
    package static let extensibleFormat: UInt64 = 7

    /// The format of the regions in the directory.
    package var format = firstFormat
    package var features: Set<StoredFeature> = []
    /// Whether the directory may have tokens.
    package var hasServices: Bool {
        get { features.contains(.tokens) }
        set { if newValue { features.insert(.tokens) } else { features.remove(.tokens) } }
    }
    /// 32 hexadecimal digits.
    package var cluster: String
    /// A readable name that is created with the id, such as "tidy-heron".
    package var clusterName: String
    /// The number of this store in the cluster.
    package var store: UInt64
    package var created: WallTime
    /// Whether the database was created. From then on a missing database is a loss.
    package var hasDatabase: Bool
    /// The ids of the clusters that preceded this one in recoveries after a lost majority, the
    /// latest last.
    package private(set) var former: [String] = []

    /// The identity of the first store of a new cluster.
    package init(created: WallTime, using generator: inout some RandomNumberGenerator) {
        let high = generator.next() as UInt64
        let low = generator.next() as UInt64
        cluster = high.hex + low.hex
        clusterName = Self.name(for: low)
        store = 1
        self.created = created
        hasDatabase = false
    }

    /// The identity of a store that has joined a cluster.
    package init(cluster: String, clusterName: String, store: UInt64, created: WallTime) {
        self.cluster = cluster
        self.clusterName = clusterName
        self.store = store
        self.created = created
        hasDatabase = false
    }

    /// The identity after a recovery: the same store with the same data in a new cluster. Stores of
    /// the old cluster no longer accept it.
    package func parted(using generator: inout some RandomNumberGenerator) -> StoreIdentity {
        let words = [generator.next(), generator.next()] as [UInt64]
        return parted(as: words.map(\.hex).joined())
    }

    /// The same with the id on which several surviving stores have agreed.
    package func parted(as id: String) -> StoreIdentity {
        var parted = self
        parted.former.append(cluster)
        parted.cluster = id
        return parted
    }

    // MARK: The file

    private static let title = "martlet data directory"

    /// The earliest format that has the features, so that as many releases as possible open it.
    private var formatLines: String {
        guard let stated = features.map(\.format).max() else { return "format: \(format)" }
        if stated == Self.servicesFormat { return "format: \(stated)\nregions: \(format)" }
        let names = features.map(\.rawValue).sorted().joined(separator: " ")
        return "format: \(stated)\nregions: \(format)\nfeatures: \(names)"
    }

    package var encoded: Bytes {
        let body = """
            \(Self.title)
            \(formatLines)
            cluster: \(cluster)
            name: \(clusterName)
            store: \(store)
            created: \(created.milliseconds)
            database: \(hasDatabase ? "yes" : "no")
            \(former.map { "former: \($0)\n" }.joined())
            """
        return Bytes("\(body)checksum: \(Self.checksum(Bytes(body.utf8)))\n".utf8)
    }

    package enum Fault: Error, Hashable, Sendable {
        case newerFormat(UInt64)
        case newerFeature(String)
        case olderFormat(UInt64)
        /// A description of the error and its position.
        case corrupt(String)
    }

    package init(decoding bytes: Bytes) throws(Fault) {
        guard let text = String(validating: bytes, as: UTF8.self), text.hasSuffix("\n") else {
            throw .corrupt("it is not a text that ends with a line")
        }
        let lines = text.split(separator: "\n", omittingEmptySubsequences: false).dropLast()
        guard lines.first == Self.title[...] else {
            throw .corrupt("line 1 should read \"\(Self.title)\"")
        }
        guard let last = lines.last, last.hasPrefix("checksum: ") else {
            throw .corrupt("the last line should be the checksum")
        }
        let body = bytes.dropLast(last.utf8.count + 1)
        guard last == "checksum: \(Self.checksum(Bytes(body)))" else {
            throw .corrupt("its checksum does not match its contents")
        }
        var fields = Fields(lines: lines.dropFirst().dropLast())
        let stated = try fields.number("format")
        guard stated <= Self.extensibleFormat else { throw .newerFormat(stated) }
        format = stated < Self.servicesFormat ? stated : try fields.number("regions")
        if stated == Self.servicesFormat { features = [.tokens] }
        if stated >= Self.featuresFormat {
            for name in try fields.text("features").split(separator: " ") {
                guard let feature = StoredFeature(rawValue: String(name)) else {
                    if stated == Self.extensibleFormat { throw .newerFeature(String(name)) }
                    throw .corrupt("\"\(name)\" is not a feature of its format")
                }
                features.insert(feature)
            }
        }
        guard format >= Self.firstFormat else { throw .olderFormat(format) }
        cluster = try fields.text("cluster")
        clusterName = try fields.text("name")
        store = try fields.number("store")
        created = WallTime(milliseconds: try fields.number("created"))
        hasDatabase = try fields.text("database") == "yes"
        while fields.has("former") { former.append(try fields.text("former")) }
        try fields.expectEnd()
    }

    private struct Fields {
        var lines: ArraySlice<Substring>

        func has(_ name: String) -> Bool { lines.first?.hasPrefix(name + ": ") == true }

        mutating func text(_ name: String) throws(Fault) -> String {
            guard let line = lines.popFirst(), line.hasPrefix(name + ": ") else {
                throw .corrupt("the field \"\(name)\" is missing")
            }
            return String(line.dropFirst(name.count + 2))
        }

        mutating func number(_ name: String) throws(Fault) -> UInt64 {
            let digits = try text(name)
            guard let number = UInt64(digits) else {
                throw .corrupt("the field \"\(name)\" should be a number, not \"\(digits)\"")
            }
            return number
        }

        func expectEnd() throws(Fault) {
            guard let line = lines.first else { return }
            throw .corrupt("\"\(line)\" is not a field of its format")
        }
    }

    private static func checksum(_ bytes: Bytes) -> String {
        let sum = Fingerprint(of: bytes)
        return sum.high.hex + sum.low.hex
    }

    // MARK: Names

    private static func name(for id: UInt64) -> String {
        let adjective = adjectives[Int(id % UInt64(adjectives.count))]
        let bird = birds[Int(id >> 32) % birds.count]
        return "\(adjective)-\(bird)"
    }

    private static let adjectives = [
        "able", "agile", "amber", "azure", "bold", "brave", "bright", "brisk", "calm", "candid",
        "cheery", "clever", "coral", "crisp", "deft", "eager", "early", "fair", "fleet", "frank",
        "gentle", "gilded", "glad", "golden", "grand", "hardy", "honest", "humble", "keen", "kind",
        "lively", "loyal", "lucid", "mellow", "merry", "mild", "modest", "neat", "nimble", "noble",
        "patient", "plain", "proud", "quick", "quiet", "ready", "sable", "scarlet", "serene",
        "sharp", "silver", "sleek", "snowy", "spry", "steady", "sturdy", "sunny", "swift", "tidy",
        "true", "vivid", "warm", "wise", "witty",
    ]

    private static let birds = [
        "auk", "avocet", "bittern", "bluetit", "bunting", "buzzard", "chough", "coot", "crake",
        "crane", "cuckoo", "curlew", "dipper", "diver", "dove", "dunlin", "dunnock", "eagle",
        "egret", "eider", "falcon", "finch", "fulmar", "gannet", "godwit", "goose", "grebe",
        "grouse", "gull", "harrier", "heron", "hobby", "hoopoe", "ibis", "jackdaw", "jay",
        "kestrel", "kite", "knot", "lapwing", "lark", "linnet", "magpie", "martin", "merlin",
        "nightjar", "oriole", "osprey", "owl", "petrel", "pipit", "plover", "puffin", "quail",
        "raven", "redwing", "robin", "rook", "ruff", "siskin", "snipe", "stork", "tern", "wren",
    ]
}
