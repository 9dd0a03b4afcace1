// Commands and options of other databases lead to a suggestion of the right ones.
import Foundation
import ProcessSupport
import Testing

@Suite struct FamiliarWordsTests {
    @Test(arguments: [
        ("set a b", "unknown command set. Did you mean kv put?", "kv put a b"),
        ("rm a", "unknown command rm. Did you mean kv delete?", "kv delete a"),
        ("remove remove", "Did you mean kv delete?", "kv delete remove"),
        ("ls users/", "Did you mean kv scan?", "kv scan users/"),
        (
            "dump all.bak --url db1", "Each key space has its own",
            "kv export --url db1 > kv.ndjson && martlet raw export --url db1 > raw.ndjson"
        ),
        ("snapshot all.bak", "Did you mean backup?", "backup all.bak"),
        ("token delete a", "unknown command delete. Did you mean revoke?", "token revoke a"),
        ("index drop a", "Did you mean remove?", "index remove a"),
        ("index ls", "Did you mean list?", "index list"),
        ("index get a", "unknown command get\n", "index --help"),
        ("help ls", "Did you mean kv scan?", "help kv scan"),
        ("doctor --port 80", "'--port'. Did you mean '--listen'?", "doctor --listen 127.0.0.1:80"),
        (
            "doctor --host=::1 --cores 2 --port 80", "'--host'. Did you mean '--listen'?",
            "doctor --cores 2 --listen [::1]:80"
        ),
        ("doctor --host localhost", "Did you mean '--listen'?", "doctor --listen 127.0.0.1:7171"),
        ("raw get a --host db1", "Did you mean '--url'?", "raw get a --url http://db1:7171"),
        ("raw get a --endpoints=db1,db2", "Did you mean '--url'?", "raw get a --url=db1,db2"),
        ("raw put a b --ex 60", "'--ex'. Did you mean '--ttl'?", "raw put a b --ttl 60"),
        ("config show --port 80", "'--listen'?", "config show --listen 127.0.0.1:80"),
    ]) func theRightWordIsNamed(_ command: String, _ fact: String, _ advice: String) throws {
        let words = command.split(separator: " ").map(String.init)
        let outcome = try Program(arguments: words).run()
        #expect(outcome.status == 64)
        #expect(outcome.messages.contains(fact), "\(outcome.messages)")
        #expect(outcome.messages.hasSuffix("     try: martlet \(advice)\n"), "\(outcome.messages)")
    }

    /// An option is only suggested where it exists.
    @Test func otherCommandsHaveOtherOptions() throws {
        let outcome = try Program("version", "--host", "x").run()
        #expect(!outcome.messages.contains("Did you mean"), "\(outcome.messages)")
    }
}
