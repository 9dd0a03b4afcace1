/// The functions of bridge.h for transactions, tables and sequences.
internal import Base
internal import CPostgres
internal import SQLSession

@_cdecl("martlet_last_error")
func lastError(_ result: UnsafeMutablePointer<MartletError>) {
    let error = Backend.shared.lastError
    // Without memory a text stays null, and the C layer reports that instead.
    func text(_ bytes: Bytes?) -> UnsafePointer<CChar>? { bytes.flatMap { try? exported($0) } }
    func string(_ value: String?) -> UnsafePointer<CChar>? { text(value.map { Bytes($0.utf8) }) }
    // Without memory for the names, the detail is left out.
    let shown = try? exported(error?.shownKey.map(Backend.shared.names) ?? [])
    result.pointee = MartletError(
        state: string(error?.state.rawValue), message: string(error?.message),
        detail: shown == nil ? nil : string(error?.detail), hint: string(error?.hint),
        constraint: text(error?.constraint), stale_schema: text(error?.staleTable?.schema),
        stale_table: text(error?.staleTable?.description.name),
        stale_text: text(error?.staleTable?.text), shown: shown ?? MartletTexts())
}

@_cdecl("martlet_check_urls")
func checkURLs(_ cluster: UnsafePointer<MartletCluster>) -> Bool {
    succeeds { _ throws(SQLError) in _ = try NodeAddress.list(ClusterAccess(cluster)) }
}

@_cdecl("martlet_is_running")
func isRunning() -> Bool { Backend.shared.runningCalls > 0 }

@_cdecl("martlet_has_writes")
func hasWrites() -> Bool { Backend.shared.current?.transaction.buffer.hasWrites == true }

@_cdecl("martlet_has_strict_row_lock")
func hasStrictRowLock() -> Bool { Backend.shared.current?.transaction.locks?.isStrict == true }

@_cdecl("martlet_has_strict_table_lock")
func hasStrictTableLock() -> Bool { Backend.shared.current?.transaction.hasStrictTableLock == true }

@_cdecl("martlet_lock_table")
func lockTable(_ number: Int64, _ isStrict: Bool, _ waits: Bool) -> Bool {
    succeeds { backend throws(SQLError) in
        let (table, access) = try backend.table(number)
        let transaction = try backend.transaction(on: access)
        do throws(SQLError) {
            try transaction.lock(table, isStrict: isStrict, waits: waits, at: Stamp(current: 0))
        } catch {
            // A trigger that the description already names needs neither its newest version nor
            // the right to write. A statement that changes the description meets this error again.
            let isDispensable = error.staleTable != nil || error.state == .insufficientPrivilege
            if isStrict || !isDispensable { throw error }
        }
    }
}

@_cdecl("martlet_begin_writing")
func beginWriting(_ number: Int64) -> Bool {
    succeeds { backend throws(SQLError) in
        let (table, access) = try backend.table(number)
        try backend.transaction(on: access)
            .beginWriting(table, subtransaction: martlet_host_subtransaction())
    }
}

@_cdecl("martlet_confirm_writing")
func confirmWriting(_ trustsAdvance: Bool) -> Bool {
    succeeds { backend throws(SQLError) in
        try backend.current?.transaction.confirmWriting(trustsAdvance: trustsAdvance)
    }
}

@_cdecl("martlet_require_current")
func requireCurrent(_ number: Int64) -> Bool {
    succeeds { backend throws(SQLError) in
        let (table, access) = try backend.table(number)
        try backend.reader(on: access).requireCurrent(table)
    }
}

@_cdecl("martlet_release_table_locks")
func releaseTableLocks(_ subtransaction: UInt32) -> Bool {
    succeeds { backend throws(SQLError) in
        try backend.current?.transaction.releaseTableLocks(from: subtransaction)
    }
}

@_cdecl("martlet_commit")
func commit() -> Bool {
    succeeds { backend throws(SQLError) in try backend.current?.transaction.commit() }
}

@_cdecl("martlet_empty_marked_tables")
func emptyMarkedTables() -> Bool {
    succeeds { backend throws(SQLError) in try backend.current?.transaction.emptyMarkedTables() }
}

