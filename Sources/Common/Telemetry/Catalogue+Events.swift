/// The metrics of the history of events, and of traces.

extension Metric {
    package static let events = Metric(
        "martlet_events_total", .counter, labels: ["level"],
        help: "Events of this node, including those of which the history keeps only the count.")
    package static let eventsDropped = Metric(
        "martlet_events_dropped_total", .counter,
        help: "Events that could not be written to the history, because the disk failed or hung.")
    package static let loopStalls = Metric(
        "martlet_event_loop_stalls_total", .counter,
        help: "Times that an event loop did not respond for more than 300 ms.")
    package static let loopLongestBusy = Metric(
        "martlet_loop_longest_busy_seconds", .gauge,
        help: "The longest CPU time of an event loop between two polls, since the start.")
    package static let loopLargestStep = Metric(
        "martlet_loop_largest_step_work", .gauge,
        help: "The most counted work in one step of an event loop, since the start.")
    package static let spansExported = Metric(
        "martlet_spans_exported_total", .counter, help: "Spans that the collector has accepted.")
    package static let spansDropped = Metric(
        "martlet_spans_dropped_total", .counter, labels: ["reason"],
        help:
            "Spans beyond the limits of the rate or the queue, or that the collector did not take."
    )

    static let eventsAndTraces = [
        events, eventsDropped, loopStalls, loopLongestBusy, loopLargestStep, spansExported,
        spansDropped,
    ]
}
