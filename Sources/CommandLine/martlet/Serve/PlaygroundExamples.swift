/// The data and the light load of a playground, so that its page has something to show.
///
/// It is a small shop, written through the public API. Orders and sessions expire, so the data
/// stays small however long the playground runs.
internal import Base
internal import Glibc
internal import HTTP
internal import Terminal

struct PlaygroundExamples {
    private let clients: [HTTPClient]
    private var generator = SeededGenerator(seed: 1)

    /// The first keys of regions, in ascending order: region 1 keeps the upper half of each split.
    private static let splits = ["accounts/m", "config/", "orders/", "products/", "sessions/"]
    private static let customers = ["ada", "edsger", "grace", "leslie", "nancy", "tony"]
    private static let products = ["binoculars", "birdbath", "feeder", "field-guide", "nest-box"]
    /// The pause between two visits, each of which sends about five requests.
    private static let pause = Duration.milliseconds(100)
    /// The number of visits from one peak of the load to the next.
    private static let visitsPerWave = 400
    /// A request of the setup is tried this often, with the pause, while leaders change.
    private static let attemptsMax = 100

    private struct Refusal: Error, CustomStringConvertible {
        let description: String
    }

    /// Runs until its task is cancelled. A failure ends the examples, but not the playground.
    static func run(on urls: [String]) async {
        do {
            var examples = PlaygroundExamples(
                clients: try urls.map { HTTPClient(try Origin.parse($0).origin) })
            try await examples.prepare()
            for number in 1... { try await examples.visit(number) }
        } catch {
            guard !Task.isCancelled else { return }
            writeLine("the examples have stopped, the nodes still run: \(error)", to: STDERR_FILENO)
        }
    }

    private init(clients: [HTTPClient]) { self.clients = clients }

    private func prepare() async throws {
        for (index, name) in Self.products.enumerated() {
            let product = #"{"name":"\#(name)","cents":\#(1900 + 750 * index),"in_stock":true}"#
            try await insist(Self.put("/v1/kv/products/\(name)", product))
        }
        for name in Self.customers { try await insist(Self.put("/v1/kv/accounts/\(name)", "1000")) }
        // Three versions, for the history.
        for (cents, hasReviews) in [(5000, false), (5000, true), (3500, true)] {
            let features = #"{"reviews":\#(hasReviews),"gift_cards":false}"#
            let shop = #"{"currency":"EUR","free_shipping_from":\#(cents),"features":\#(features)}"#
            try await insist(Self.put("/v1/kv/config/shop", shop))
        }
        for key in Self.splits {
            try await insist(Self.post("/v1/regions/1/split", #"{"space":"kv","key":"\#(key)"}"#))
        }
    }

    /// Sends the request to one node after the other, because only the leader accepts a split.
    private func insist(_ request: ClientRequest) async throws {
        var refusal = ""
        for attempt in 0..<Self.attemptsMax {
            let response = try await send(request, turn: attempt)
            if response.status < 300 { return }
            refusal = response.text
            try await Task.sleep(for: Self.pause)
        }
        throw Refusal(description: refusal)
    }

    /// A customer looks at products, and may order or pay. A refused request is not repeated: the
    /// page counts it, and the user may have caused it on purpose.
    private mutating func visit(_ number: Int) async throws {
        let half = Self.visitsPerWave / 2
        let interest = 1 + 6 * abs(number % Self.visitsPerWave - half) / half
        let (customer, product) = (pick(Self.customers), pick(Self.products))
        var requests = (0..<interest).map { _ in
            ClientRequest("GET", "/v1/kv/products/\(pick(Self.products))")
        }
        if generator.chance(1, in: 2) {
            requests.append(Self.put("/v1/kv/sessions/\(customer)?ttl_seconds=60", product))
        }
        if generator.chance(UInt64(interest), in: 12) {
            let order = #"{"customer":"\#(customer)","product":"\#(product)"}"#
            requests.append(Self.put("/v1/kv/orders/\(100_000 + number)?ttl_seconds=600", order))
        }
        if generator.chance(1, in: 4) {
            let steps = [(customer, -5), (pick(Self.customers), 5)].map { name, delta in
                #"{"op":"increment","key":"accounts/\#(name)","delta":\#(delta)}"#
            }
            requests.append(Self.post("/v1/txn", #"{"then":[\#(steps.joined(separator: ","))]}"#))
        }
        for request in requests { _ = try await send(request, turn: number) }
        try await Task.sleep(for: Self.pause)
    }

    /// The first token ends the examples, because each refusal would be a line of the audit log.
    private func send(_ request: ClientRequest, turn: Int) async throws -> ClientResponse {
        let response = try await clients[turn % clients.count].send(request)
        guard ![401, 403].contains(response.status) else {
            throw Refusal(description: "they have no token; for more load, run martlet bench")
        }
        return response
    }

    private mutating func pick(_ names: [String]) -> String {
        names[Int.random(in: names.indices, using: &generator)]
    }

    private static func put(_ target: String, _ value: String) -> ClientRequest {
        ClientRequest("PUT", target, body: Bytes(value.utf8))
    }

    private static func post(_ target: String, _ json: String) -> ClientRequest {
        let type = ClientHeader("content-type", "application/json")
        return ClientRequest("POST", target, headers: [type], body: Bytes(json.utf8))
    }
}
