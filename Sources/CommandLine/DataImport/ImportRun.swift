/// Copies the entries of an import to a node, and reports the result.
///
/// Entries are sent in order, and each batch is durable before the next is sent. Writing an entry
/// twice does no harm, so failed batches are retried and an interrupted import can be repeated.
internal import Base
package import CommandSupport
internal import Settings
internal import Terminal

package struct ImportRun {
    private let file: String?
    private var options: ImportOptions
    /// Whether `ImportChoice` has chosen the options.
    private var isChosen = false
    private let json: Bool
    private let stored: StoredKeys
    private var server: NodeClient { stored.server }

    package init(of file: String?, options: ImportOptions, json: Bool, at server: NodeClient) {
        self.file = file
        self.options = options
        self.json = json
        stored = StoredKeys(server: server)
    }

    package func run() async throws(CommandFailure) {
        var source = try source()
        var run = self
        do throws(CommandFailure) {
            if let chosen = try await ImportChoice(for: source, given: options)?.options(at: stored)
            {
                (run.options, run.isChosen, source.inputOptions) = (chosen, true, chosen.words)
            }
            try await run.run(source)
        } catch var failure {
            if let diagnosis = failure.diagnosis {
                // A chosen prefix that has keys gets a neighbour, and no folder below it.
                let isUsed = diagnosis.code == ImportChoice.usedPrefixCode
                let advice = ImportAdvice(source: source, options: isUsed ? options : run.options)
                failure.diagnosis = await withEmptyPrefix(diagnosis, advice)
                if let note = await noteOnOtherKeys(diagnosis) {
                    failure.diagnosis?.advice?.append("; \(note)")
                }
            }
            throw failure
        }
    }

    /// Warns if advice has chosen the form of the keys for a prefix of the user that is not empty.
    private func noteOnOtherKeys(_ diagnosis: Diagnosis) async -> String? {
        guard let prefix = options.keyPrefix, let command = diagnosis.advice,
            command.contains(ImportOptions.word("prefix", prefix) + " "),
            command.contains(ImportAdvice.completeNote)
        else { return nil }
        let need = "an update needs the options of their import"
        do throws(CommandFailure) {
            guard try await stored.mayRead(prefix),
                try await stored.forReport.hasKeys(prefix) == true
            else { return nil }
            return "the prefix has keys, so \(need)"
        } catch {
            return "the prefix was not checked\(error.codeNote), and if it has keys, \(need)"
        }
    }

    /// Changes the prefix that advice has derived from the file's name, if it has keys.
    private func withEmptyPrefix(_ diagnosis: Diagnosis, _ advice: ImportAdvice) async -> Diagnosis
    {
        let word = ImportOptions.word("prefix", advice.ownPrefix)
        guard var command = diagnosis.advice, let range = command.firstRange(of: word) else {
            return diagnosis
        }
        // A failure of this search must not hide the diagnosis, so the advice admits the doubt.
        var (empty, cause) = (String?.none, "")
        do throws(CommandFailure) {
            empty = try await stored.forReport.emptyPrefix(like: advice.ownPrefix)
        } catch {
            cause = ", because this check has failed\(error.codeNote)"
        }
        if let empty {
            command.replaceSubrange(range, with: ImportOptions.word("prefix", empty))
        } else {
            command += command.contains("   # ") ? "; " : "   # "
            command += "first check that the prefix is empty\(cause)"
        }
        var changed = diagnosis
        changed.advice = command
        return changed
    }

    private func run(_ source: ImportInput.Source) async throws(CommandFailure) {
        var entries = try ImportEntries(source, options: options, shouldCheck: isChosen)
        if isChosen, !json { printLine("chosen options:\(options.words)") }
        var columns = ImportedColumns()
        var load = ImportLoad(into: stored, entries.advice, isChosen: isChosen)
        let remaining: RemainingKeys
        do throws(CommandFailure) {
            try await copy(&entries, to: &load, &columns)
            remaining = try await RemainingKeys(
                after: load, entries.advice, isChosen: isChosen, countsAll: json)
        } catch {
            // Only the error advises an import, because the others would meet the same error.
            for var warning in repetition(load, entries.advice) + entries.warnings {
                warning.advice = nil
                report(warning, format: .text)
            }
            for warning in load.replaced.warnings { report(warning, format: .text) }
            guard load.imported > 0 else { throw error }
            var failure = error
            let fact = "\(load.importedText), then: \(error.diagnosis?.fact ?? "")"
            let doubt =
                error.status == .dataWrong && entries.input.isUnconfirmed
                ? "; the imported keys and values may be wrong, because only the end of gzip "
                    + "data has a checksum" : ""
            failure.diagnosis?.fact = fact + doubt
            throw failure
        }
        if load.imported == 0, entries.skipped > 0 {
            throw CommandFailure(
                Diagnosis(
                    .error, "invalid_line",
                    "no row has a key in \(CSVReader.shown(options.keyNames))",
                    advice: entries.advice.keys()), .dataWrong)
        }
        entries.noteComplete()
        if load.imported > 0 { entries.warnOfIgnoredOptions() }
        for warning in warnings(entries, load) + load.replaced.warnings + remaining.warnings {
            report(await withEmptyPrefix(warning, entries.advice), format: .text)
        }
        guard !json else {
            var object = counts(load, skipped: entries.skipped, remaining)
            if entries.hasTypes { object.add("columns", columns.json) }
            return printLine(object.text)
        }
        printLine(summary(load, skipped: entries.skipped, deleted: remaining.deleted))
        for line in columns.lines(prefix: options.keyPrefix, at: server) { printLine(line) }
    }

    private func counts(_ load: ImportLoad, skipped: Int, _ remaining: RemainingKeys) -> JSONObject
    {
        var object = JSONObject()
        object.add("imported", load.imported)
        object.add("expired", load.expired)
        object.add(load.keys.isExact ? "keys" : "keys_at_most", load.keys.count)
        if options.skipKeyless { object.add("skipped", skipped) }
        if load.replaced.isKnown { object.add("replaced", load.replaced.count) }
        if let count = remaining.count { object.add("other_keys", count) }
        if options.prune { object.add("deleted", remaining.deleted) }
        if isChosen {
            object.add("prefix", options.keyPrefix ?? "")
            object.add("chosen_options", String(options.words.dropFirst()))
        }
        return object
    }

    /// Scripts compare this line, so it names the number of keys only if that is another one.
    private func summary(_ load: ImportLoad, skipped: Int, deleted: Int) -> String {
        var parts = [load.importedText]
        if load.keys.count < load.imported || !load.keys.isExact {
            parts.append("\(load.keys.isExact ? "" : "at most ")\(counted(load.keys.count)) stored")
        }
        if load.expired > 0 { parts.append("\(load.expired) had expired") }
        if skipped > 0 { parts.append("\(skipped) had no key") }
        if deleted > 0 { parts.append("\(counted(deleted, "later row", "later rows")) deleted") }
        return parts.joined(separator: "; ")
    }

    private func warnings(_ entries: ImportEntries, _ load: ImportLoad) -> [Diagnosis] {
        var all = repetition(load, entries.advice) + entries.warnings
        if load.imported == 0, load.expired == 0 {
            let fact = "there is no entry in the input; a failed export leaves an empty file"
            all.append(Diagnosis(.warning, "input_empty", fact, advice: nil))
        }
        if Set(options.keyColumn).count > 1, load.repeated == nil {
            all.append(
                Diagnosis(
                    .warning, "key_column_ignored", "only the last --key-column is the key",
                    advice: entries.advice.keys(trying: options.keyColumn)))
        }
        if isChosen, let doubt = entries.advice.doubtAboutFirstRow { all.append(doubt) }
        var refinements = entries.refinements
        if !json, server.space == .versioned, let types = entries.typesAdvice {
            refinements.append(types)
        }
        // Their commands would lose the same rows again.
        if load.repeated != nil || entries.mayLackRows {
            for index in refinements.indices { refinements[index].advice = nil }
        }
        return all + refinements
    }

    private func repetition(_ load: ImportLoad, _ advice: ImportAdvice) -> [Diagnosis] {
        guard let entry = load.repeated else { return [] }
        let count = load.imported - load.keys.count
        let fact =
            "line \(entry.line) replaces an earlier row with the key \(CSVReader.shown(entry.key))"
            + (count > 1 ? " (\(count) such lines)" : "")
        let command =
            options.keyColumn.count > 1
            ? advice.keys(trying: options.keyColumn) : advice.keys(or: "--key-columns A,B")
        return [
            Diagnosis(.warning, "key_repeated", fact, advice: options.keys == nil ? nil : command)
        ]
    }

    private func copy(
        _ entries: inout ImportEntries, to load: inout ImportLoad, _ columns: inout ImportedColumns
    ) async throws(CommandFailure) {
        var progress = ProgressLine()
        defer { progress.clear() }
        while let entry = try await next(&entries, &load) {
            entries.noteStored()
            if entries.hasTypes { columns.add(entry) }
            guard load.add(entry) else { continue }
            try await load.flush()
            progress.show(load.importedText)
        }
        try await load.flush()
    }

    /// Reads an entry. Before it reports invalid input, it writes the preceding entries, unless
    /// they may be damaged too.
    private func next(
        _ entries: inout ImportEntries, _ load: inout ImportLoad
    ) async throws(CommandFailure) -> ImportEntry? {
        do throws(CommandFailure) {
            return try entries.next()
        } catch {
            if !entries.input.isUnconfirmed { try await load.flush() }
            throw error
        }
    }

    private func source() throws(CommandFailure) -> ImportInput.Source {
        let command = server.keyCommand("import" + (json ? " --json" : ""))
        var source = try ImportInput.Source(file, command: command) {
            "Type entries like {\"key\":\"a\",\"value\":\"1\"}, and Ctrl-D to end."
        }
        source.inputOptions = options.words
        return source
    }
}
