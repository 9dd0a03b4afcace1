// Which bodies an event loop leaves to another thread.
import API
import Base
import Testing

@Suite struct LargeBodyTests {
    @Test(arguments: [
        ("/v1/batch", true), ("/v1/raw/batch", true), ("/v1/txn?pretty=true", true),
        ("/v1/commit", true), ("/v1/entry", true), ("/v1/kv/a", false), ("/v1/raw/kv/a", false),
    ])
    func largeJSONIsParsedOnAnotherThread(target: String, isJSON: Bool) {
        let body = Bytes(repeating: 0x20, count: Limits.transactionBytesParsedInline)
        var request = Request(method: .post, target: Bytes(target.utf8), body: body)
        #expect(!request.isLargeTransaction)
        request.body?.append(0x20)
        #expect(request.isLargeTransaction == isJSON)
    }
}
