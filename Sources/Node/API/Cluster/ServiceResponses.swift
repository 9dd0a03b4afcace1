/// Responses about the service itself.
package import Base
internal import JSONBytes
internal import Placement
package import Telemetry
internal import Transactions

/// A request that a gateway answers at once, and that needs no more rights than its route.
package enum ServiceRequest: Hashable, Sendable {
    case limits(pretty: Bool)
    case status(pretty: Bool)
    case root(pretty: Bool)
    case openAPI(OpenAPIForm)
    indirect case page(PageRequest)
    case liveness
    case problem(ProblemCode)
}

package enum OpenAPIForm: Hashable, Sendable {
    case yaml, json
}

extension Response {
    /// Links for the first request of a new user.
    package static func root(version: String, pretty: Bool, requestID: Bytes) -> Response {
        .json(pretty: pretty, requestID: requestID) { json in
            json.beginObject()
            json.member("service", "martlet")
            json.member("version", version)
            json.member("api_version", contractVersion)
            json.name("links")
            json.beginObject()
            json.member("page", Route.page.template)
            json.member("value", Route.value.template)
            json.member("entry", Route.entry.template + "?key=")
            json.member("scan", Route.scan.template + "?prefix=")
            json.member("count", Route.count.template + "?prefix=")
            json.member("batch", Route.batch.template)
            json.member("delete_range", Route.deleteRange.template)
            json.member("touch", Route.touch.template)
            json.member("increment", Route.increment.template)
            json.member("watch", Route.watch.template + "?prefix=")
            json.member("changes", Route.changes.template + "?prefix=&since=")
            json.member("query", Route.query.template + "?select=_key&prefix=")
            json.member("columns", Route.columns.template + "?prefix=")
            json.member("ranges", Route.ranges.template + "?prefix=")
            json.member("current_version", Route.version.template)
            json.member("transaction", Route.transaction.template)
            json.member("undo", Route.undo.template)
            json.member("settings", Route.settings.template)
            json.member("commit", Route.commit.template)
            json.member("open_transactions", Route.begin.template)
            json.member("locks", Route.locks.template)
            json.member("stored_versions", Route.storedVersions.template + "?key=")
            json.writeRawLinks()
            json.member("stores", Route.stores.template)
            json.member("regions", Route.regions.template)
            json.member("moves", Route.moves.template)
            json.member("tokens", Route.tokens.template)
            json.member("own_token", Route.ownToken.template)
            json.member("backup", Route.backup.template)
            json.member("backup_changes", Route.backupChanges.template)
            json.member("restores", Route.restores.template)
            json.member("load", Route.load.template)
            json.member("requests", Route.requests.template)
            json.member("slow_requests", Route.slowRequests.template)
            json.member("sizes", Route.sizes.template)
            json.member("quotas", Route.quotas.template)
            json.member("indexes", Route.indexes.template)
            json.member("events", Route.events.template)
            json.member("log", Route.log.template)
            json.member("report", Route.report.template)
            json.member("profile", Route.profile.template)
            json.member("limits", Route.limits.template)
            json.member("status", Route.status.template)
            json.member("liveness", Route.liveness.template)
            json.member("readiness", Route.readiness.template + "?verbose=true")
            json.member("metrics", Route.metrics.template)
            json.member("problem", Route.problem.template)
            json.member("openapi", Route.openAPIYAML.template)
            json.member("openapi_json", Route.openAPIJSON.template)
            json.endObject()
            json.name("examples")
            json.beginObject()
            json.member("write", "curl -X PUT -d hello HOST/v1/kv/greeting")
            json.member("read", "curl HOST/v1/kv/greeting")
            json.member("list", "curl 'HOST/v1/scan?prefix=g&pretty=true'")
            json.endObject()
            json.endObject()
        }
    }

    package static func status(_ report: NodeReport, pretty: Bool, requestID: Bytes) -> Response {
        .json(pretty: pretty, requestID: requestID) { json in
            json.beginObject()
            json.member("version", report.version)
            json.member("revision", report.revision)
            json.member("node_id", report.nodeID)
            json.member("store_id", "\(report.store)")
            if let leader = report.leader { json.member("leader_store_id", "\(leader)") }
            json.member("started_at", report.startedAt.rfc3339)
            json.member("uptime_seconds", report.uptime.wholeNanoseconds / 1_000_000_000)
            json.member("ready", report.isReady)
            json.name("store")
            json.beginObject()
            json.member("engine", report.engine)
            if let bound = report.memoryBoundBytes { json.member("memory_bound_bytes", bound) }
            json.member("disk_free_bytes", report.diskFreeBytes)
            json.member("disk_capacity_bytes", report.diskCapacityBytes)
            if let id = report.encryptionKeyID { json.member("encryption_key_id", id.hex) }
            json.endObject()
            json.name("checks")
            json.beginArray()
            for check in report.checks {
                json.beginObject()
                json.member("name", check.name)
                json.member("ok", check.isPassing)
                json.member("detail", check.detail)
                json.endObject()
            }
            json.endArray()
            json.endObject()
        }
    }

