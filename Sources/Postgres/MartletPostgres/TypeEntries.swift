/// The functions of bridge.h for the records of types.
internal import Base
internal import CPostgres
internal import SQLSession

private func exported(_ record: TypeRecord) throws(SQLError) -> MartletType {
    MartletType(
        id: try exported(record.id), name: try exported(record.name),
        text: try exported(record.text))
}

@_cdecl("martlet_writes_only_types")
func writesOnlyTypes() -> Bool { Backend.shared.current?.transaction.writesOnlyTypes != false }

@_cdecl("martlet_read_type")
func readType(_ text: UnsafePointer<CChar>, _ result: UnsafeMutablePointer<MartletType>) -> Bool {
    succeeds { _ throws(SQLError) in
        result.initialize(to: try exported(TypeRecord(Bytes(c: text))))
    }
}

@_cdecl("martlet_list_types")
func listTypes(
    _ cluster: UnsafePointer<MartletCluster>, _ schema: UnsafePointer<CChar>,
    _ result: UnsafeMutablePointer<MartletTexts>, _ unreadable: UnsafeMutablePointer<MartletTexts>
) -> Bool {
    succeeds { backend throws(SQLError) in
        let types = try backend.reader(on: ClusterAccess(cluster)).types(in: Bytes(c: schema))
        result.pointee = try exported(types.items(reporting: unreadable).map(\.text))
    }
}

@_cdecl("martlet_list_local_types")
func listLocalTypes(
    _ cluster: UnsafePointer<MartletCluster>, _ schema: UnsafePointer<CChar>,
    _ result: UnsafeMutablePointer<MartletTexts>
) -> Bool {
    succeeds { backend throws(SQLError) in
        let reader = try backend.reader(on: ClusterAccess(cluster))
        result.pointee = try exported(reader.localTypeNames(in: Bytes(c: schema)))
    }
}

@_cdecl("martlet_find_type")
func findType(
    _ cluster: UnsafePointer<MartletCluster>, _ schema: UnsafePointer<CChar>,
    _ name: UnsafePointer<CChar>, _ result: UnsafeMutablePointer<MartletTypeName>
) -> Bool {
    succeeds { backend throws(SQLError) in
        let found = try backend.reader(on: ClusterAccess(cluster))
            .findType(Bytes(c: name), in: Bytes(c: schema))
        result.pointee = MartletTypeName(record: nil, is_local: found.isLocal)
        if let record = found.record { result.pointee.record = try exported(record) }
    }
}

@_cdecl("martlet_mark_type")
func markType(
    _ cluster: UnsafePointer<MartletCluster>, _ schema: UnsafePointer<CChar>,
    _ name: UnsafePointer<CChar>, _ mark: MartletTypeMark
) -> Bool {
    succeeds { backend throws(SQLError) in
        let (access, schema, name) = (ClusterAccess(cluster), Bytes(c: schema), Bytes(c: name))
        if mark == MARK_LOCAL_AT_ONCE {
            return try backend.reader(on: access).cluster.markTypeAsLocal(name, in: schema)
        }
        try SchemaChange(in: backend.transaction(on: access), at: Stamp(current: 0))
            .markType(name, in: schema, asLocal: mark == MARK_LOCAL)
    }
}

@_cdecl("martlet_list_definitions")
func listDefinitions(
    _ cluster: UnsafePointer<MartletCluster>, _ schema: UnsafePointer<CChar>,
    _ result: UnsafeMutablePointer<MartletTexts>
) -> Bool {
    succeeds { backend throws(SQLError) in
        let reader = try backend.reader(on: ClusterAccess(cluster))
        result.pointee = try exported(reader.definitions(in: Bytes(c: schema)))
    }
}

@_cdecl("martlet_change_type")
func changeType(_ pointer: UnsafeMutablePointer<MartletTypeChange>, _ command: UInt32) -> Bool {
    succeeds { backend throws(SQLError) in
        let (given, schema) = (pointer.pointee, Bytes(c: pointer.pointee.schema))
        let change = SchemaChange(
            in: try backend.transaction(on: ClusterAccess(given.cluster)),
            at: Stamp(current: command))
        var old: TypeRecord?
        if let text = given.record { old = try TypeRecord(Bytes(c: text)) }
        if let definition = given.definition {
            let (record, isChanged) = try change.defineType(
                Bytes(c: definition), replacing: old, in: schema, isRename: given.is_rename)
            pointer.pointee.record = try exported(record.text)
            pointer.pointee.is_changed = isChanged
        } else if let old, given.is_drop {
            pointer.pointee.is_changed = try change.dropType(old, in: schema)
        } else if let old {
            try change.useType(old, in: schema)
        }
    }
}
