// The stored form of a foreign key, and what a commit sends for it.
import Base
import SQLSession
import Testing

struct ForeignKeyTests {
    static let stored = """
        {"id":"k","name":"link","child":"users","columns":["id"],"parent":"users",\
        "parent_columns":["id"],"parent_key":"users_pkey","on_update":"a","on_delete":"c",\
        "deferrable":true,"valid":true}
        """

    func table(_ keys: String) throws -> Table {
        try Users.table(replacing: #""foreign_keys":[]"#, with: #""foreign_keys":[\#(keys)]"#)
    }

    @Test func aKeyReplacesOnlyTheUnenforcedOneOfItsName() throws {
        let expected = try table(#""old","# + Self.stored)
        let key = try #require(expected.description.foreignKeys.first)
        #expect(key.onDelete == .cascade && key.isDeferrable && !key.isDeferred)
        let old = try table(#""link","old""#)
        let script: [Step] = [.found(nil, text(old.text)), .succeeded(), .succeeded("{}")]
        let change = SchemaChange(in: try ScriptedTransport(script).begin(), at: Stamp())
        #expect(try change.put(key, in: old).text == expected.text)
    }

    @Test(arguments: [
        (#""c""#, #""x""#), (#"["id"]"#, "[]"), (#""columns":["id"]"#, #""columns":["id","born"]"#),
        (#""valid":true"#, #""set_columns":["born"]"#), (#""id":"k","#, ""),
    ])
    func aDamagedKeyIsNotIgnored(old: String, new: String) {
        #expect(state { try table(Self.stored.replacing(old, with: new)) } == "XX001")
    }

    @Test(arguments: [Isolation.readCommitted, .repeatableRead, .serializable])
    func aCommitComparesOnlyTheExistenceOfAParent(isolation: Isolation) throws {
        let (nodes, users) = (ScriptedTransport([.failed(comparison: 2)]), try table(Self.stored))
        let link = try TableLink(id: bytes("k"), child: users, parent: users)
        let transaction = try nodes.begin(isolation)
        try transaction.write(nil, over: Users.row(1), in: users)
        try transaction.buffer.append(.parent(link, link.parentKey([.integer(2)])), at: Stamp())
        #expect(state { try transaction.commit() } == "40001")
        #expect(nodes.requests.first?.list("compare").last == "key=\(Users.key(2)) exists=true")
    }
}
