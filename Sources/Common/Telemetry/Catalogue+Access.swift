/// The metrics of access control. No label contains a token. `martlet_errors_total` counts the
/// refusals.

extension Metric {
    package static let tokens = Metric(
        "martlet_tokens", .gauge, help: "Tokens in this node's copy.")
    package static let tokensEnforced = Metric(
        "martlet_tokens_enforced", .gauge, help: "1 if requests to this node need a token.")
    package static let tokenCopyAge = Metric(
        "martlet_token_copy_age_seconds", .gauge, unit: .seconds,
        help: "Time since region 1 last confirmed this node's copy of the tokens.")
    package static let jwtVerifications = Metric(
        "martlet_jwt_verifications_total", .counter, labels: ["result"],
        help: "Verifications of JWTs that were not known yet, by result.")
    package static let keyFetches = Metric(
        "martlet_jwt_key_fetches_total", .counter, labels: ["result"],
        help: "Fetches of an issuer's keys, by result: ok or failed.")
    package static let keySourcesFailing = Metric(
        "martlet_jwt_key_sources_failing", .gauge,
        help: "Key sets whose last fetch has failed. Only the leader of region 1 fetches.")

    static let access = [
        tokens, tokensEnforced, tokenCopyAge, jwtVerifications, keyFetches, keySourcesFailing,
    ]
}
