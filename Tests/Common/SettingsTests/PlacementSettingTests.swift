// The settings of a node that concern the placement of regions.
import Settings
import Testing

@Suite struct PlacementSettingTests {
    @Test func theyComeFromFlagsVariablesAndTheFile() throws {
        let file = try SettingsFile(path: "m.toml", text: "replicas = 3\nlabel = [\"zone=c\"]")
        let settings = try ServeSettings(
            LayeredSettings(
                flags: [.capacity: ["2TiB"]], environment: ["MARTLET_LABEL": "zone=a, rack=7"],
                file: file))
        #expect(settings.replicas == 3 && settings.capacityBytes == 2 << 40)
        #expect(settings.labels == ["zone": "a", "rack": "7"])
    }

    @Test(arguments: [
        (SettingName.replicas, ["0"]), (.replicas, ["8"]), (.capacity, ["1MiB"]),
        (.label, ["zone"]), (.label, ["zone="]), (.label, ["a=b=c"]), (.label, ["zone=a b"]),
        (.label, ["zone=a", "zone=b"]), (.label, (0...8).map { "l\($0)=a" }),
        (.label, ["zone=" + String(repeating: "a", count: 64)]),
    ])
    func invalidValuesAreRefused(name: SettingName, texts: [String]) {
        #expect(throws: SettingsError.self) {
            try ServeSettings(LayeredSettings(flags: [name: texts], environment: [:], file: nil))
        }
    }
}
