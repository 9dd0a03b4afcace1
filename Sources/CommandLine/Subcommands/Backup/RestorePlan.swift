/// Decides what a restore brings besides the keys, and gives a new cluster its tokens before them.
///
/// A cluster is *new* if it is not that of the backup and has no keys. Only a new cluster gets the
/// tokens and the configuration by default. In any other, they would bring back revoked tokens, or
/// give the clients of one cluster the keys of another.
///
///     an admin, if there is none ─▶ tokens ─▶ keys ─▶ indexes, settings and quotas
///
/// Nothing is stored about this progress. Before the keys, a repetition finds the cluster still
/// new. During the keys it finds the unfinished restore, and knows that the tokens are complete.
internal import API
internal import ArgumentParser
internal import BackupFiles
internal import Base
internal import CommandSupport
internal import Glibc
internal import HTTPCore
internal import Replication
internal import Settings
internal import Terminal
internal import TokenRules
internal import Transactions

struct RestorePlan {
    private enum Target {
        case new
        /// A new cluster in which a restore of this backup is unfinished.
        case begun
        case inUse
    }

    enum TokenStep { case none, beforeKeys, withLastFile }

    let backup: BackupBeginning
    let isForeign: Bool
    private(set) var tokenStep = TokenStep.none
    /// Whether the settings and quotas are restored.
    let configures: Bool
    /// Whether the cluster is new and should get the tokens or the configuration.
    let completesNewCluster: Bool
    /// The cluster's tokens before the restore.
    let namesInUse: Set<String>
    /// The saved tokens that have not expired, under the names that they get.
    private(set) var tokens: [SavedToken]
    /// Whether keys that needed a token go to a cluster that stays without tokens.
    private(set) var opensKeys = false
    private let hasAdmin: Bool
    private let command: RestoreCommand

    /// The admin that the command creates in a cluster without tokens, and the file of its secret.
    private static let rescue = (name: "rescue", file: "rescue.token")

    /// Changes nothing.
    /// - Parameters:
    ///   - first: the header of the first file.
    ///   - backup: the last file, whose tokens and configuration count.
    init(
        of command: RestoreCommand, first: BackupHeader, last backup: BackupBeginning,
        at server: NodeClient
    ) async throws(CommandFailure) {
        (self.command, self.backup) = (command, backup)
        isForeign = try await server.document("stores").text("cluster_id") != first.cluster
        hasAdmin = try await server.document("tokens?limit=1").flag("enforced") == true
        namesInUse = try await server.tokenNames()
        let now = WallTime.current
        tokens = backup.header.tokens?.filter { $0.addition(at: now) != nil } ?? []
        let target = isForeign ? try await Self.target(of: command, first, at: server) : .inUse
        let followsEarlierCommand = first.since != nil
        let declinesTokens = command.withoutTokens || command.open && !hasAdmin
        let isWhole = target != .inUse && !followsEarlierCommand && !command.more
        configures = command.withConfiguration || isWhole && !command.withoutConfiguration
        completesNewCluster = isWhole && !(declinesTokens && command.withoutConfiguration)

        let lacksTokens =
            backup.header.needsTokens && tokens.contains { !namesInUse.contains($0.name) }
        if command.withTokens, !tokens.isEmpty {
            let comesFirst = isWhole && target == .new && (hasAdmin || backup.header.needsTokens)
            tokenStep = comesFirst ? .beforeKeys : .withLastFile
        } else if !declinesTokens, !command.more, backup.header.needsTokens, !tokens.isEmpty {
            if target == .new, namesInUse.subtracting([Token.anonymousName]).count <= 1 {
                tokenStep = .beforeKeys
            } else if lacksTokens, target == .new || target == .begun && followsEarlierCommand {
                throw Self.undecidedTokens
            }
        }
        if tokenStep == .beforeKeys {
            try await checkClock(of: server)
            renameTokens()
        } else if backup.header.needsTokens, !hasAdmin, !command.withoutKeys {
            guard command.open || command.dryRun else { throw refusalToOpen(at: server) }
            opensKeys = true
        }
    }

    private static func target(
        of command: RestoreCommand, _ first: BackupHeader, at server: NodeClient
    ) async throws(CommandFailure) -> Target {
        let range = first.range.intersection(try command.range())
        let spaces = first.spaces.filter(command.restores)
        // The node refuses a command whose backup has no such keys.
        guard !command.withoutKeys, !range.isEmpty, !spaces.isEmpty else { return .inUse }
        let unfinished = try await server.document("restores").objects("restores")
        // With --replace, the unfinished restore may have overwritten a cluster that was in use.
        let isBegun =
            unfinished.count == 1 && !command.replace
            && unfinished[0].text("backup_cluster") == first.cluster
        guard isBegun || unfinished.isEmpty && first.since == nil else { return .inUse }
        let beside =
            [KeyRange(start: .least, end: range.start)]
            + [range.end.map { KeyRange(start: $0, end: nil) }].compactMap(\.self)
        for space in BackupHeader.allSpaces {
            for keys in isBegun && spaces.contains(space) ? beside : [.all] where !keys.isEmpty {
                do {
                    if try await server.hasKeys(in: keys, of: space) { return .inUse }
                } catch {
                    // The unfinished restore has other bounds, which the node reports.
                    guard error.diagnosis?.code == ProblemCode.restoring.rawValue else {
                        throw error
                    }
                    return .inUse
                }
            }
        }
        return isBegun ? .begun : .new
    }

