/// A query returns what the model computes from the rows at its version, with any index and with
/// none. No index hides a row whose wrong type would fail a scan.
struct QueryResults {
    let rows: RowReplay

    func violations(in jobs: [QueryJob]) -> [Violation] {
        jobs.compactMap { job in
            guard let version = job.version, let fault = fault(of: job, at: version) else {
                return nil
            }
            let body = SimJSON.object(job.query.body).written
            return Violation(
                .queries, "\(body) by \(job.usedIndex ?? "scan") at \(version) \(fault)")
        }
    }

    private func fault(of job: QueryJob, at version: UInt64) -> String? {
        let all = rows.rows(in: job.query.keys, at: version)
        let wanted = job.query.result(over: all)
        guard job.hasAllPages ? wanted == job.rows : wanted.starts(with: job.rows) else {
            return "has returned \(job.rows), and the model \(wanted)"
        }
        guard job.hasAllPages, !job.query.isCut || wanted.count < job.query.limit else {
            return nil
        }
        return all.first(where: job.query.mustFail).map { "has missed a wrong type in \($0.key)" }
    }
}