@_cdecl("martlet_fill_defaults")
func fillDefaults() -> Bool {
    succeeds { backend throws(SQLError) in try backend.ended?.fillNumericDefaults() }
}

@_cdecl("martlet_end_migration")
func endMigration() -> Bool {
    succeeds { backend throws(SQLError) in try backend.ended.take()?.endMigration() }
}

@_cdecl("martlet_end_transaction")
func endTransaction() -> Bool { Backend.shared.endTransaction() }

@_cdecl("martlet_roll_back_subtransaction")
func rollBack(_ subtransaction: UInt32) {
    Backend.shared.current?.transaction.buffer.rollBack(subtransaction: subtransaction)
}

@_cdecl("martlet_roll_back_locks")
func rollBackLocks(_ subtransaction: UInt32) -> Bool {
    succeeds { backend throws(SQLError) in
        try backend.current?.transaction.locks?.rollBack(subtransaction: subtransaction)
    }
}

@_cdecl("martlet_release_locks")
func releaseLocks() { Backend.shared.current?.transaction.locks?.end() }

@_cdecl("martlet_take_snapshot")
func takeSnapshot(_ cluster: UnsafePointer<MartletCluster>) -> Bool {
    succeeds { backend throws(SQLError) in
        let transaction = try backend.reader(on: ClusterAccess(cluster))
        try transaction.fix(transaction.view())
        backend.early = (ClusterAccess(cluster), transaction)
    }
}

@_cdecl("martlet_fix_statement")
func fixStatement(_ statement: Int64, _ table: Int64) -> Bool {
    succeeds { backend throws(SQLError) in
        let transaction = try backend.transaction(on: try backend.table(table).access)
        try transaction.fix(backend.statement(statement, in: transaction).view)
    }
}

@_cdecl("martlet_end_statement")
func endStatement(_ statement: Int64) {
    Backend.shared.statements[statement] = nil
    Backend.shared.sequences.end(statement: statement)
}

@_cdecl("martlet_describe")
func describe(
    _ cluster: UnsafePointer<MartletCluster>, _ schema: UnsafePointer<CChar>,
    _ text: UnsafePointer<CChar>,
    _ result: UnsafeMutablePointer<MartletDescription>
) -> Bool {
    succeeds { backend throws(SQLError) in
        let number = try backend.number(
            ofTable: Bytes(c: text), schema: Bytes(c: schema), access: ClusterAccess(cluster))
        result.initialize(to: try exported(try backend.table(number).table, number: number))
    }
}

@_cdecl("martlet_list_tables")
func listTables(
    _ cluster: UnsafePointer<MartletCluster>, _ schema: UnsafePointer<CChar>,
    _ result: UnsafeMutablePointer<MartletTexts>, _ unreadable: UnsafeMutablePointer<MartletTexts>
) -> Bool {
    succeeds { backend throws(SQLError) in
        let transaction = try backend.reader(on: ClusterAccess(cluster))
        result.pointee = try exported(
            try transaction.descriptions(in: Bytes(c: schema)).items(reporting: unreadable).map(
                \.text))
    }
}

@_cdecl("martlet_create_table")
func createTable(
    _ cluster: UnsafePointer<MartletCluster>, _ schema: UnsafePointer<CChar>,
    _ name: UnsafePointer<CChar>,
    _ catalog: UnsafePointer<CChar>, _ command: UInt32,
    _ text: UnsafeMutablePointer<UnsafePointer<CChar>?>
) -> Bool {
    succeeds { backend throws(SQLError) in
        let change = SchemaChange(
            in: try backend.transaction(on: ClusterAccess(cluster)), at: Stamp(current: command))
        let table = try change.create(
            schema: Bytes(c: schema), name: Bytes(c: name), catalog: Bytes(c: catalog))
        text.pointee = try exported(table.text)
    }
}

