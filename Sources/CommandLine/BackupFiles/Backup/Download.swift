/// Receives a backup from any node, checks it, and writes it.
///
/// A backup writes a block only when its checksum has arrived. After a failure it asks any node for
/// the rest behind that block, so its output is one valid file, also in a pipe.
package import API
package import Base
package import CommandSupport
internal import HTTPCore
internal import MartletClient
internal import Settings
internal import Terminal

/// Where a `Download` writes.
package protocol BackupSink: AnyObject {
    var showsProgress: Bool { get }
    /// After a failure that may pass, the download goes on behind these bytes, so the sink has to
    /// keep them.
    func write(_ bytes: Bytes) async throws(CommandFailure)
}

package struct Download {
    private let server: NodeClient
    /// The parameters for what is not written yet.
    private var query: [String]
    /// The file that this one has to follow.
    private let base: (file: BackupFile, header: BackupHeader)?
    private let output: any BackupSink
    private var reader = BackupReader(readsEntries: false)
    private var line: ProgressLine

    package init(
        server: NodeClient, query: [String], base: (file: BackupFile, header: BackupHeader)?,
        output: any BackupSink
    ) {
        self.server = server
        self.query = query
        self.base = base
        self.output = output
        line = ProgressLine(isWanted: output.showsProgress)
    }

    /// - Parameter expectsLimits: see `Outage`.
    package mutating func run(
        expectsLimits: Bool = false
    ) async throws(CommandFailure) -> BackupReader.Progress {
        var outage = Outage(of: .transfer, at: server, expectsLimits: expectsLimits)
        while true {
            do throws(CommandFailure) {
                defer { line.clear() }
                try await receiveRest(&outage)
                return reader.checked
            } catch {
                reader.rewind()
                try await outage.wait(after: error)
            }
        }
    }

    private mutating func receiveRest(_ outage: inout Outage) async throws(CommandFailure) {
        let request = ClientRequest("GET", server.target("backup", query), timeout: server.timeout)
        var response = try await server.stream(request)
        let refusal: ClientResponse?
        do { refusal = try await response.refusal() } catch { throw await server.explain(error) }
        if let refusal { throw ServerProblem(refusal).failure(of: server, json: false) }
        var unwritten = Bytes()
        while !reader.checked.isComplete {
            let before = reader.checked.byteCount
            let bytes: Bytes?
            do { bytes = try await response.nextBytes() } catch {
                throw await server.explain(error)
            }
            unwritten += bytes ?? []
            let damage = take(bytes)
            let count = reader.checked.byteCount - before
            if count > 0 {
                if before == 0 { try checkChain() }
                try await output.write(Bytes(unwritten[..<count]))
                unwritten.removeFirst(count)
                outage.end()
                let size = ByteSize(bytes: reader.checked.byteCount)
                line.show("\(counted(reader.checked.entryCount)) saved, \(size)")
            }
            guard let damage, !reader.checked.isComplete else { continue }
            let fact = "\(server.origin) has sent an invalid backup: \(damage.detail)"
            throw CommandFailure(
                Diagnosis(
                    .error, damage.code.rawValue, TextTable.printable(fact),
                    advice: "ask a node without a proxy in between"), .unreachable)
        }
    }

    /// - Parameter bytes: nil at the end of the response.
    /// - Returns: what is wrong behind the blocks that were checked.
    private mutating func take(_ bytes: Bytes?) -> Problem? {
        do throws(Problem) {
            reader.append(bytes ?? [])
            while let block = try reader.next() {
                query = ["cursor=\(percentEncoded(block.cursor ?? ""))"]
            }
            if bytes == nil { try reader.finish() }
            return nil
        } catch {
            return error
        }
    }

    private func checkChain() throws(CommandFailure) {
        guard let base, let header = reader.checked.header,
            let cause = header.obstacle(toFollowing: base.header)
        else { return }
        throw CommandFailure(
            Diagnosis(
                .error, ProblemCode.backupChain.rawValue,
                "the backup could not be restored after \(base.file.name): \(cause)",
                advice: "give the options of that backup, or take a full one without --since"),
            .dataWrong)
    }
}
