// A node process for the tests of the library, which use only its public declarations.
import Foundation
import MartletClient
import ProcessSupport

let patience = Patience.scaled(.seconds(30))

func withNode(_ options: String..., body: (Client, RunningProgram) async throws -> Void)
    async throws
{
    let folder = try makeFolder()
    defer { try? FileManager.default.removeItem(at: folder) }
    let serve = ["serve", "--data-dir", "data", "--listen", "127.0.0.1:0"]
    let node = try Program(
        arguments: serve + ["--log-level", "info", "--enable-failpoints"] + options
    )
    .in(folder).start()
    defer { node.kill() }
    try await body(try Client([node.readyURL()], timeout: patience), node)
}

/// The error of a call; nil if it succeeds.
func failure<Value>(_ call: () async throws -> Value) async throws -> MartletError? {
    do {
        _ = try await call()
        return nil
    } catch let error as MartletError {
        return error
    }
}

func refusingURL() throws -> String { "http://127.0.0.1:\(try freePort())" }

extension Client {
    func setFailpoint(_ name: String, _ actions: String) async throws {
        try await request("PUT", "/v1/debug/failpoints/\(name)", body: ["actions": actions])
    }

    func metric(_ name: String) async throws -> Int {
        try await request("GET", "/metrics").text.split(separator: "\n")
            .filter { $0.hasPrefix(name + " ") }.compactMap {
                Int($0.split(separator: " ").last ?? "")
            }
            .reduce(0, +)
    }
}
