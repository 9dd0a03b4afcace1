/// The metrics of the cost of requests. A label has the name of a token, never its secret.

extension Metric {
    package static let tokenRequests = Metric(
        "martlet_token_requests_total", .counter, labels: ["token"],
        help: "Requests of each token at this node, including refused ones.")
    package static let tokenWork = Metric(
        "martlet_token_work_total", .counter, labels: ["token"],
        help: "Work that the requests of each token at this node have caused on any store.")
    package static let slowRequests = Metric(
        "martlet_slow_requests_total", .counter,
        help: "Requests that took longer than --slow-request.")

    static let costs = [tokenRequests, tokenWork, slowRequests]
}
