/// Asks a node about the token of this command.
///
/// Only this request reveals that a cluster ignores tokens. It counts against the rate of a token,
/// so commands that send a single request do without it.
internal import API
internal import Base
package import HTTPCore

extension NodeClient {
    /// Returns the response, whatever its status. Warns if the cluster has no tokens.
    package func askForOwnToken() async throws(CommandFailure) -> ClientResponse {
        let response = try await exchange("GET", Bytes("/v1/token".utf8))
        if response.status == 404,
            ServerProblem(response).code == ProblemCode.tokenNotFound.rawValue
        {
            warnOfIgnored(
                ["the token file": hasToken],
                "on a cluster without tokens, where every client may do everything",
                advice: command("token create root --role admin", because: "turns tokens on"))
        }
        return response
    }
}
