// `make install` and `make deb` put a program that runs, its manual page, completions, unit and
// settings where a Debian system looks for them. Installing the package itself needs a network.
import Foundation
import ProcessSupport
import Testing

@Suite(.serialized) struct InstallTests {
    private static let make =
        "make -C '\(Tool.root.path)' PROGRAM='\(Program.binary.path)' 'DESTDIR='\"$PWD/root\""

    @Test func everythingIsWhereASystemLooksForIt() throws {
        try withFolder { folder in
            try Tool.shell("\(Self.make) install >/dev/null", in: folder)
            let root = folder.appending(path: "root")
            func text(_ path: String) throws -> String {
                try String(contentsOf: root.appending(path: path), encoding: .utf8)
            }
            var program = Program("version")
            program.executable = root.appending(path: "usr/local/bin/martlet")
            #expect(try program.run().text.hasPrefix("Martlet "))
            let unit = try text("usr/local/lib/systemd/system/martlet.service")
            let command = "/usr/local/bin/martlet serve --config /etc/martlet/martlet.toml"
            #expect(unit.contains("\nExecStart=\(command)\n"))
            let completions = [
                "usr/local/share/bash-completion/completions/martlet": "complete ",
                "usr/local/share/zsh/site-functions/_martlet": "#compdef martlet",
                "etc/fish/completions/martlet.fish": "complete -c 'martlet'",
            ]
            for (path, line) in completions { #expect(try text(path).contains(line), "\(path)") }
            let manual = root.appending(path: "usr/local/share/man/man1/martlet.1.gz").path
            for command in ["transfer\\-leader", "martlet kv undo"] {
                try Tool.shell("zcat '\(manual)' | grep -qF '\(command)'", in: folder)
            }
        }
    }

    @Test func settingsThatWereChangedStay() throws {
        try withFolder { folder in
            let file = folder.appending(path: "root/etc/martlet/martlet.toml")
            try Tool.shell("\(Self.make) install >/dev/null", in: folder)
            let shipped = try String(contentsOf: file, encoding: .utf8)
            #expect(shipped.contains("data_dir = \"/var/lib/martlet\""))
            try Data("cores = 1\n".utf8).write(to: file)
            try Tool.shell("\(Self.make) install >/dev/null", in: folder)
            #expect(try String(contentsOf: file, encoding: .utf8) == "cores = 1\n")
        }
    }

    @Test func thePackageNamesTheLibrariesThatTheProgramNeeds() throws {
        try withFolder { folder in
            let file = folder.appending(path: "martlet.deb").path
            // Uncompressed, which saves the test half a minute.
            try Tool.shell(
                "DPKG_DEB_COMPRESSOR_TYPE=none \(Self.make) deb DEB='\(file)' >/dev/null",
                in: folder)
            let control = try Tool.system("dpkg-deb", package: "dpkg", "-f", file, "Depends").run()
            for library in ["libc6", "libssl3", "libcurl4"] {
                #expect(control.text.contains(library), "\(control.text)")
            }
            let list = try Tool.system("dpkg-deb", package: "dpkg", "-c", file).run().text
            for path in ["usr/bin/martlet", "etc/martlet/martlet.toml", "man1/martlet.1.gz"] {
                #expect(list.contains("\(path)\n"), "\(list)")
            }
        }
    }
}
