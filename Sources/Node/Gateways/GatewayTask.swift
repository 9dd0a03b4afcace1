/// Work that takes too long for an event loop. The host runs it on another thread, and passes the
/// result to the gateway, which alone knows its content.
package struct GatewayTask: Sendable {
    package struct Result: Sendable {
        package let content: any Sendable
    }

    private let work: @Sendable () -> any Sendable

    package init(work: @escaping @Sendable () -> any Sendable) { self.work = work }

    package func run() -> Result { Result(content: work()) }
}
