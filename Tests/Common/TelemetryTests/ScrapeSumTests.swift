// What the event loop gets to write does not grow with the cores that have reported.
import Telemetry
import Testing

@Suite struct ScrapeSumTests {
    @Test func theSumOfManyCoresHasEachSeriesOnce() {
        var core = Scrape()
        core.add(.events, 2, ["warning"])
        core.add(.events, 1, ["error"])
        var expected = Scrape()
        expected.add(.events, 63, ["error"])
        expected.add(.events, 126, ["warning"])
        #expect(Scrape(sumOf: Array(repeating: core, count: 63)) == expected)
    }
}
