"""Headless Chromium, driven through the WebDriver protocol of Debian's chromedriver."""

import base64
import os
import shutil
import signal
import subprocess

from harness import free_port, send, until

FLAGS = [
    "--headless",
    # The sandbox does not start as root or in a container. The browser sees only the test's nodes.
    "--no-sandbox",
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
    "--no-proxy-server",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-dev-shm-usage",
    "--disable-gpu",
]
# The page replaces or covers elements while it refreshes.
TRANSIENT = {"stale element reference", "element click intercepted", "element not interactable"}
FIND = """
    const [selector, text] = arguments;
    return [...document.querySelectorAll(selector)].find((element) =>
        !element.matches(":disabled") && (text === null || element.textContent === text));
"""


class DriverError(Exception):
    pass


class Browser:
    def __init__(self, folder):
        port = free_port()
        self.url = f"http://127.0.0.1:{port}"
        self.session = ""
        log = folder / "chromedriver.log"
        with log.open("w") as output:
            self.process = subprocess.Popen(
                ["chromedriver", f"--port={port}"],
                stdout=output,
                stderr=output,
                env={**os.environ, "HOME": str(folder)},
                start_new_session=True,
            )

        def has_started():
            assert self.process.poll() is None, log.read_text()
            return "started successfully" in log.read_text()

        self.downloads = folder / "downloads"
        options = {
            "binary": shutil.which("chromium"),
            "args": [*FLAGS, f"--user-data-dir={folder / 'profile'}"],
            "prefs": {"download.default_directory": str(self.downloads)},
        }
        wanted = {"goog:chromeOptions": options, "goog:loggingPrefs": {"browser": "SEVERE"}}
        try:
            until(has_started, "chromedriver listens")
            session = self.send("/session", {"capabilities": {"alwaysMatch": wanted}})
            self.session = f"/session/{session['sessionId']}"
            self.resize(1280, 900)
        except BaseException:
            self.close()
            raise

    def close(self):
        """Ends the driver together with the browser, which is in its process group."""
        os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()

    def send(self, path, body=None):
        response = send(self.url, "GET" if body is None else "POST", self.session + path, body)
        value = response.json()["value"]
        if response.status != 200:
            raise DriverError(value["error"], value["message"])
        return value

    def emulate(self, command, **parameters):
        self.send("/goog/cdp/execute", {"cmd": f"Emulation.{command}", "params": parameters})

    def resize(self, width, height):
        self.emulate(
            "setDeviceMetricsOverride",
            width=width,
            height=height,
            deviceScaleFactor=1,
            mobile=False,
        )

    def set_scheme(self, scheme):
        features = [{"name": "prefers-color-scheme", "value": scheme}]
        self.emulate("setEmulatedMedia", features=features)

    def screenshot(self):
        return base64.b64decode(self.send("/screenshot"))

    def open(self, url):
        self.send("/url", {"url": url})

    def run(self, script, *arguments):
        return self.send("/execute/sync", {"script": script, "args": arguments})

    def texts(self, selector):
        script = "return [...document.querySelectorAll(arguments[0])].map((e) => e.textContent)"
        return self.run(script, selector)

    def wait(self, selector, condition):
        """Waits until one element contains a string, or all texts equal a list or pass a test."""

        def holds():
            texts = self.texts(selector)
            if isinstance(condition, str):
                return any(condition in text for text in texts)
            return condition(texts) if callable(condition) else texts == condition

        self.until(holds, f"{selector} shows {condition}")

    def until(self, condition, what):
        try:
            until(condition, what, pause=0.05)
        except AssertionError as error:
            text, log = self.texts("body")[0][:3000], self.send("/se/log", {"type": "browser"})
            raise AssertionError(f"{error}; the log has {log[-3:]}, the page {text}") from None

    def act(self, selector, text, action):
        def has_acted():
            element = self.run(FIND, selector, text)
            try:
                if element:
                    action(f"/element/{next(iter(element.values()))}")
            except DriverError as error:
                if error.args[0] not in TRANSIENT:
                    raise
                return False
            return element

        self.until(has_acted, f"{selector} {text or ''} can be used")

    def click(self, selector, text=None):
        self.act(selector, text, lambda element: self.send(f"{element}/click", {}))

    def type(self, selector, text):
        """Replaces the content of an input: Control and A, then the text."""
        keys = {"text": f"\ue009a\ue000{text}"}
        self.act(selector, None, lambda element: self.send(f"{element}/value", keys))

    def errors(self):
        """Uncaught exceptions and violations of the security policy since the last call."""
        entries = self.send("/se/log", {"type": "browser"})
        return [entry["message"] for entry in entries if entry["source"] != "network"]
