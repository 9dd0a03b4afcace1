/// The functions of bridge.h for scans, writers and loaders.
internal import Base
internal import CPostgres
internal import SQLSession

@_cdecl("martlet_scan_open")
func openScan(
    _ owner: Int64, _ number: Int64, _ pointer: UnsafePointer<MartletScanOptions>,
    _ result: UnsafeMutablePointer<MartletRef>
) -> Bool {
    succeeds { backend throws(SQLError) in
        let (options, (table, access)) = (pointer.pointee, try backend.table(number))
        let transaction = try backend.transaction(on: access)
        let statement = backend.statement(owner, in: transaction)
        let rows = try RowScan(
            table, path: Int(options.path), in: transaction, view: statement.view,
            before: options.command, isReverse: options.is_reverse,
            limit: options.limit > 0 ? Int(options.limit) : nil)
        rows.order = KeyOrder(options.order)
        if let leader = statement.scans[options.leader] { rows.follow(leader.rows) }
        if options.is_only_read {
            rows.company = options.lock.mode.map(RowScan.Company.lockOfItsRows) ?? .nothing
        }
        result.pointee = MartletRef(statement: owner, number: backend.newNumber())
        let columns = positions(options.columns, count: options.column_count)
        rows.noteUse(of: columns)
        statement.scans[result.pointee.number] = Backend.Scan(rows, columns: columns)
    }
}

@_cdecl("martlet_scan_select")
func select(_ reference: MartletRef, _ selection: UnsafePointer<MartletSelection>) -> Bool {
    succeeds { backend throws(SQLError) in
        try backend.scan(reference).1.rows.select(
            where: selection.pointee.keyConditions, unordered: selection.pointee.unordered)
    }
}

@_cdecl("martlet_scan_read_ahead")
func readAhead(_ reference: MartletRef) -> Bool {
    succeeds { backend throws(SQLError) in try backend.scan(reference).1.rows.readAhead() }
}

@_cdecl("martlet_scan_filter")
func addFilter(
    _ reference: MartletRef, _ column: Int32, _ operation: UnsafePointer<CChar>,
    _ values: UnsafePointer<MartletCell>, _ count: Int32, _ needsWholeRows: Bool
) -> Bool {
    succeeds { backend throws(SQLError) in
        let scan = try backend.scan(reference).1
        let filter = Filter(
            column: Int(column), operation: String(cString: operation),
            values: UnsafeBufferPointer(start: values, count: Int(count)).map(SQLCell.init))
        scan.rows.add(filter, needing: needsWholeRows ? nil : scan.columns)
    }
}

@_cdecl("martlet_scan_note_equality")
func noteEquality(_ reference: MartletRef, _ column: Int32, _ value: UnsafePointer<MartletCell>)
    -> Bool
{
    succeeds { backend throws(SQLError) in
        try backend.scan(reference).1.rows.noteEquality(of: Int(column), to: SQLCell(value.pointee))
    }
}

@_cdecl("martlet_scan_aggregate")
func aggregateRows(
    _ reference: MartletRef, _ outputs: UnsafePointer<MartletAggregate>, _ count: Int32,
    _ result: UnsafeMutablePointer<MartletGroups>
) -> Bool {
    succeeds { backend throws(SQLError) in
        let aggregates = UnsafeBufferPointer(start: outputs, count: Int(count)).map {
            Aggregate(
                operation: $0.operation.map { String(cString: $0) },
                column: $0.column < 0 ? nil : Int($0.column))
        }
        result.pointee = MartletGroups()
        guard let groups = try backend.scan(reference).1.rows.groups(aggregates) else { return }
        result.pointee = MartletGroups(
            cells: try exported(cells: Array(groups.joined())), count: Int32(clamping: groups.count)
        )
    }
}

@_cdecl("martlet_scan_next")
func nextRow(_ reference: MartletRef, _ result: UnsafeMutablePointer<MartletRow>) -> Bool {
    succeeds { backend throws(SQLError) in
        let scan = try backend.scan(reference).1
        scan.last = try scan.rows.next()
        result.pointee = MartletRow()
        guard let row = scan.last else { return }
        result.pointee = try exported(row, of: scan.rows.table, columns: scan.columns)
    }
}

@_cdecl("martlet_scan_keep")
func keepRow(_ reference: MartletRef, _ handle: UnsafeMutablePointer<Int64>) -> Bool {
    succeeds { backend throws(SQLError) in
        let (statement, scan) = try backend.scan(reference)
        guard let row = scan.last else { throw SQLError(.internalError, "the scan has ended") }
        handle.pointee = Int64(try statement.handles.add(row))
    }
}

@_cdecl("martlet_scan_count")
func countRows(_ reference: MartletRef, _ count: UnsafeMutablePointer<Int64>) -> Bool {
    succeeds { backend throws(SQLError) in
        count.pointee = try backend.scan(reference).1.rows.count()
    }
}

