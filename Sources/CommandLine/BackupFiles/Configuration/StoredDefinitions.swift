/// Spells a stored index or quota so that a request declares it with the meaning that it had.
///
/// Listings and backups have definitions as they are stored. A request reads a name with a dot as a
/// path and a leading slash as a JSON Pointer, and refuses a variable in a prefix.
internal import API
internal import Base
internal import CommandSupport
internal import QuerySyntax

extension AnswerValue {
    var asRequest: AnswerValue {
        guard case .object(let members) = self else { return self }
        return .object(members.map(\.asRequest))
    }

    fileprivate var asRequestedColumn: AnswerValue {
        guard case .object(var members) = self else { return self }
        let column = AnswerObject(members)
        let (name, stored) = (column.bytes("name") ?? [], column.bytes("path"))
        guard let path = ColumnPath.written(of: name, stored: stored), path != stored else {
            return self
        }
        members.removeAll { $0.name == "path" }
        return .object(members + [AnswerMember(name: "path", value: .text(path))])
    }
}

extension AnswerMember {
    fileprivate var asRequest: AnswerMember {
        switch (name, value) {
        case ("prefix", .text(let prefix)) where Key(prefix).apparentVariable != nil:
            AnswerMember(name: "prefix_base64", value: .text(Base64.encode(prefix)))
        case ("columns", .list(let columns)), ("where", .list(let columns)):
            AnswerMember(name: name, value: .list(columns.map(\.asRequestedColumn)))
        default: self
        }
    }
}
