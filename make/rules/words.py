"""Calls and words that do not belong into the code, or into its pure targets."""

from .shape import TYPE
from .source import File, Rule, lines_with

#: In these folders and targets everything is a value, or a function of its arguments.
PURE = {
    "Protocols", "Node", "Simulation", "SQLSession", "Base", "JSONBytes", "JSONPatches",
    "QuerySyntax", "Telemetry", "Failpoints",
}
#: The pure targets that measure, or handle the numbers of users. In the others a float could decide
#: something that two nodes must decide alike.
WITH_FLOATS = {
    "API", "QueryEngine", "Simulation", "SQLSession", "JSONBytes", "Telemetry", "Failpoints",
}


def is_pure(file: File) -> bool:
    return file.folder in PURE or file.target in PURE


def impure_call(file: File) -> list[int]:
    """A pure target has no clock, thread or randomness. Take it as an argument."""
    pattern = r"""(?x)
        \b(?: (?:Date|UUID)\(
            | (?: ContinuousClock | SuspendingClock | DispatchTime | SystemRandomNumberGenerator
                | ProcessInfo | Task | Thread | async | await | actor | Mutex | Atomic | NSLock
                | pthread_\w+ )\b )
        | \.(?: randomElement\(\) | shuffled?\(\) | random\((?![^)]*using:) )"""
    return lines_with(pattern, file.code) if is_pure(file) else []


def impure_import(file: File) -> list[int]:
    """A pure target imports neither Foundation nor the system."""
    modules = r"Foundation\w*|Dispatch|Synchronization|NIO\w*|Logging"
    # That file needs memcmp.
    if file.path != "Sources/Common/Base/CompareBytes.swift":
        modules += "|Glibc|Darwin|Musl"
    return lines_with(rf"import (?:\w+ )?(?:{modules})\b", file.code) if is_pure(file) else []


def floating_point(file: File) -> list[int]:
    """Decisions use integers, so that all nodes decide alike."""
    pattern = r"\b(?:Double|Float|Float32|Float64|CGFloat)\b"
    decides = is_pure(file) and file.target not in WITH_FLOATS
    return lines_with(pattern, file.code) if decides else []


def unstable_hash(file: File) -> list[int]:
    """This hash differs from run to run. Use a Fingerprint."""
    # That file only feeds another Hasher.
    decides = is_pure(file) and file.path != "Sources/Common/Base/LongHash.swift"
    return lines_with(r"\.hashValue\b|\bHasher\(\)", file.code) if decides else []


def unfinished_work(file: File) -> list[int]:
    """Finish the work, or remove it."""
    phrases = "stub(?:bed|s)?|for now|not yet implemented|unimplemented|placeholder"
    return lines_with(rf"\b(?:TODO|FIXME|XXX|HACK|WIP|(?i:{phrases}))\b", file.text)


def dropped_error(file: File) -> list[int]:
    """Handle the error. Only a try? may drop it, with a comment that says why."""
    if not file.is_source:
        return []
    dropped = [line for line in lines_with(r"\btry\?", file.code) if not file.is_explained(line)]
    return dropped + lines_with(r"\bcatch\b[^{}]*\{\s*\}", file.code)


def forced_try(file: File) -> list[int]:
    """Only tests may use try!."""
    return lines_with(r"\btry!", file.code) if file.is_source else []


def unchecked_sharing(file: File) -> list[int]:
    """Say in a comment why the unchecked sharing is safe."""
    found = lines_with(r"@unchecked Sendable|nonisolated\(unsafe\)", file.code)
    return [line for line in found if file.is_source and not file.is_explained(line)]


def wide_access(file: File) -> list[int]:
    """Use package access instead of public, open and @testable, except in the library."""
    if file.target == "MartletClient":
        return []
    kinds = "func|struct|class|enum|let|var|init|protocol|import|extension|typealias"
    pattern = rf"(?<![\w.])(?<!@_exported )(?:public|open) +(?:\w+ +)*(?:{kinds})\b|@testable"
    return lines_with(pattern, file.code) if file.is_swift else []


def range_tombstone(file: File) -> list[int]:
    """With insertion hints, a range tombstone corrupts a memtable (facebook/rocksdb#5118)."""
    return lines_with(r"\brocksdb_\w*delete_range|->DeleteRange\(", file.code)


def printing(file: File) -> list[int]:
    """Only the command line prints."""
    if file.is_script or file.target in (None, "martlet", "martlet-sim", "Subcommands"):
        return []
    return lines_with(r"(?<![.\w])(?<!case )(?:print|debugPrint|dump|puts|printf)\(", file.code)


def machine_path(file: File) -> list[int]:
    """This path exists only on one machine."""
    return lines_with(r"(?<!\w)/(?:work|root|opt/swift|home/(?!ann\b))\b|\.pyenv", file.text)


def foundation_process(file: File) -> list[int]:
    """Start programs with ProcessSupport. Foundation's Process can miss their end, and hang."""
    is_test = file.path.startswith("Tests/")
    return lines_with(r"(?<![\w.])Process(?:\(|\.run\()", file.code) if is_test else []


def command_line(file: File) -> list[int]:
    """Use ProgramArguments. CommandLine is empty if a preloaded library has set a variable."""
    return lines_with(r"\bCommandLine\.", file.code) if file.is_source else []


def vague_name(file: File) -> list[int]:
    """Name the type after what it is."""
    return lines_with(TYPE + r"(?=[A-Z])\w*(?:Manager|Helpers?|Utils?|Impl)\b", file.code)


RULES: list[Rule] = [
    impure_call, impure_import, floating_point, unstable_hash, unfinished_work, dropped_error,
    forced_try, unchecked_sharing, wide_access, printing, machine_path, foundation_process,
    command_line, vague_name, range_tombstone,
]
