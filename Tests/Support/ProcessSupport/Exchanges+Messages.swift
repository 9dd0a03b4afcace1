// Answers as the clients and the gateways of tests have them, noted for the contract.
package import API
private import Base
package import HTTP

extension Exchanges {
    /// An answer that no front has sent.
    package static func note(_ request: Request, _ response: Response) {
        func sent(_ name: HeaderName) -> String {
            request.headers.fields.filter { $0.name == name }
                .map { String(decoding: $0.value, as: UTF8.self) }.joined(separator: ",")
        }
        var fields = response.fields.map {
            (name: $0.name.rawValue, value: String(decoding: $0.value, as: UTF8.self))
        }
        if let type = response.contentType { fields.append(("content-type", type.rawValue)) }
        note(
            request.method.name, String(decoding: request.target, as: UTF8.self),
            accept: sent(.accept), acceptEncoding: sent(.acceptEncoding), status: response.status,
            fields: fields, body: request.method == .head ? [] : response.body)
    }
}

extension HTTPClient {
    /// A client whose timeouts follow MARTLET_PATIENCE.
    package static func patient(
        _ origin: Origin, options: ClientOptions = ClientOptions()
    ) -> HTTPClient {
        var options = options
        options.connectTimeout = Patience.scaled(options.connectTimeout)
        options.responseTimeout = Patience.scaled(options.responseTimeout)
        return HTTPClient(origin, options: options)
    }

    /// Sends it, and notes what is answered.
    package func ask(_ request: ClientRequest) async throws(ClientError) -> ClientResponse {
        let response = try await send(request)
        func sent(_ name: String) -> String {
            request.headers.filter { $0.name.lowercased() == name }.map(\.value)
                .joined(separator: ",")
        }
        Exchanges.note(
            request.method, String(decoding: request.target, as: UTF8.self),
            accept: sent("accept"), acceptEncoding: sent("accept-encoding"),
            status: response.status, fields: response.headers.map { ($0.name, $0.value) },
            body: response.body)
        return response
    }
}
