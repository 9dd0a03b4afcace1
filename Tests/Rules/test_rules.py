"""Each rule of make/rules catches its fault, and spares what only looks like it."""

import pytest
from rules import documents, layers, shape, words
from rules.source import File, Project

PURE, HOST = "Sources/Protocols/Replication/File.swift", "Sources/Host/Runtime/File.swift"
SCRIPT, TEST = "Sources/Python/martlet/file.py", "Tests/Protocols/ReplicationTests/File.swift"


def function(lines, head="func f(a: Int)"):
    return head + " {\n" + "    a += 1\n" * (lines - head.count("\n") - 2) + "}\n"


CAUGHT = [
    (shape.line_length, PURE, "é" * 101),
    (shape.file_length, PURE, "x\n" * 401),
    (shape.function_length, PURE, function(71)),
    (shape.function_length, PURE, "struct S {\n" + function(71) + "\n}"),
    (shape.function_length, PURE, function(71, "init(a: Int)")),
    (shape.function_length, PURE, function(71, "func f(\n    a: Int\n) -> Int")),
    (shape.opening_comment, PURE, "import Base\n"),
    (shape.opening_comment, PURE, "// not a doc comment\n"),
    (shape.opening_comment, TEST, "import Testing\n"),
    (shape.opening_comment, PURE, ""),
    (shape.opening_comment, "Sources/C/shim.h", "#pragma once\n"),
    (shape.opening_comment, SCRIPT, "import json\n"),
    (shape.opening_comment, "Sources/SQL/install.sql", "# No comment in SQL.\n"),
    (shape.type_like_module, PURE, "package struct Replication {}"),
    (shape.type_like_module, PURE, "enum Replication {}"),
    (words.vague_name, HOST, "final class ConnectionManager {}"),
    (words.vague_name, HOST, "enum StringUtils {}"),
    (words.impure_call, PURE, "let now = ContinuousClock().now"),
    (words.impure_call, PURE, "let x = Int.random(in: 0...3)"),
    (words.impure_call, PURE, "let x = keys.shuffled()"),
    (words.impure_call, PURE, "let x = keys.randomElement()"),
    (words.impure_call, PURE, "func f() async {}"),
    (words.impure_call, PURE, "actor A {}"),
    (words.impure_call, PURE, "Task { f() }"),
    (words.impure_call, PURE, "let m = Mutex(0)"),
    (words.impure_call, PURE, "let d = Date()"),
    (words.impure_call, PURE, "let d = \"\\(Date())\""),
    (words.command_line, HOST, "let words = CommandLine.arguments"),
    (words.impure_import, PURE, "import Foundation"),
    (words.impure_import, PURE, "package import FoundationEssentials"),
    (words.impure_import, PURE, "internal import NIOCore"),
    (words.impure_import, PURE, "private import Glibc"),
    (words.floating_point, PURE, "let ratio: Double = 0.5"),
    (words.unstable_hash, PURE, "let slot = key.hashValue % 4"),
    (words.unfinished_work, TEST, "// TODO: the rest"),
    (words.unfinished_work, HOST, "/// A stub."),
    (words.unfinished_work, HOST, "return 0  // For now."),
    (words.dropped_error, HOST, "try? file.close()"),
    (words.dropped_error, HOST, "do { try f() } catch {}"),
    (words.dropped_error, HOST, "do {\n    try f()\n} catch {\n}\n"),
    (words.dropped_error, HOST, "} catch let error as E {\n    // ignored\n}"),
    (words.forced_try, HOST, "let x = try! f()"),
    (words.range_tombstone, HOST, "rocksdb_writebatch_delete_range_cf(batch)"),
    (words.unchecked_sharing, HOST, "final class A: @unchecked Sendable {}"),
    (words.unchecked_sharing, HOST, "nonisolated(unsafe) var a = 0"),
    (words.wide_access, PURE, "public struct A {}"),
    (words.wide_access, PURE, "public static func f() {}"),
    (words.wide_access, TEST, "@testable import Base"),
    (words.printing, HOST, "print(\"here\")"),
    (words.machine_path, TEST, "let root = \"/work/" + "trees\""),
    (words.foundation_process, TEST, "let shell = Process()"),
]
SPARED = [
    (shape.line_length, PURE, "é" * 100),
    (shape.file_length, PURE, "x\n" * 400),
    (shape.function_length, PURE, function(70)),
    (shape.function_length, PURE, "protocol P {\nfunc f()\n}\nextension P {\n" + "x\n" * 99 + "}"),
    (shape.function_length, PURE, "func f() { let a = \"{{{\" /* { */ }  // {\n" + "x\n" * 99),
    (shape.opening_comment, TEST, "// What it is.\n"),
    (shape.opening_comment, ".ci/run", "#!/bin/sh\n"),
    (shape.opening_comment, SCRIPT, "\"\"\"What it is.\"\"\"\n"),
    (shape.opening_comment, "Sources/SQL/install.sql", "-- What it is.\n"),
    (words.vague_name, SCRIPT, "# Like the class ContextManager."),
    (words.printing, SCRIPT, "    >>> print(value)"),
    (shape.type_like_module, PURE, "struct ReplicationTable {}"),
    (words.vague_name, HOST, "struct Utility {}"),
    (words.impure_call, HOST, "let now = ContinuousClock().now"),
    (words.impure_call, PURE, "// reads no Date() and no Task"),
    (words.impure_call, PURE, "let text = \"Date() async\""),
    (words.impure_call, PURE, "let x = Int.random(in: 0...3, using: &g)"),
    (words.impure_call, PURE, "Int.random(\n    in: 0...3,\n    using: &g)"),
    (words.impure_call, PURE, "let candidate = f()"),
    (words.impure_import, HOST, "import Foundation"),
    (words.impure_import, "Sources/Common/Base/CompareBytes.swift", "private import Glibc"),
    (words.floating_point, "Sources/Common/Telemetry/File.swift", "let ratio: Double = 0.5"),
    (words.unstable_hash, PURE, "func hash(into hasher: inout Hasher) {}"),
    (words.unfinished_work, HOST, "let stubborn = 1  // for nowhere"),
    (words.dropped_error, TEST, "try? f()"),
    (words.dropped_error, HOST, "let entry: Entry? = f()"),
    (words.dropped_error, HOST, "// Closing twice is no harm.\ntry? f()"),
    (words.dropped_error, HOST, "try? f()  // Closing twice is no harm."),
    (words.dropped_error, HOST, "do { try f() } catch { log(error) }"),
    (words.unchecked_sharing, HOST, "// One thread only.\nclass A: @unchecked Sendable {}"),
    (words.wide_access, PURE, "package struct A { var publicName = 1 }"),
    (words.printing, "Sources/CommandLine/martlet/File.swift", "print(\"here\")"),
    (words.printing, HOST, "fingerprint(key)"),
    (words.machine_path, PURE, "// from network/work/ to /v1/raw/kv"),
    (words.machine_path, PURE, "/home/ann/martlet-data"),
    (words.foundation_process, TEST, "#expect(processExitsWith: .success)"),
]


