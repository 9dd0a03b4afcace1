// The samples of gperftools, and the names of functions in a profile.
import Base
import Telemetry
import Testing

@Suite struct CPUProfileTests {
    @Test func callersAreLookedUpAtTheirCallsAndEachAddressOnce() throws {
        let words: [UInt64] = [0, 3, 0, 10_000, 0, 5, 3, 100, 100, 201, 1, 2, 300, 201, 0, 1, 0]
        let bytes = words.withUnsafeBytes { Bytes($0) }
        let profile = try #require(CPUProfile(gperftools: bytes + "maps".utf8))
        var asked: [UInt64] = []
        _ = profile.pprof(start: WallTime(milliseconds: 0), duration: .zero) {
            asked.append($0)
            return "name"
        }
        #expect(asked == [100, 200, 300])
        for count in bytes.indices {
            #expect(CPUProfile(gperftools: Bytes(bytes[..<count])) == nil)
        }
    }

    @Test(arguments: [
        ("closure #1 @Sendable () -> () in A.B.(run in _0F)() -> ()", "closure #1 in A.B.run"),
        ("generic specialization <A.B<C>> of A.f<T>(x: [T]) throws(A.E) -> A.R<T>?", "A.f"),
        ("function signature specialization <Arg[2] = [Closure : [A]> of A.f() -> [B : C]", "A.f"),
        ("(extension in A):B.C.size.getter : Swift.Int", "B.C.size.getter"),
        ("rocksdb::List<char const*>::Find(int) const", "rocksdb::List::Find"),
        ("static A.< infix(A, A) -> Swift.Bool", "static A.< infix(A, A) -> Swift.Bool"),
    ])
    func aNameLosesItsTypes(_ name: String, _ short: String) {
        #expect(CPUProfile.shorten(name) == short)
    }
}