    // MARK: Refusals

    /// The missing tokens may be the rest of an interrupted restore, or have been revoked since an
    /// earlier one.
    private static let undecidedTokens = CommandFailure(
        .usage, "tokens_undecided",
        "this cluster lacks tokens of the backup, and may have revoked them; nothing was written",
        advice: "--with-tokens --with-configuration   # for a new cluster; else --without-tokens")

    private func refusalToOpen(at server: NodeClient) -> CommandFailure {
        let creation = "token create \(Self.rescue.name) --role admin --file \(Self.rescue.file)"
        return CommandFailure(
            .notAllowed, "no_tokens",
            "tokens protected these keys, but here every client could read and write them; "
                + "nothing was written",
            advice: server.command(
                creation, because: "then restore with that --token-file; or add --open"))
    }

    /// The node would refuse such a backup only after the cluster has got its first admin.
    private func checkClock(of server: NodeClient) async throws(CommandFailure) {
        let present = try await server.document("version").text("version").flatMap { UInt64($0) }
        guard !command.ignoreClock, present ?? .max < backup.header.version.rawValue else { return }
        throw CommandFailure(
            .dataWrong, ProblemCode.clockBehind.rawValue,
            "the backup is from \(backup.header.timeText), which is the future for this cluster; "
                + "nothing was written", advice: RestoreTransfer.adviceOnClock)
    }

    // MARK: Tokens before the keys

    /// The first admin of a new cluster often has the name of the old one, whose secret has to work
    /// too. The node leaves out a renamed token whose secret it has already.
    private mutating func renameTokens() {
        for index in tokens.indices
        where tokens[index].hasSecret && namesInUse.contains(tokens[index].name) {
            tokens[index].name = unusedName(like: tokens[index].name)
        }
    }

    private func unusedName(like name: String) -> String {
        let taken = namesInUse.union(tokens.map(\.name))
        var (candidate, number) = (name, 1)
        while taken.contains(candidate) {
            number += 1
            candidate = name.prefix(Limits.tokenNameBytes - "-\(number)".count) + "-\(number)"
        }
        return candidate
    }

    /// Adds the tokens that precede the keys.
    /// - Returns: the client for the rest of the restore.
    func protect(_ given: NodeClient) async throws -> NodeClient {
        guard tokenStep == .beforeKeys else { return given }
        guard !command.dryRun else {
            note("\(counted(tokens.count, "token")) would be restored")
            return given
        }
        let server = hasAdmin ? given : try await createAdmin()
        var header = backup.header
        header.tokens = tokens
        let keyless = KeylessBackup(like: header, name: "the tokens")
        var transfer = RestoreTransfer(
            file: keyless, header: keyless.header,
            query: ["with_tokens=true", "ignore_clock=true"],
            opensRange: false, server: server, json: command.json, start: [])
        var outage = Outage(of: .transfer, at: server)
        _ = try await transfer.run(&outage)
        let added = try await server.tokenNames().subtracting(namesInUse)
            .intersection(tokens.map(\.name))
        note("\(counted(added.count, "token")) added")
        let renamed = added.subtracting(backup.header.tokens?.map(\.name) ?? []).sorted()
        if !renamed.isEmpty {
            note("tokens whose names were in use are now named \(listOfNames(renamed))")
        }
        return server
    }

    /// The command needs a secret of its own, because the backup has only digests.
    private func createAdmin() async throws -> NodeClient {
        let (name, file) = (unusedName(like: Self.rescue.name), Self.rescue.file)
        var creation = try CreateTokenCommand.parse([name, "--role", "admin", "--file", file])
        creation.connection = command.connection
        do { try await creation.run() } catch var failure as CommandFailure {
            guard failure.status == .disk else { throw failure }
            failure.diagnosis?.advice = "repeat this command in a writable folder without \(file)"
            throw failure
        }
        note("the new admin \(name) is in \(file); from now on, give --token-file \(file)")
        var connection = command.connection
        try connection.rules.token.use(secret(in: file), from: file)
        return try connection.connect(to: .versioned)
    }

    private func secret(in file: String) throws -> String {
        let line = try readFile(file, limit: Limits.secretBytes).get()
        return String(decoding: line.dropLast(), as: UTF8.self)
    }

    /// Standard output has only the results of the files, which scripts may read as JSON.
    private func note(_ text: String) { writeLine(text, to: STDERR_FILENO) }
}

extension NodeClient {
    func tokenNames() async throws(CommandFailure) -> Set<String> {
        Set(try await listedTokens().compactMap { $0.text("name") })
    }

    func hasKeys(in range: KeyRange, of space: KeySpace) async throws(CommandFailure) -> Bool {
        var route = (space == .raw ? "raw/" : "") + "scan?limit=1&keys_only=true"
        for case (let name, let key?) in [("start", range.start), ("end", range.end)]
        where key != .least {
            route += "&\(name)_base64="
            route += String(decoding: Base64.encodeForURL(key.bytes), as: UTF8.self)
        }
        var page = try await document(route)
        // A page ends with its region, which may be empty.
        while page.objects("entries").isEmpty, let cursor = page.text("next_cursor") {
            let path = route.prefix { $0 != "&" }
            page = try await document("\(path)&cursor=\(percentEncoded(cursor))")
        }
        return !page.objects("entries").isEmpty
    }
}
