/// The steps of a JSON Patch: those of RFC 6902, and Martlet's five.
internal import Base

extension Client {
    /// A path is a JSON Pointer, such as `/tags/0`. A value always becomes JSON, also a string.
    public struct Step: Sendable {
        private let head: SentObject
        private let value: Bytes?
        /// The date that a `test` expects.
        private(set) var date: ExpectedDate?

        private init(_ name: String, _ path: String, value: Bytes? = nil, from: String? = nil) {
            head = SentObject().with("op", text: name).with("path", text: path)
                .with("from", text: from)
            self.value = value
        }

        /// - Parameter stored: the present value of the key, if a date needs it.
        func fields(for stored: Bytes?) -> SentObject {
            head.with("value", json: date?.spelling(in: stored) ?? value)
        }

        public static func remove(_ path: String) -> Step { Step("remove", path) }

        public static func move(from: String, to path: String) -> Step {
            Step("move", path, from: from)
        }

        public static func copy(from: String, to path: String) -> Step {
            Step("copy", path, from: from)
        }

        /// Sets a member, or inserts an element into an array.
        public static func add(_ path: String, _ value: any Encodable) throws -> Step {
            Step("add", path, value: try ValueCoding.json(value))
        }

        /// Sets a member or an element that exists.
        public static func replace(_ path: String, _ value: any Encodable) throws -> Step {
            Step("replace", path, value: try ValueCoding.json(value))
        }

        /// Lets the patch fail unless the member has this value. A `Date` may have any spelling.
        public static func test(_ path: String, _ value: any Encodable) throws -> Step {
            var step = Step("test", path, value: try ValueCoding.json(value))
            step.date = try ExpectedDate(value, at: path)
            return step
        }

        /// Adds to a number exactly. A missing one becomes the value.
        public static func increment(_ path: String, by value: any Encodable = 1) throws -> Step {
            Step("increment", path, value: try ValueCoding.json(value))
        }

        /// Keeps the lesser number.
        public static func min(_ path: String, _ value: any Encodable) throws -> Step {
            Step("min", path, value: try ValueCoding.json(value))
        }

        /// Keeps the greater number.
        public static func max(_ path: String, _ value: any Encodable) throws -> Step {
            Step("max", path, value: try ValueCoding.json(value))
        }

        /// Adds an element to the end of an array, which may be missing.
        public static func append(_ path: String, _ value: any Encodable) throws -> Step {
            Step("append", path, value: try ValueCoding.json(value))
        }

        /// Removes all elements that equal the value from an array.
        public static func removeElements(_ path: String, _ value: any Encodable) throws -> Step {
            Step("remove_elements", path, value: try ValueCoding.json(value))
        }
    }
}