@_cdecl("martlet_change_table")
func changeTable(
    _ number: Int64, _ request: UnsafePointer<MartletChange>, _ command: UInt32,
    _ text: UnsafeMutablePointer<UnsafePointer<CChar>?>
) -> Bool {
    succeeds { backend throws(SQLError) in
        let (table, access) = try backend.table(number)
        let change = SchemaChange(
            in: try backend.transaction(on: access), at: Stamp(current: command))
        text.pointee = try exported(try change.perform(request.pointee, on: table).text)
    }
}

extension SchemaChange {
    fileprivate func perform(_ request: MartletChange, on table: Table) throws(SQLError) -> Table {
        let name = request.name.map(Bytes.init(c:))
        let newName = request.new_name.map(Bytes.init(c:)) ?? []
        let constraint: TableDescription.Constraint? =
            request.constraint == FOR_NO_CONSTRAINT
            ? nil : request.constraint == FOR_PRIMARY_KEY ? .primary : .unique
        switch request.kind {
        case CHANGE_COLUMNS:
            return try alter(
                table, catalog: request.catalog.map(Bytes.init(c:)) ?? [],
                renaming: request.new_name.map { (name ?? [], Bytes(c: $0)) })
        case CHANGE_ADD_INDEX:
            let columns = UnsafeBufferPointer(
                start: request.columns, count: Int(request.column_count))
            var index = TableDescription.Index(
                name: name ?? [], columns: columns.compactMap { $0.map(Bytes.init(c:)) },
                isUnique: request.is_unique,
                constraint: constraint)
            index.isReady = !request.is_concurrent
            index.clauses = IndexClauses(request.clauses)
            return try add(index, to: table, allowsSteps: request.allows_steps)
        case CHANGE_ADOPT_INDEX: return try adopt(name ?? [], for: constraint, in: table)
        case CHANGE_FILL_INDEX: try fill(name ?? [], of: table)
        case CHANGE_FINISH_INDEX: return try finish(name ?? [], of: table)
        case CHANGE_CONVERT_INDEX: return try convert(name ?? [], through: newName, in: table)
        case CHANGE_REPLACE_INDEX: return try replace(name ?? [], by: newName, in: table)
        case CHANGE_DROP_INDEX: return try dropIndex(name ?? [], from: table)
        case CHANGE_REWORD_INDEX:
            return try reword(name ?? [], as: IndexClauses(request.clauses), in: table)
        case CHANGE_REINDEX: return try reindex(name, of: table)
        case CHANGE_PUT_FOREIGN_KEY: return try put(try ForeignKey(request.key), in: table)
        case CHANGE_DROP_FOREIGN_KEY:
            return try dropForeignKey(id: try ForeignKey(request.key).id, from: table)
        case CHANGE_ADD_UNENFORCED: return try addUnenforcedKey(name ?? [], to: table)
        case CHANGE_DROP_UNENFORCED: return try dropUnenforcedKey(name ?? [], from: table)
        case CHANGE_TRIGGER:
            return try replaceTrigger(name, by: request.new_name.map(Bytes.init(c:)), in: table)
        case CHANGE_TRUNCATE: return try truncate(table, restartsSequences: false)
        case CHANGE_TRUNCATE_AND_RESTART: return try truncate(table, restartsSequences: true)
        case CHANGE_RENAME_KEY: return try renameKey(name ?? [], to: newName, in: table)
        case CHANGE_RENAME: return try rename(table, to: name ?? [])
        case CHANGE_INITIAL_VALUE: return try setInitialValue(SQLCell(request.value), in: table)
        case CHANGE_RESTORE_LAYOUT:
            return try restoreLayout(of: table, allowsDetour: request.allows_steps)
        case CHANGE_TYPES: return try noteChangedType(in: table)
        case CHANGE_SWEEP: try sweepSchema(of: table)
        case CHANGE_WATCH_ROWS: try watchRows(of: table)
        case CHANGE_WATCH_CHECKS: try watchChecks(of: table)
        case CHANGE_DROP: try drop(table)
        default: throw SQLError(.internalError, "unknown change of a table")
        }
        return table
    }
}

@_cdecl("martlet_estimate_rows")
func estimateRows(_ number: Int64, _ rows: UnsafeMutablePointer<Int64>) -> Bool {
    succeeds { backend throws(SQLError) in
        let (table, access) = try backend.table(number)
        rows.pointee = try backend.reader(on: access).cluster.estimateRows(of: table)
    }
}

