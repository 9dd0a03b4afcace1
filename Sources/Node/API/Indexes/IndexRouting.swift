/// `/v1/indexes`: each request is one command for the table of region 1.
internal import Base
internal import Commands
internal import JSONBytes
internal import QueryEngine
internal import QuerySyntax
internal import Replication
internal import Transactions

extension Router {
    static func indexes(
        _ route: Route, _ request: Request, _ fields: Fields, _ tail: ArraySlice<UInt8>
    ) throws(Problem) -> Operation {
        let change: IndexChange =
            switch request.method {
            case _ where route == .indexes: .list
            case .put: .declare(try bounded(definition(of: tokenName(tail), in: request)))
            case .delete: .remove(try tokenName(tail))
            default: .show(try tokenName(tail))
            }
        var answer = AnswerFormat(.indexes(change))
        answer.isPretty = try fields.isPretty()
        return .commands(CommandRequest(commands: [.index(.table(change))], answer: answer))
    }

    private static func bounded(_ definition: IndexDefinition) throws(Problem) -> IndexDefinition {
        var json = JSONWriter()
        json.write(definition)
        guard json.bytes.count > Limits.indexDefinitionBytes else { return definition }
        throw Problem(
            .invalidArgument,
            "The definition has \(json.bytes.count) bytes as JSON, and may have "
                + "\(Limits.indexDefinitionBytes). Shorten its prefix, names, paths or constants.",
            limit: Limits.indexDefinitionBytes, actual: json.bytes.count)
    }

    private static func definition(
        of name: String, in request: Request
    ) throws(Problem) -> IndexDefinition {
        guard name != QueryText.noIndex else {
            throw .mistake(
                .invalidArgument, at: "name",
                "In a query, index=none asks for a scan. Choose another name.")
        }
        let allowed = FieldNames(.prefix, .prefixBase64, .columns, .conditions, .perFolder, .unique)
        return try readBody(request, allowed: allowed) { (_, fields) throws(Problem) in
            guard let prefix = try fields.bytes(.prefix), prefix.count <= Limits.indexPrefixBytes
            else {
                throw fields.mistake(
                    .invalidArgument, fields.given(.prefix),
                    "Required, with at most \(Limits.indexPrefixBytes) bytes, as in \"users/\". "
                        + "\"\" stands for all keys.")
            }
            try fields.refuseVariable(
                in: prefix, advice: "End the prefix before it, and set per_folder.")
            let columns = try fields.indexColumns()
            let conditions = try fields.indexConditions()
            let isPerFolder = try fields.flag(.perFolder) == true
            let isUnique = try fields.flag(.unique) == true
            do throws(QueryMistake) {
                return try IndexDefinition(
                    name: name, prefix: Key(prefix), columns: columns, where: conditions,
                    isPerFolder: isPerFolder, isUnique: isUnique)
            } catch {
                throw fields.problem(error)
            }
        }
    }
}

extension Fields {
    fileprivate func indexColumns() throws(Problem) -> [IndexColumn] {
        try objects(.columns, FieldNames(.name, .type, .path, .descending)) {
            (each) throws(Problem) in try each.indexColumn()
        }
    }

    fileprivate func indexConditions() throws(Problem) -> [IndexCondition] {
        let allowed = FieldNames(.name, .type, .path, .operation, .value, .values)
        try refuseManyConstants(in: .conditions, advice: "Name fewer.")
        return try objects(.conditions, allowed) { (each) throws(Problem) in
            let condition = try each.condition(on: .name)
            return IndexCondition(try each.indexColumn(), condition.operation, condition.constants)
        }
    }

    /// An index is often declared before its first row, so no query could report a missing column.
    private func indexColumn() throws(Problem) -> IndexColumn {
        let column = try column()
        if try bytes(.path) ?? column.name == column.name, ColumnPath.isSuspect(column.name) {
            throw mistake(
                .invalidArgument, .name,
                "Would be the name of a member, with all its signs and spaces. Write a nested "
                    + "member as profile.email or tags.0. If that name is meant, give it as the "
                    + "path \(PointerParts.pointer(to: [column.name]).cited).")
        }
        return IndexColumn(
            name: column.name, type: column.type, path: column.path,
            isDescending: try flag(.descending) == true)
    }
}
