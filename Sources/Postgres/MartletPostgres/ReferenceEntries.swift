/// The functions of bridge.h for foreign keys.
internal import Base
internal import CPostgres
internal import SQLSession

extension ForeignKey {
    init(_ pointer: UnsafePointer<MartletForeignKey>?) throws(SQLError) {
        func names(_ list: MartletTexts) -> [Bytes] {
            UnsafeBufferPointer(start: list.texts, count: Int(list.count))
                .compactMap { $0.map(Bytes.init(c:)) }
        }
        func action(_ letter: CChar) -> Action? {
            Action(rawValue: String(Unicode.Scalar(UInt8(truncatingIfNeeded: letter))))
        }
        guard let key = pointer?.pointee, let update = action(key.on_update),
            let delete = action(key.on_delete)
        else { throw SQLError(.internalError, "invalid foreign key") }
        self.init()
        (id, name) = (Bytes(c: key.id), Bytes(c: key.name))
        (child, columns) = (Bytes(c: key.child), names(key.columns))
        (parent, parentColumns) = (Bytes(c: key.parent), names(key.parent_columns))
        parentKey = Bytes(c: key.parent_key)
        (onUpdate, onDelete, setColumns) = (update, delete, names(key.set_columns))
        (isFull, isValid) = (key.is_full, key.is_valid)
        (isDeferrable, isDeferred) = (key.is_deferrable, key.is_deferred)
    }
}

func exported(_ key: ForeignKey) throws(SQLError) -> MartletForeignKey {
    MartletForeignKey(
        id: try exported(key.id), name: try exported(key.name), child: try exported(key.child),
        parent: try exported(key.parent), parent_key: try exported(key.parentKey),
        columns: try exported(key.columns), parent_columns: try exported(key.parentColumns),
        set_columns: try exported(key.setColumns), on_update: key.onUpdate.rawValue.utf8CString[0],
        on_delete: key.onDelete.rawValue.utf8CString[0], is_full: key.isFull,
        is_deferrable: key.isDeferrable, is_deferred: key.isDeferred, is_valid: key.isValid)
}

extension Backend {
    fileprivate func open(_ given: MartletLink) throws(SQLError) -> (TableLink, SQLTransaction) {
        let (child, access) = try table(given.child)
        let id = Bytes(c: given.key.pointee.id)
        let result =
            if let known = links[[given.child, given.parent]]?[id] { known } else {
                try TableLink(id: id, child: child, parent: try table(given.parent).table)
            }
        links[[given.child, given.parent], default: [:]][id] = result
        return (result, try transaction(on: access))
    }
}

extension MartletLink {
    fileprivate func values(_ cells: UnsafePointer<MartletCell>) -> [SQLCell] {
        UnsafeBufferPointer(start: cells, count: Int(key.pointee.columns.count)).map(SQLCell.init)
    }
}

@_cdecl("martlet_list_foreign_keys")
func listForeignKeys(
    _ number: Int64, _ result: UnsafeMutablePointer<UnsafeMutablePointer<MartletForeignKey>?>
) -> Bool {
    succeeds { backend throws(SQLError) in
        result.pointee = try exported(try backend.table(number).table.description.foreignKeys) {
            key throws(SQLError) in try exported(key)
        }
    }
}

@_cdecl("martlet_has_foreign_key")
func hasForeignKey(
    _ number: Int64, _ key: UnsafePointer<MartletForeignKey>, _ result: UnsafeMutablePointer<Bool>
) -> Bool {
    succeeds { backend throws(SQLError) in
        let keys = try backend.table(number).table.description.foreignKeys
        result.pointee = keys.contains(where: try ForeignKey(key).agrees)
    }
}

@_cdecl("martlet_hold_parents")
func holdParents(_ pointer: UnsafePointer<MartletReferences>, _ count: Int32) -> Bool {
    succeeds { backend throws(SQLError) in
        var groups: [SQLTransaction.Parents] = []
        for group in UnsafeBufferPointer(start: pointer, count: Int(count)) {
            let (link, _) = try backend.open(group.link)
            let references = UnsafeBufferPointer(start: group.values, count: Int(group.count))
            groups.append((link, references.map { link.parentKey(group.link.values($0)) }))
        }
        try backend.current?.transaction.hold(groups, at: Stamp(current: 0))
    }
}

@_cdecl("martlet_check_reference")
func checkReference(
    _ pointer: UnsafePointer<MartletLink>, _ cells: UnsafePointer<MartletCell>,
    _ kind: MartletReferenceCheck, _ holds: UnsafeMutablePointer<Bool>
) -> Bool {
    succeeds { backend throws(SQLError) in
        let (link, transaction) = try backend.open(pointer.pointee)
        let (values, stamp) = (pointer.pointee.values(cells), Stamp(current: 0))
        let removal: SQLTransaction.RemovalCheck? =
            switch kind {
            case CHECK_BEFORE_ACTION: .beforeAction
            case CHECK_AFTER_ACTION: .afterAction
            case CHECK_NO_ACTION: .noAction
            case CHECK_RESTRICT: .restrict
            default: nil
            }
        holds.pointee =
            if let removal {
                try transaction.checkRemoval(values, in: link, removal, at: stamp)
            } else {
                try transaction.checkReference(values, in: link, at: stamp)
            }
    }
}

@_cdecl("martlet_find_orphan")
func findOrphan(
    _ pointer: UnsafePointer<MartletLink>, _ isRewritten: Bool,
    _ result: UnsafeMutablePointer<UnsafeMutablePointer<MartletCell>?>
) -> Bool {
    succeeds { backend throws(SQLError) in
        let (link, transaction) = try backend.open(pointer.pointee)
        let change = SchemaChange(in: transaction, at: Stamp(current: 0))
        result.pointee = nil
        guard let values = try change.findOrphan(in: link, isRewritten: isRewritten) else { return }
        result.pointee = try exported(cells: values)
    }
}

@_cdecl("martlet_check_new_keys")
func checkNewKeys(_ number: Int64) -> Bool {
    succeeds { backend throws(SQLError) in
        let table = try backend.table(number).table
        let writers = backend.statements.values.flatMap(\.writers).filter { $1.table === table }
        try writers.max { $0.key < $1.key }?.value.checkUniqueness()
    }
}
