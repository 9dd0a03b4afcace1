/// Prints the result of a query as a line of JSON, and again whenever it differs.
///
/// The first run fails like any other command. Afterwards it waits for the cluster without a limit.
package import Base
internal import HTTPCore
internal import MartletClient
internal import Settings

package struct QueryFollower {
    private let server: NodeClient
    private let bounds: [String]

    /// - Parameter bounds: the parameters that name the keys of the query.
    package init(of bounds: [String], at server: NodeClient) {
        (self.bounds, self.server) = (bounds, server)
    }

    /// Returns when the output is closed.
    /// - Parameter query: returns the bodies of all pages.
    package func run(_ query: (_ isFirst: Bool) async throws -> [Bytes]) async throws {
        var followed = FollowedRows()
        var outage = Outage(of: .waiting, at: server)
        while true {
            do {
                let start = ContinuousClock.now
                let pages = try await query(followed.version == nil).map(page)
                outage.end()
                if let new = followed.note(pages, after: .now - start, at: .now) { show(new) }
            } catch var failure as CommandFailure {
                if failure.isOne(of: FollowedRows.lostHistoryCodes) { failure.status = .tryAgain }
                try await outage.wait(after: failure)
                continue
            }
            try await Task.sleep(until: followed.pauseEnd)
            guard try await waitForCommit(after: followed.version) else { return }
        }
    }

    private func page(_ body: Bytes) throws -> Client.RowPage {
        do { return try Client.RowPage(body) } catch {
            throw CommandFailure(
                .fault, "answer_unreadable", "\(server.origin) sent no page of rows",
                advice: "curl -v \(server.origin)/")
        }
    }

    private func show(_ result: Client.QueryResult) {
        var line = Bytes(#"{"version":"\#(result.version)","rows":["#.utf8)
        // Stored JSON may have line breaks, but only between its tokens.
        line += result.rows.map(\.bytes).joined(separator: ",".utf8).filter {
            $0 != 0x0A && $0 != 0x0D
        }
        emit(line + "]}\n".utf8)
    }

    /// Returns false if the output was closed first.
    private func waitForCommit(after version: Client.Version?) async throws -> Bool {
        var feed = WatchFeed(
            bounds + ["keys_only=true"], since: version?.description, hasBegun: true, at: server)
        while !WatchFeed.isOutputClosed {
            do throws(CommandFailure) {
                if try await feed.next().isCommit { return true }
            } catch {
                guard error.isOne(of: FollowedRows.gapCodes) else { throw error }
                return true
            }
        }
        return false
    }
}

extension CommandFailure {
    fileprivate func isOne(of codes: [String]) -> Bool { codes.contains(diagnosis?.code ?? "") }
}
