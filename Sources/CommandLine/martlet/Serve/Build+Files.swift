/// The files that the C compiler has embedded in the program.
internal import API
internal import Base
private import COpenAPI
private import CPage

extension Build {
    static var files: EmbeddedFiles {
        func copy(_ start: UnsafePointer<UInt8>, _ count: Int) -> Bytes {
            Bytes(UnsafeBufferPointer(start: start, count: count))
        }
        var page: [String: Bytes] = [:]
        for file in (0..<cpage_count()).map(cpage_at) {
            page[String(cString: file.name)] = copy(file.bytes, file.count)
        }
        let (yaml, json) = (copenapi_yaml(), copenapi_json())
        return EmbeddedFiles(
            contractYAML: copy(yaml.bytes, yaml.count), contractJSON: copy(json.bytes, json.count),
            page: page)
    }
}
