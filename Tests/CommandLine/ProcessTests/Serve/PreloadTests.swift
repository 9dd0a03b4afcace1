// Monitoring agents are libraries in LD_PRELOAD, and some set a variable before the program begins.
import Foundation
import ProcessSupport
import Testing

@Suite struct PreloadTests {
    @Test(arguments: [Program.binary, Program.builtFolder.appending(path: "martlet-sim")])
    func aLibraryThatSetsAVariableTakesNoArguments(executable: URL) throws {
        try withFolder { folder in
            let source = """
                #include <stdlib.h>
                __attribute__((constructor)) static void begin(void) { setenv("AGENT", "1", 1); }
                """
            try Data(source.utf8).write(to: folder.appending(path: "agent.c"))
            try Tool.shell("cc -shared -fPIC -o agent.so agent.c", in: folder)
            var program = Program("--no-such-option")
                .with("LD_PRELOAD", folder.appending(path: "agent.so").path)
            program.executable = executable
            let outcome = try program.run()
            #expect(outcome.status == 64, "\(outcome.text)")
            #expect(outcome.messages.contains("'--no-such-option'"), "\(outcome.messages)")
        }
    }
}
