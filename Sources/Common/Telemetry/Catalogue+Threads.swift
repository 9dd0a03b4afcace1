/// The metrics that show which threads limit a node.

extension Metric {
    package static let loopCPU = Metric(
        "martlet_loop_cpu_seconds_total", .counter, unit: .seconds, labels: ["core"],
        help: "CPU time of each event loop.")
    package static let threadCPU = Metric(
        "martlet_thread_cpu_seconds_total", .counter, unit: .seconds, labels: ["pool"],
        help: "CPU time of all threads of a pool.")
    package static let threadCount = Metric(
        "martlet_threads", .gauge, labels: ["pool"], help: "Threads of a pool.")

    static let threads = [loopCPU, threadCPU, threadCount]
}