    package static func liveness(requestID: Bytes) -> Response {
        .text(Bytes("ok\n".utf8), requestID: requestID)
    }

    /// Responds with `ok`, on request with a line for each check, or with a problem that lists the
    /// failed checks.
    package static func readiness(
        _ checks: [HealthCheck], verbose: Bool, requestID: Bytes
    ) -> Response {
        let failing = checks.filter { !$0.isPassing }
        guard failing.isEmpty else {
            let reasons = failing.map(\.detail).joined(separator: "; ")
            return Response(
                Problem(
                    .notReady, "Not ready: \(reasons)",
                    errors: (verbose ? checks : failing).map {
                        Problem.FieldError(
                            pointer: $0.name,
                            detail: ($0.isPassing ? "ok: " : "failing: ") + $0.detail)
                    }),
                requestID: requestID)
        }
        guard verbose else { return .text(Bytes("ok\n".utf8), requestID: requestID) }
        let lines = checks.map { "[+] \($0.name) ok: \($0.detail)\n" }.joined()
        return .text(Bytes((lines + "ok\n").utf8), requestID: requestID)
    }

    /// Has only the names of the checks. Its challenge says that a token would show more (RFC 9110
    /// §11.6.1).
    package static func concealedReadiness(_ checks: [HealthCheck], requestID: Bytes) -> Response {
        let names = checks.map {
            HealthCheck(name: $0.name, isPassing: $0.isPassing, detail: $0.name)
        }
        var response = readiness(names, verbose: false, requestID: requestID)
        response.set(.challenge, challenges)
        return response
    }

    /// - Parameter exposition: the metrics in the requested format.
    package static func metrics(
        _ exposition: Bytes, _ format: ExpositionFormat, requestID: Bytes
    ) -> Response {
        var response = Response(
            status: 200, contentType: format == .openMetrics ? .openMetrics : .prometheus,
            body: exposition)
        response.requestID = requestID
        response.isStorable = false
        response.set(.vary, CommonValues.accept)
        return response
    }

    /// The document to which the `type` of a problem refers.
    package static func explanation(of code: ProblemCode, requestID: Bytes) -> Response {
        .text(
            Bytes(
                ("\(code.rawValue): \(code.title)\nstatus: \(code.status)\nretry: \(code.retry)\n\n"
                    + code.advice + "\n").utf8), requestID: requestID)
    }

    /// The API contract: the file openapi.yaml, or its JSON form.
    package static func openAPI(
        _ form: OpenAPIForm, in files: EmbeddedFiles, requestID: Bytes
    ) -> Response {
        var response =
            switch form {
            case .yaml: Response(status: 200, contentType: .yaml, body: files.contractYAML)
            case .json: Response(status: 200, contentType: .json, body: files.contractJSON)
            }
        // A cache must not give a web page the copy that lacks its CORS fields.
        response.vary(on: .origin)
        response.requestID = requestID
        return response
    }

    /// The generation of the API under `/v1`. Releases only add to it, and clients may compare it.
    private static let contractVersion = "1.0.0"

    private static func text(_ body: Bytes, requestID: Bytes) -> Response {
        var response = Response(status: 200, contentType: .text, body: body)
        response.requestID = requestID
        response.isStorable = false
        return response
    }
}

extension JSONWriter {
    fileprivate mutating func writeRawLinks() {
        member("raw_value", Route.rawValue.template)
        member("raw_entry", Route.rawEntry.template + "?key=")
        member("raw_scan", Route.rawScan.template + "?prefix=")
        member("raw_count", Route.rawCount.template + "?prefix=")
        member("raw_batch", Route.rawBatch.template)
        member("raw_delete_range", Route.rawDeleteRange.template)
        member("raw_compare_and_swap", Route.rawCompareAndSwap.template)
        member("raw_touch", Route.rawTouch.template)
        member("raw_increment", Route.rawIncrement.template)
    }
}