@_cdecl("martlet_close")
func closeObject(_ reference: MartletRef) {
    let statement = Backend.shared.statements[reference.statement]
    statement?.scans[reference.number] = nil
    statement?.writers[reference.number] = nil
    statement?.loaders[reference.number] = nil
}

@_cdecl("martlet_writer_open")
func openWriter(
    _ owner: Int64, _ number: Int64, _ command: UInt32, _ result: UnsafeMutablePointer<MartletRef>
) -> Bool {
    succeeds { backend throws(SQLError) in
        let (table, access) = try backend.table(number)
        let transaction = try backend.transaction(on: access)
        result.pointee = MartletRef(statement: owner, number: backend.newNumber())
        backend.statement(owner, in: transaction).writers[result.pointee.number] =
            try TableWriter(table, in: transaction, command: command)
    }
}

@_cdecl("martlet_note_storing_statement")
func noteStoringStatement() { Backend.shared.current?.transaction.noteStoringStatement() }

@_cdecl("martlet_writer_prepare")
func prepareChange(
    _ reference: MartletRef, _ cells: UnsafePointer<MartletCell>?, _ handle: Int64
) -> Bool {
    succeeds { backend throws(SQLError) in
        let (statement, writer) = try backend.writer(reference)
        let count = writer.table.description.columns.count
        try writer.prepare(
            cells.map { UnsafeBufferPointer(start: $0, count: count).map(SQLCell.init) },
            replacing: handle < 0 ? nil : try statement.handles.row(Int(handle)))
    }
}

@_cdecl("martlet_writer_expect_conflicts")
func expectConflicts(
    _ reference: MartletRef, _ arbiters: UnsafePointer<Int32>, _ count: Int32, _ updates: Bool
) -> Bool {
    succeeds { backend throws(SQLError) in
        try backend.writer(reference).1.expectConflicts(
            in: positions(arbiters, count: count), updates: updates)
    }
}

@_cdecl("martlet_writer_foresee_conflicts")
func foreseeConflicts(
    _ reference: MartletRef, _ rows: UnsafePointer<UnsafePointer<MartletCell>>, _ count: Int32,
    _ covered: UnsafeMutablePointer<Int32>
) -> Bool {
    succeeds { backend throws(SQLError) in
        let writer = try backend.writer(reference).1
        let width = writer.table.description.columns.count
        let cells = UnsafeBufferPointer(start: rows, count: Int(count)).map {
            UnsafeBufferPointer(start: $0, count: width).map(SQLCell.init)
        }
        covered.pointee = Int32(try writer.conflicts?.foresee(cells) ?? 0)
    }
}

@_cdecl("martlet_writer_find_conflict")
func findConflict(_ reference: MartletRef, _ handle: UnsafeMutablePointer<Int64>) -> Bool {
    succeeds { backend throws(SQLError) in
        let (statement, writer) = try backend.writer(reference)
        handle.pointee = Int64(NO_HANDLE)
        guard let row = try writer.findConflict() else { return }
        handle.pointee = Int64(try statement.handles.add(row))
    }
}

@_cdecl("martlet_writer_apply")
func applyChange(_ reference: MartletRef) -> Bool {
    succeeds { backend throws(SQLError) in
        try backend.writer(reference).1.apply(subtransaction: martlet_host_subtransaction())
    }
}

@_cdecl("martlet_writer_postpone_checks")
func postponeChecks(_ reference: MartletRef) -> Bool {
    succeeds { backend throws(SQLError) in try backend.writer(reference).1.postponesChecks = true }
}

@_cdecl("martlet_writer_expect_parts")
func expectParts(_ reference: MartletRef, _ hasParts: Bool) -> Bool {
    succeeds { backend throws(SQLError) in
        let writer = try backend.writer(reference).1
        if hasParts { writer.expectParts() } else { try writer.keepRows() }
    }
}

@_cdecl("martlet_writer_finish")
func finishChanges(_ reference: MartletRef, _ commits: Bool) -> Bool {
    succeeds { backend throws(SQLError) in
        let writer = try backend.writer(reference).1
        if commits { try writer.commitPart() } else { try writer.checkUniqueness() }
    }
}

extension MartletRowLock {
    fileprivate var mode: RowLocks.Mode? {
        switch self {
        case TAKE_FOR_WRITE: .write
        case TAKE_FOR_REMOVAL: .removal
        case TAKE_FOR_UPDATE: .forUpdate
        case TAKE_FOR_NO_KEY_UPDATE: .forNoKeyUpdate
        case TAKE_FOR_SHARE: .forShare
        case TAKE_FOR_KEY_SHARE: .forKeyShare
        default: nil
        }
    }
}