@pytest.mark.parametrize("rule, path, text", CAUGHT)
def test_caught(rule, path, text):
    assert list(rule(File(path, text))) != []


@pytest.mark.parametrize("rule, path, text", SPARED)
def test_spared(rule, path, text):
    assert list(rule(File(path, text))) == []


def test_every_rule_is_applied_and_catches_something():
    assert {rule for rule, _, _ in CAUGHT} == {*shape.RULES, *words.RULES}


def test_strings_and_comments_are_no_code():
    text = 'a /* b /* c */ d */ e "f \\" \\(g("h")) i" j // k\n'
    file = File(PURE, text + '#"l \\#(m) \\(n)"# o """\np "q" \\(r)\n""" s')
    assert "".join(filter(str.isalpha, file.code)) == "aegjmors"
    assert "".join(filter(str.isalpha, file.comments)) == "bcdk"
    assert list(map(len, file.code.split("\n"))) == list(map(len, file.lines))


def messages(checks, texts):
    return [message for check in checks for message in check(Project(texts))]


PICTURE = """
## Folders
│ Host │ Simulator │
│    Protocols     ├────────┐
├──────────────────┤ Client │
│          Common           │
"""


def test_a_folder_may_import_what_is_underneath_it_in_the_picture():
    assert layers.picture(Project({"ARCHITECTURE.md": PICTURE})) == {
        "Host": {"Protocols", "Common"},
        "Simulator": {"Protocols", "Common"},
        "Protocols": {"Common"},
        "Client": {"Common"},
        "Common": set(),
    }


