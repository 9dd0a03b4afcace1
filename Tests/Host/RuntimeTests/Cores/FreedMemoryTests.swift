// Memory that is freed in the middle of an arena, which glibc alone would keep forever.
import Glibc
import ProcessSupport
import Runtime
import Testing

@Suite struct FreedMemoryTests {
    private static let blockBytes = 512 << 10

    private func isResident(_ block: UnsafeMutableRawPointer) -> Bool {
        let middle = Int(bitPattern: block) + Self.blockBytes / 2
        let page = UnsafeMutableRawPointer(bitPattern: middle - middle % Int(getpagesize()))
        var flags: UInt8 = 0
        return mincore(page, 1, &flags) == 0 && flags & 1 == 1
    }

    @Test func freePagesBetweenUsedOnesGoBackToTheSystem() async throws {
        FreedMemory.beginKeeping()
        func block() throws -> UnsafeMutableRawPointer {
            memset(try #require(malloc(Self.blockBytes)), 1, Self.blockBytes)
        }
        let pairs = try (0..<64).map { _ in (freed: try block(), used: try block()) }
        defer { for pair in pairs { free(pair.used) } }
        for pair in pairs { free(pair.freed) }
        // Other threads may use some of them again. The pause follows the size of the last trim.
        try await waitUntil("a trim", within: .seconds(300)) {
            pairs.count { isResident($0.freed) } < pairs.count / 2
        }
        #expect(pairs.allSatisfy { isResident($0.used) })
    }
}