@_cdecl("martlet_rows_lock_ahead")
func lockAhead(
    _ reference: MartletRef, _ handles: UnsafePointer<Int64>, _ count: Int32, _ deletes: Bool
) -> Bool {
    succeeds { backend throws(SQLError) in
        let (statement, writer) = try backend.writer(reference)
        try writer.lockAhead(count: Int(count), for: deletes ? .removal : .write) {
            position throws(SQLError) in
            try statement.handles.row(Int(handles[position]))
        }
    }
}

@_cdecl("martlet_rows_lock_selected")
func lockSelected(
    _ tables: UnsafePointer<MartletSelectedRows>, _ tableCount: Int32, _ count: Int32,
    _ covered: UnsafeMutablePointer<Int32>
) -> Bool {
    succeeds { backend throws(SQLError) in
        var selected: [SelectedRows] = []
        for given in UnsafeBufferPointer(start: tables, count: Int(tableCount)) {
            let (statement, writer) = try backend.writer(given.writer)
            selected.append(
                try SelectedRows(
                    count: Int(count), of: writer, for: given.lock.mode ?? .forUpdate,
                    skipsBusyRows: given.skips_busy_rows
                ) { position throws(SQLError) in
                    try statement.handles.row(Int(given.handles[position]))
                })
        }
        covered.pointee = Int32(try SelectedRows.lock(selected))
    }
}

@_cdecl("martlet_row_refresh")
func refreshRow(
    _ reference: MartletRef, _ handle: UnsafeMutablePointer<Int64>, _ lock: MartletRowLock,
    _ waits: Bool, _ result: UnsafeMutablePointer<MartletFreshness>
) -> Bool {
    succeeds { backend throws(SQLError) in
        let (statement, writer) = try backend.writer(reference)
        let old = try statement.handles.row(Int(handle.pointee))
        var row = old
        result.pointee =
            switch try writer.refresh(&row, locking: lock.mode, waits: waits) {
            case .busy: ROW_BUSY
            case .unchanged: ROW_UNCHANGED
            case .changed: ROW_CHANGED
            case .deleted: ROW_DELETED
            case .changedByThisCommand: ROW_CHANGED_BY_THIS_COMMAND
            case .changedByLaterCommand: ROW_CHANGED_BY_LATER_COMMAND
            }
        if row.version != old.version { handle.pointee = Int64(try statement.handles.add(row)) }
    }
}

@_cdecl("martlet_row_hold")
func holdRow(_ reference: MartletRef, _ handle: Int64, _ lock: MartletRowLock) -> Bool {
    succeeds { backend throws(SQLError) in
        let (statement, writer) = try backend.writer(reference)
        try writer.hold(
            try statement.handles.row(Int(handle)), as: lock.mode ?? .write,
            subtransaction: martlet_host_subtransaction())
    }
}

@_cdecl("martlet_row_read")
func readRow(_ reference: MartletRef, _ handle: Int64, _ result: UnsafeMutablePointer<MartletRow>)
    -> Bool
{
    succeeds { backend throws(SQLError) in
        let (statement, writer) = try backend.writer(reference)
        result.pointee = try exported(
            try statement.handles.row(Int(handle)), of: writer.table,
            columns: Array(writer.table.description.columns.indices))
    }
}

@_cdecl("martlet_loader_open")
func openLoader(_ owner: Int64, _ number: Int64, _ result: UnsafeMutablePointer<MartletRef>) -> Bool
{
    succeeds { backend throws(SQLError) in
        let (table, access) = try backend.table(number)
        let transaction = try backend.transaction(on: access)
        result.pointee = MartletRef(statement: owner, number: backend.newNumber())
        backend.statement(owner, in: transaction).loaders[result.pointee.number] =
            try TableLoader(replacing: table, in: transaction)
    }
}

@_cdecl("martlet_loader_add")
func loadRow(
    _ reference: MartletRef, _ cells: UnsafePointer<MartletCell>, _ scan: UnsafePointer<MartletRef>?
) -> Bool {
    succeeds { backend throws(SQLError) in
        let loader = try backend.loader(reference)
        let row = UnsafeBufferPointer(start: cells, count: loader.old.description.columns.count)
        let source: StoredRow? = if let scan { try backend.scan(scan.pointee).1.last } else { nil }
        try loader.add(row.map(SQLCell.init), from: source)
    }
}

@_cdecl("martlet_loader_finish")
func finishLoader(
    _ reference: MartletRef, _ command: UInt32, _ text: UnsafeMutablePointer<UnsafePointer<CChar>?>
) -> Bool {
    succeeds { backend throws(SQLError) in
        let table = try backend.loader(reference).finish(at: Stamp(current: command))
        text.pointee = try exported(table.text)
    }
}
