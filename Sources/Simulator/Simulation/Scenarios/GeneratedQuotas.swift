/// Scenarios in which a quota is exceeded at a random step of a commit, before a random fault.
///
/// The usual checkers require that the commit is atomic and leaves no lock. The quota has to stay
/// exceeded whatever fails, and a write has to pass again after its removal.
internal import Base

package enum GeneratedQuotas {
    package static func text(seed: UInt64) -> String {
        var generator = SeededGenerator(seed: seed)
        func any(_ choices: String...) -> String {
            choices[Int(generator.next() % UInt64(choices.count))]
        }
        // Store 4 leads the keys, store 1 leads region 1, and store 2 coordinates.
        return """
            set seed \(seed)
            set cores \(any("1", "2"))
            set part-keys 1
            set replicas 3
            cluster 3 spare 1
            join 4
            await placed
            move kv:a from 1 to 4
            await placed
            lead 1 of system
            lead 4 of kv:a
            txn a=1 at 1
            await answers
            txn a1=2, b=3, a2=4\(any("", " as K")) at 2
            await step \(any("prewrite 0", "prewrite 1", "prewrite 2", "commit 0", "commit 1"))
            pause 2
            quota set a 1 at \(any("1", "3", "4"))
            run 50
            \(any("resume 2", "crash 2\nstart 2"))
            await answers
            run 2500
            \(any("cut 4 > 1", "crash 4", "crash 1", "partition 1 | 2 3 4", "crash 3"))
            run 2500
            quota list at 2
            expect a exceeded
            heal
            start 1
            start 3
            start 4
            run 4500
            txn a3=5 at \(any("1", "2", "3", "4"))
            await answers
            expect quota_exceeded
            txn scan .. at 2
            await answers
            locks
            expect locks: 0
            quota remove a at 3
            run 50
            txn a3=6 at 4
            await answers
            expect written
            """
    }
}
