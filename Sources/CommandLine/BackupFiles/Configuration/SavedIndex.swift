/// The definition of an index, from the member `indexes` of a backup or of `GET /v1/indexes`.
package import Base
package import CommandSupport
internal import Terminal

package struct SavedIndex: Hashable, Sendable {
    /// Its name, and the body of the request that declares it.
    package let item: SavedConfiguration.Item
    package let keys: KeyRange
    package let isUnique: Bool
    /// The definition as an element of the member `indexes` of a backup.
    let json: String

    private static let progress = ["state", "built_ratio", "violations"]

    package static func all(of server: NodeClient) async throws(CommandFailure) -> [SavedIndex] {
        all(in: try await server.listing("indexes"))
    }

    static func all(in objects: [AnswerObject]) -> [SavedIndex] {
        objects.filter { $0.text("state") != "removing" }.map { object in
            let members = object.members.filter { !progress.contains($0.name) }
            let body = AnswerValue.object(members.filter { $0.name != "name" })
            return SavedIndex(
                item: .init(name: object.text("name") ?? "", json: body.asRequest.encoded),
                keys: KeyRange(prefix: Key(object.bytes("prefix") ?? [])),
                isUnique: object.flag("unique") == true, json: AnswerValue.object(members).encoded)
        }
    }
}

extension JSONObject {
    mutating func add(indexes: [SavedIndex]) {
        addRaw("indexes", "[\(indexes.map(\.json).joined(separator: ","))]")
    }
}
