// Random raw requests on a few keys, for comparing many regions with one.
import API
import Base

struct RawRequestDraw {
    static let keys = [
        "a", "a/", "a/a", "a/b", "a/b/c", "a0", "b", "b/a", "b/b", "b/c", "c", "d/a", "e",
    ]

    var generator: SeededGenerator
    var deletesRanges = false

    mutating func number(_ count: Int) -> Int { Int.random(in: 0..<count, using: &generator) }
    mutating func key() -> String { Self.keys[number(Self.keys.count)] }

    mutating func request() -> (method: Method, target: String, body: String?) {
        let (start, end) = bounds()
        let range = ["start=\(start)&end=\(end)", "start=\(start)", "prefix=\(start)", "end=z"][
            number(4)]
        switch number(6) {
        case 0: return (.get, "/v1/raw/count?\(range)", nil)
        case 1, 2:
            let options = "limit=\(1 + number(7))&reverse=\(number(2) == 0)"
            return (.get, "/v1/raw/scan?\(range)&\(options)\(["", "&delimiter=/"][number(2)])", nil)
        case 3:
            let isDry = !deletesRanges || number(2) == 0
            let body = #"{"start":"\#(start)","end":"\#(end)","dry_run":\#(isDry)}"#
            return (.post, "/v1/raw/delete-range", body)
        default:
            let operations = (0...number(12)).map { _ in operation() }.joined(separator: ",")
            return (.post, "/v1/raw/batch", #"{"ops":[\#(operations)]}"#)
        }
    }

    private mutating func bounds() -> (String, String) {
        let (first, second) = (key(), key())
        return (min(first, second), first == second ? "z" : max(first, second))
    }

    private mutating func operation() -> String {
        let (start, end) = bounds()
        let range = #""start":"\#(start)","end":"\#(end)""#
        switch number(12) {
        case 0, 1: return #"{"op":"get","key":"\#(key())"}"#
        case 2: return #"{"op":"scan",\#(range),"limit":3}"#
        case 3: return #"{"op":"delete","key":"\#(key())","return_previous":true}"#
        case 4 where deletesRanges: return #"{"op":"delete_range",\#(range)}"#
        case 5, 6: return #"{"op":"increment","key":"\#(key())","delta":1}"#
        default: return #"{"op":"put","key":"\#(key())","value":"\#(number(100))"}"#
        }
    }
}
