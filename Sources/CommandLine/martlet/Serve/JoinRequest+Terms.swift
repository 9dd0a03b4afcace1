/// Compares the settings of a new node with the cluster that it is about to join.
///
/// The questions precede the join, so a refused node leaves no trace in the cluster or on its disk.
/// They use routes that every release has, and a node asks only those that its settings require.
internal import Base
internal import CommandSupport
internal import HTTP
internal import Settings
internal import Subcommands

extension JoinRequest {
    /// Returns nil if the node may join the cluster of this leader.
    func objection(to leader: HTTPClient, at url: String) async throws(ClientError) -> Answer? {
        if checks.guardedAddress != nil {
            let token = try await leader.send(ClientRequest("GET", "/v1/token"))
            if token.status == 404 {
                return .declined(checks.lackOfTokens(in: "the cluster at \(url)"))
            }
            guard token.status == 200 else { return refusal(token, of: url) }
        }
        if let wanted = settings.replicas {
            let response = try await leader.send(ClientRequest("GET", "/v1/settings"))
            guard let cluster = object(response) else { return refusal(response, of: url) }
            if let count = cluster.number("replica_count"), count != wanted {
                return .declined(checks.replicasDiffer(from: Int(clamping: count)))
            }
        }
        guard settings.encryptionKeyFile == nil, !settings.isPlain else { return nil }
        return try await objectionToPlainStore(leader, url)
    }

    /// A store that does not answer counts as encrypted, because the new node may replace it.
    private func objectionToPlainStore(
        _ leader: HTTPClient, _ url: String
    ) async throws(ClientError) -> Answer? {
        let response = try await leader.send(ClientRequest("GET", "/v1/status"))
        guard let status = object(response) else { return refusal(response, of: url) }
        guard status.object("store")?.text("encryption_key_id") != nil else { return nil }
        // With this field, the leader asks all stores for their condition.
        let accept = ClientHeader("accept", "application/json")
        let list = try await leader.send(ClientRequest("GET", "/v1/stores", headers: [accept]))
        guard let stores = object(list)?.objects("stores") else { return refusal(list, of: url) }
        guard !stores.contains(where: { $0.flag("encrypted") == false }) else { return nil }
        let command = checks.layers.command(changing: .encryptionKeyFile, to: ["store.key"])
        return .declined(
            .encryption(
                code: "encryption_key_missing",
                fact: "the stores at \(url) are encrypted, and this one would write their data "
                    + "in plain text", advice: "\(command)   # or --plain, if that is intended"))
    }

    private func object(_ response: ClientResponse) -> AnswerObject? {
        // The caller reports a body that is no object as the response of another server.
        response.status == 200 ? try? AnswerObject(response.body) : nil
    }
}
