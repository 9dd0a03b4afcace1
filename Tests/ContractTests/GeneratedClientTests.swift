// Calls every operation with a generated client, including keys that clients tend to alter.
import Foundation
import ProcessSupport
import Testing

@Suite struct GeneratedClientTests {
    /// Debian has no Swift 6, so this client is only generated.
    @Test func theSettingsForSwiftAreTaken() throws {
        let said = try Tool.succeed(
            Tool.python(
                tool: "openapi-generator-cli", "generate", "--config", "codegen/swift6.yaml",
                "--input-spec", "openapi.yaml", "--output", "/nowhere", "--dry-run"),
            within: .seconds(120))
        #expect(said.contains("Generating with dryRun=true"), "\(said)")
        #expect(!said.contains("ERROR"), "\(said)")
    }

    @Test func everyOperationWithHostileKeys() throws {
        try RecordedNode.run(everyOperation: true, "--enable-failpoints") { node in
            let client = try Self.generate("python", in: node.folder)
            let said = try Tool.succeed(
                Tool.python("client.py", client, node.url), within: .seconds(120))
            #expect(said.hasSuffix("service\n"), "\(said)")
            let versioned = try Tool.succeed(
                Tool.python("client_versioned.py", client, node.url), within: .seconds(60))
            #expect(versioned.hasSuffix("undo\n"), "\(versioned)")
            let regions = try Tool.succeed(
                Tool.python("client_regions.py", client, node.url), within: .seconds(60))
            #expect(regions == "regions\n")
            let backups = try Tool.succeed(
                Tool.python("client_backups.py", client, node.url), within: .seconds(60))
            #expect(backups == "backups\n")
            let queries = try Tool.succeed(
                Tool.python("client_queries.py", client, node.url), within: .seconds(60))
            #expect(queries == "queries\n")
            let address = "127.0.0.1:\(try freePort())"
            let serve = ["serve", "--data-dir", "second", "--listen", address]
            let second = try Program(arguments: serve + ["--join", node.url])
                .in(node.folder).start()
            defer { second.kill() }
            _ = try second.readyURL()
            let placement = try Tool.succeed(
                Tool.python("client_placement.py", client, node.url), within: .seconds(120))
            #expect(placement == "placement\n")
            // This comes last, because requests need a token afterwards.
            let tokens = try Tool.succeed(
                Tool.python("client_tokens.py", client, node.url), within: .seconds(60))
            #expect(tokens == "tokens\n")
        }
    }

    /// Compiled against the generator's own archive, which contains the JSON library.
    @Test func aTransferInJava() throws {
        try RecordedNode.run { node in
            let client = try Self.generate("java", in: node.folder)
            let archive = try #require(Self.generatorArchive)
            let classes = node.folder.appending(path: "classes").path
            try Tool.succeed(
                Tool.system(
                    "javac", package: "default-jdk-headless", "-nowarn", "-proc:none",
                    "-implicit:class", "-d", classes, "-cp", archive, "-sourcepath",
                    "\(client)/src/main/java:Tests/Contract/java",
                    "Tests/Contract/java/Transfer.java"
                ).in(Tool.root),
                within: .seconds(120))
            let said = try Tool.succeed(
                Tool.system(
                    "java", package: "default-jdk-headless", "-cp", "\(classes):\(archive)",
                    "Transfer", node.url),
                within: .seconds(60))
            #expect(said == "transferred\n")
        }
    }

    @Test func aTransferInGo() throws {
        try RecordedNode.run { node in
            let client = try Self.generate("go", in: node.folder)
            let source = Tool.root.appending(path: "Tests/Contract/go/transfer.go").path
            // The client needs only the standard library, so nothing may be downloaded.
            let go = try Tool.system("go", package: "golang-go", "run", source, node.url)
                .with("HOME", node.folder.path).with("PATH", "/usr/bin:/bin")
                .with("GOPROXY", "off").with("GOTOOLCHAIN", "local")
            let said = try Tool.succeed(go.in(URL(filePath: client)), within: .seconds(300))
            #expect(said == "transferred\n")
        }
    }

    @Test func aTransferInTypeScript() throws {
        try RecordedNode.run { node in
            let client = URL(filePath: try Self.generate("typescript-fetch", in: node.folder))
            try FileManager.default.copyItem(
                at: Tool.root.appending(path: "Tests/Contract/typescript/transfer.ts"),
                to: client.appending(path: "src/transfer.ts"))
            let compiler = try Tool.system("tsc", package: "node-typescript")
            try Tool.succeed(
                compiler.with("PATH", "/usr/bin:/bin").in(client), within: .seconds(300))
            let said = try Tool.succeed(
                Tool.system("node", package: "nodejs", "dist/transfer.js", node.url).in(client),
                within: .seconds(60))
            #expect(said == "transferred\n")
        }
    }

    @Test func everyLanguageOfTheSettingsIsTestedHere() throws {
        let folder = Tool.root.appending(path: "codegen").path
        let names = try FileManager.default.contentsOfDirectory(atPath: folder)
        let languages = names.filter { $0.hasSuffix(".yaml") }.map { String($0.dropLast(5)) }
        #expect(languages.sorted() == ["go", "java", "python", "swift6", "typescript-fetch"])
    }

    /// - Returns: the folder of the client.
    private static func generate(_ language: String, in folder: URL) throws -> String {
        let client = folder.appending(path: "client").path
        try Tool.succeed(
            Tool.python(
                tool: "openapi-generator-cli", "generate", "--config", "codegen/\(language).yaml",
                "--input-spec", "openapi.yaml", "--output", client, "--global-property",
                "apis,models,supportingFiles,apiTests=false,modelTests=false,"
                    + "apiDocs=false,modelDocs=false"),
            within: .seconds(120))
        return client
    }

    private static var generatorArchive: String? {
        let libraries = Tool.root.appending(path: ".venv/lib")
        let versions = try? FileManager.default.contentsOfDirectory(atPath: libraries.path)
        return versions?.lazy.map {
            libraries.appending(
                path: "\($0)/site-packages/openapi_generator_cli/openapi-generator.jar"
            )
            .path
        }.first(where: FileManager.default.fileExists)
    }
}
