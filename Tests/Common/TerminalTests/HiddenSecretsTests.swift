// What is removed from messages, and what has to stay.
import Terminal
import Testing

@Suite struct HiddenSecretsTests {
    @Test(arguments: [
        ("a mlt_0123456789abcdef0, mlp_0123456789abcdef.", "a mlt_***, mlp_***."),
        ("--url http://ann:a/b@c@node:1/ é", "--url http://***@node:1/ é"),
        (#"{"url":"https://ann:x@node"}"#, #"{"url":"https://***@node"}"#),
    ])
    func secretsAreHidden(text: String, shown: String) { #expect(text.hidingSecrets == shown) }

    @Test(arguments: [
        "", "mlt_0a1b… is a secret", "://", "http://node:1 ann@example.org",
        #"{"url":"http://node","key":"ann@example.org"}"#,
    ])
    func otherTextStays(text: String) { #expect(text.hidingSecrets == text) }
}