@_cdecl("martlet_check_table")
func checkTable(_ number: Int64, _ result: UnsafeMutablePointer<MartletTexts>) -> Bool {
    succeeds { backend throws(SQLError) in
        let (table, access) = try backend.table(number)
        let change = SchemaChange(
            in: try backend.transaction(on: access), at: Stamp())
        result.pointee = try exported(
            try change.differences(in: table).flatMap {
                [printable($0.key), Bytes($0.problem.utf8)]
            })
    }
}

@_cdecl("martlet_use_sequence")
func useSequence(
    _ pointer: UnsafeMutablePointer<MartletSequence>, _ use: MartletSequenceUse, _ command: UInt32
) -> Bool {
    succeeds { backend throws(SQLError) in
        let (given, stamp) = (pointer.pointee, Stamp(current: command))
        let access = ClusterAccess(given.cluster)
        let transaction =
            try use == SEQUENCE_READ ? backend.reader(on: access) : backend.transaction(on: access)
        var local = SequenceDefinition(
            schema: Bytes(c: given.schema), name: Bytes(c: given.name),
            table: Bytes(c: given.table), width: given.width, start: given.start,
            increment: given.increment, min: given.min, max: given.max)
        local.cache = given.cache > 0 ? given.cache : nil
        var state = (value: given.value, isCalled: given.is_called)
        switch use {
        case SEQUENCE_NEXT:
            state.value = try backend.sequences.next(
                local, epoch: given.epoch, statement: given.statement > 0 ? given.statement : nil,
                in: transaction, at: stamp)
        case SEQUENCE_READ, SEQUENCE_READ_FOR_CHANGE:
            state = try backend.sequences.state(
                of: local, epoch: given.epoch, in: transaction,
                before: use == SEQUENCE_READ ? nil : stamp)
        case SEQUENCE_SET: try backend.sequences.set(local, to: state, in: transaction, at: stamp)
        case SEQUENCE_CREATE:
            pointer.pointee.id = try exported(
                Sequences.create(local, as: state, in: transaction, at: stamp))
        case SEQUENCE_CHANGE: try Sequences.change(local, to: state, in: transaction, at: stamp)
        case SEQUENCE_CHANGE_OWNER:
            try backend.sequences.changeOwner(of: local, in: transaction, at: stamp)
        case SEQUENCE_RENAME:
            try Sequences.rename(
                local, to: given.new_name.map(Bytes.init(c:)) ?? [], keeping: state,
                in: transaction, at: stamp)
        case SEQUENCE_DROP: try Sequences.define(local, as: nil, in: transaction, at: stamp)
        default: throw SQLError(.internalError, "unknown use of a sequence")
        }
        (pointer.pointee.value, pointer.pointee.is_called) = state
    }
}

@_cdecl("martlet_forget_sequences")
func forgetSequences() { Backend.shared.sequences.forget() }

@_cdecl("martlet_list_sequences")
func listSequences(
    _ cluster: UnsafePointer<MartletCluster>, _ schema: UnsafePointer<CChar>,
    _ result: UnsafeMutablePointer<UnsafeMutablePointer<MartletSequence>?>,
    _ count: UnsafeMutablePointer<Int32>, _ unreadable: UnsafeMutablePointer<MartletTexts>
) -> Bool {
    succeeds { backend throws(SQLError) in
        let found = try backend.reader(on: ClusterAccess(cluster)).sequences(in: Bytes(c: schema))
            .items(reporting: unreadable)
        count.pointee = Int32(clamping: found.count)
        result.pointee = try exported(found) { each throws(SQLError) in
            MartletSequence(
                cluster: cluster, schema: schema, name: try exported(each.name),
                table: try exported(each.table), id: try exported(each.id ?? []), new_name: nil,
                width: each.width, start: each.start,
                increment: each.increment, min: each.min, max: each.max, cache: each.cache ?? 0,
                epoch: 0, statement: 0, value: 0, is_called: false)
        }
    }
}