def test_a_wrong_layout_is_caught():
    texts = {
        "Package.swift": """
            library("Base"), library("Attic"),
            library("Raw", [nio("NIOCore"), "Raft", .product(name: "Base", package: "x")]),
            .target(name: "Raft", dependencies: ["Base"]),
            add(in: "Tests/Support", library("Suite", ["Raft"]))""",
        "ARCHITECTURE.md": PICTURE + "## Targets\n| | `Base`, `Raft`, `Raw`, `Gone` | `Attic` |",
        "Sources/Common/Base/A.swift": "import struct Raw.Twin",
        "Sources/Protocols/Raw/A.swift": "package import Raft\nstruct Twin {}",
        "Sources/Protocols/Raft/A.swift": "// import Base\npackage enum Twin {}",
        "Sources/Host/Runtime/A.swift": "import Base\nimport Glibc\nimport Raft",
        "Sources/Simulator/Simulation/A.swift": "internal import Runtime",
        "Sources/Attic/A.swift": "",
        "Tests/Protocols/RawTests/A.swift": "import Runtime",
        "Tests/RaftTests/A.swift": "",
        "notes.txt": "<" * 7 + " HEAD",
    }
    assert messages(layers.CHECKS, texts) == [
        "notes.txt: Move it into one of the existing folders.",
        "ARCHITECTURE.md: Its picture and the folders of Sources differ in Attic.",
        "ARCHITECTURE.md: Its picture and the folders of Sources differ in Client.",
        "Tests/RaftTests: Move it into the folder that its subject has in Sources.",
        "Sources/Common/Base/A.swift: Raw is in Protocols, which is not under Common.",
        "Sources/Protocols/Raw/A.swift: Move what it shares with Raft into a target below both.",
        "Sources/Simulator/Simulation/A.swift: Runtime is in Host, which is not under Simulator.",
        "Package.swift: Declare Raft before Raw, which depends on it.",
        "Package.swift: Raft declares Base, and does not import it.",
        "ARCHITECTURE.md: Its targets and those of Package.swift differ in Gone.",
        "ARCHITECTURE.md: Its targets and those of Package.swift differ in Attic.",
        "Sources: 2 types are named Twin. A name has one meaning.",
        "notes.txt: Finish the merge.",
    ]


def test_a_dependency_that_compiles_too_much_is_caught():
    manifest = """
        .target(name: "CPage"), library("API", ["CPage"]), library("Messages", ["API"]),
        library("Shards", ["Messages"]), library("Peers"), program("martlet", ["CPage", "API"])
    """
    assert messages([layers.recompilation], {"Package.swift": manifest}) == [
        "Package.swift: API depends on CPage. Let the program pass it in.",
        "Package.swift: Shards depends on API. Move what it needs below both.",
    ]


def test_a_reference_to_nothing_is_caught():
    texts = {
        "ARCHITECTURE.md": "`File.begin` `File.brew` `ReadRule` `NoType` `File.swift` `docs/none`",
        documents.BUGS: "\n| 1 | A bug. |",
        PURE: "struct ReadRule { func begin() }\n// ARCHITECTURE.md, none.md, rows 1 and 500",
        SCRIPT: "# Skips row 7.\nhalf = size // len('other.md')",
    }
    missing = [message.split()[-1][:-1] for message in messages(documents.CHECKS, texts)]
    assert missing == ["File.brew", "NoType", "docs/none", "none.md", "500"]
