// Calls and words that do not belong: in all of the code, or in the targets that only decide.

enum Words {
    static let rules: [Rule] = [
        noClockNoChanceNoWaiting, noFoundation, noFloatingPoint, noUnorderedHash, noUnfinishedWork,
        noSwallowedErrors, noForcedTry, unsafeIsExplained, packageAccessOnly, noPrinting,
        noMachinePaths, documentsExist, bugsAreListed, programsAreReaped, argumentsAreFound,
        rolesAreNamed, commentsAreComplete,
    ]

    /// Targets in which everything is a value and a function of its arguments.
    static let pure: Set<String> = [
        "Base", "Telemetry", "Storage", "Failpoints", "Raft", "Raw", "Transactions", "Replication",
        "Placement", "Commands", "Coordination", "API", "Node", "Peers", "Simulation", "Rows",
        "SQLSession",
    ]
    /// Where a float could decide something that two nodes must decide alike.
    static let deciding: Set<String> = [
        "Base", "Storage", "Raft", "Raw", "Transactions", "Replication", "Placement", "Commands",
        "Coordination", "Node", "Peers",
    ]

    static let noClockNoChanceNoWaiting = Rule(
        name: "what decides reads no clock, draws no chance, waits for nothing"
    ) { file in
        guard file.isPure else { return [] }
        let pattern =
            #/
            \b(?:Date|UUID)\( | \b(?:ContinuousClock|SuspendingClock|DispatchTime)\b
            | \bSystemRandomNumberGenerator\b | \bProcessInfo\b | \bTask\b | \bThread\b
            | \b(?:async|await|actor)\b | \b(?:Mutex|Atomic|NSLock|pthread_\w+)\b
            | \.randomElement\(\) | \.shuffled?\(\)
            /#
        let words = [
            "Date(", "UUID(", "Clock", "Dispatch", "SystemRandom", "ProcessInfo", "Task", "Thread",
            "async", "await", "actor", "Mutex", "Atomic", "NSLock", "pthread_", ".randomElement",
            ".shuffle",
        ]
        let random = file.matches(/\.random\(/, in: file.code, with: [".random("])
        let chance = random.filter { line in
            // `using:` may stand on a following line of the same call.
            !file.code[(line - 1)...].prefix(4).joined().contains(/\.random\([^)]*using:/)
        }
        let found = file.matches(pattern, in: file.code, with: words)
        return (found + chance).map { ($0, file.lines[$0 - 1]) }
    }

    static let noFoundation = Rule(name: "what decides imports no Foundation") { file in
        guard file.isPure else { return [] }
        let systems = /import (?:\w+ )?(?:Foundation\w*|Dispatch|Synchronization|NIO\w*|Logging)\b/
        var found = file.matches(systems, in: file.code, with: ["import"])
        // memcmp, and what that file says about it.
        if file.path != "Sources/Base/CompareBytes.swift" {
            found += file.matches(
                /import (?:\w+ )?(?:Glibc|Darwin|Musl)\b/, in: file.code, with: ["import"])
        }
        return found.map { ($0, file.lines[$0 - 1]) }
    }

    static let noFloatingPoint = Rule(name: "no floating point in decisions") { file in
        guard file.isSource, let target = file.target, deciding.contains(target) else { return [] }
        let pattern = /\b(?:Double|Float|Float32|Float64|CGFloat)\b/
        return file.matches(pattern, in: file.code, with: ["Double", "Float"]).map {
            ($0, file.lines[$0 - 1])
        }
    }

    static let noUnorderedHash = Rule(name: "no hash that differs from run to run") { file in
        guard file.isPure else { return [] }
        let pattern = /\.hashValue\b|\bHasher\(\)/
        return file.matches(pattern, in: file.code, with: ["hashValue", "Hasher"]).map {
            ($0, file.lines[$0 - 1])
        }
    }

    static let noUnfinishedWork = Rule(name: "no unfinished work") { file in
        let pattern =
            #/
            \b(?:TODO|FIXME|XXX|HACK|WIP)\b
            | \b(?i:stub(?:bed|s)?|for\ now|not\ yet\ implemented|unimplemented|placeholder)\b
            /#
        let words = [
            "TODO", "FIXME", "XXX", "HACK", "WIP", "tub", "TUB", "or now", "ot yet implemented",
            "nimplemented", "laceholder",
        ]
        return file.matches(pattern, in: file.lines, with: words).map {
            ($0, file.lines[$0 - 1])
        }
    }

    static let noSwallowedErrors = Rule(name: "no error is dropped without a reason") { file in
        guard file.isSource else { return [] }
        let dropped = file.matches(/\btry\?/, in: file.code, with: ["try?"])
            .map { $0 - 1 }.filter { !file.isExplained(at: $0) }
        let empty = file.code.indices.filter { index in
            guard file.code[index].hasOne(of: [Array("catch".utf8)]) else { return false }
            let next = file.code[index...].prefix(4).joined(separator: " ")
            return next.contains(/\bcatch\b[^{}]*\{\s*\}/)
        }
        return dropped.map { ($0 + 1, "try? drops an error and no comment says why it may") }
            + empty.map { ($0 + 1, "an empty catch") }
    }

    static let noForcedTry = Rule(name: "no try! outside tests") { file in
        guard file.isSource else { return [] }
        return file.matches(/\btry!/, in: file.code, with: ["try!"]).map {
            ($0, file.lines[$0 - 1])
        }
    }

    static let unsafeIsExplained = Rule(name: "unchecked sharing says why it is safe") { file in
        guard file.isSource else { return [] }
        let pattern = /@unchecked Sendable|nonisolated\(unsafe\)/
        return file.matches(pattern, in: file.code, with: ["unchecked", "unsafe"])
            .filter { !file.isExplained(at: $0 - 1) }
            .map { ($0, file.lines[$0 - 1]) }
    }

    static let packageAccessOnly = Rule(name: "package access, no public, no @testable") { file in
        guard file.path.hasSuffix(".swift") else { return [] }
        let declaration =
            #/
            \b(?:public|open)\ +(?:\w+\ +)*
            (?:func|struct|class|enum|let|var|init|protocol|import|extension|typealias)\b
            | @testable
            /#
        return file.matches(declaration, in: file.code, with: ["public", "open", "@test"])
            .map { ($0, file.lines[$0 - 1]) }
    }

    static let noPrinting = Rule(name: "only the command line prints") { file in
        guard file.isSource, !file.isScript, let target = file.target, !target.hasPrefix("martlet"),
            target != "ClientCommands"
        else { return [] }
        // The case of an enum may be called so.
        let pattern = /^(?! *case \w+\()(?:.*[^.\w])?(?:print|debugPrint|dump|puts|printf)\(/
        return file.matches(pattern, in: file.code, with: ["rint(", "dump(", "puts(", "printf("])
            .map { ($0, file.lines[$0 - 1]) }
    }

    static let noMachinePaths = Rule(name: "no path of one machine") { file in
        let homes = /(?:^|[^\w])\/(?:work|root|opt\/swift|home\/(?!ann\b))\b|\.pyenv/
        return file.matches(
            homes, in: file.lines, with: ["/work", "/root", "/opt", "/home", ".pyenv"]
        ).map { ($0, file.lines[$0 - 1]) }
    }
}

extension Words {
    static let rolesAreNamed = Rule(name: "a text names the role: client, leader, store") { file in
        guard file.isSource else { return [] }
        // `nobody_lost` is a released error code.
        let pattern = /(?i)\b(?:whoever|nobody(?!_lost)|somebody|anybody|everybody)/
        let words = ["hoever", "obody", "omebody", "nybody", "verybody"]
        return file.matches(pattern, in: file.lines, with: words).map {
            ($0, file.lines[$0 - 1])
        }
    }

    static let commentsAreComplete = Rule(name: "a field's comment is complete by itself") { file in
        guard file.isSource else { return [] }
        return file.matches(#/^\s*/// Of /#, in: file.comments, with: ["/// Of "]).map {
            ($0, file.lines[$0 - 1])
        }
    }

    /// Foundation's Process misses the end of a program while another one that was started at the
    /// same moment lives, and the test hangs.
    static let programsAreReaped = Rule(name: "tests start programs by ProcessSupport") { file in
        guard file.isTest else { return [] }
        return file.matches(/\bProcess(?:\(|\.run\()/, in: file.code, with: ["Process"]).map {
            ($0, file.lines[$0 - 1])
        }
    }

    /// Swift finds no arguments if a preloaded library has set an environment variable.
    static let argumentsAreFound = Rule(name: "arguments come from ProgramArguments") { file in
        guard file.isSource else { return [] }
        return file.matches(/\bCommandLine\./, in: file.code, with: ["CommandLine"]).map {
            ($0, file.lines[$0 - 1])
        }
    }

    static let documentsExist = Rule(name: "a document that a comment names is there") { file in
        let pattern = /[\w.\/-]+\.md\b/
        return file.matches(pattern, in: file.comments, with: [".md"]).flatMap { line in
            file.comments[line - 1].matches(of: pattern).map { String($0.0) }
                .filter { !SourceTree.paths.contains($0) }.map { (line, "there is no \($0)") }
        }
    }

    /// The numbers in the first column of docs/dev/bugs-of-other-systems.md.
    private static let bugs: Set<String> = {
        do {
            let text = try SourceTree.text("docs/dev/bugs-of-other-systems.md")
            return Set(text.matches(of: /\n\| (\d+) \|/).map { String($0.1) })
        } catch { fatalError("cannot read docs/dev/bugs-of-other-systems.md: \(error)") }
    }()

    static let bugsAreListed = Rule(name: "a row that a comment names is a listed bug") { file in
        // In SQL and in the Python package, a row is a row of a table.
        guard file.isSource, !file.isScript else { return [] }
        let pattern = /\brows? (\d+(?:, \d+)*(?: (?:and|to) \d+)?)/
        return file.matches(pattern, in: file.comments, with: ["row"]).flatMap { line in
            file.comments[line - 1].matches(of: pattern)
                .flatMap { $0.1.matches(of: /\d+/).map { String($0.0) } }
                .filter { !bugs.contains($0) }.map { (line, "there is no row \($0)") }
        }
    }
}

extension SourceText {
    var isPure: Bool { isSource && target.map(Words.pure.contains) == true }
}
