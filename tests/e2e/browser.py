# SPDX-License-Identifier: Apache-2.0
"""Drives headless Chromium through W3C WebDriver: navigation, keys, clicks and screenshots."""

import base64
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import urllib.error
import urllib.request

from tests.e2e.machine import TOP
from tests.support.polling import TIMEOUT_S, Timeout, wait_for

KEYS = {"ArrowUp": "\ue013", "ArrowDown": "\ue015", "Enter": "\ue007", "Escape": "\ue00c",
        "Tab": "\ue004", "End": "\ue010", "Home": "\ue011", "ArrowLeft": "\ue012"}
BUTTON_DOWN, BUTTON_UP = ({"type": name, "button": 0} for name in ("pointerDown", "pointerUp"))
TENTATIVE, DAD_FAILED = 0x40, 0x08  # The flags of an IPv6 address.
FLAGS = ["--headless=new", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-sync",
         "--disable-background-networking", "--disable-component-update", "--hide-scrollbars"]
# A request fails if its route does not have one of its parameters. A server would only warn.
CHECK_PARAMETERS = """{
    const routes = %s, send = window.fetch;
    window.fetch = (target, ...others) => {
        const { pathname, searchParams } = new URL(target, location.href);
        const known = routes[pathname.match(/[/]record[/]([^/]+)/)?.[1]];
        if (known && [...searchParams.keys()].some((name) => !known.includes(name))) {
            console.error(`unknown parameter in ${target}`);
            return Promise.reject(new Error("unknown parameter"));
        }
        return send(target, ...others);
    };
}"""


def missing():
    """Return the required programs that are not installed."""
    return [name for name in ("chromium", "chromedriver") if shutil.which(name) is None]


def has_tentative_address():
    """Whether the kernel is still checking a new link-local address for duplicates."""
    table = pathlib.Path("/proc/net/if_inet6")
    rows = [line.split() for line in table.read_text().splitlines()] if table.exists() else []
    return any(row[0].startswith("fe80") and int(row[4], 16) & (TENTATIVE | DAD_FAILED) == TENTATIVE
               for row in rows)


class Browser:
    """Context manager for one browser session."""

    def __init__(self, width=1280, height=800, is_dark=False):
        self.size, self.is_dark = (width, height), is_dark
        self.driver = self.folder = self.base = None

    def start_driver(self):
        """Start chromedriver and return its port. Retry, because it picks a port that is free for
        IPv6 and exits if that port is in use for IPv4."""
        output = ""
        for _ in range(3):
            self.driver = subprocess.Popen(["chromedriver", "--port=0"], stdout=subprocess.PIPE,
                                           stderr=subprocess.DEVNULL, text=True)
            for line in self.driver.stdout:
                output += line
                if port := re.search(r"started successfully on port (\d+)", line):
                    return port.group(1)
            self.driver.communicate()
            if "port not available" not in output:
                break
        raise SystemExit("chromedriver ended:\n" + output)

    def __enter__(self):
        self.folder = tempfile.TemporaryDirectory()
        self.base = "http://127.0.0.1:%s/session" % self.start_driver()
        flags = FLAGS + ["--user-data-dir=" + self.folder.name, "--window-size=%d,%d" % self.size]
        flags += ["--no-sandbox"] if os.geteuid() == 0 else []  # Chromium needs this as root.
        options = {"binary": shutil.which("chromium"), "args": flags}
        made = self.ask("POST", "", {"capabilities": {"alwaysMatch": {
            "browserName": "chrome", "timeouts": {"script": TIMEOUT_S * 1000},
            "goog:chromeOptions": options,
            "goog:loggingPrefs": {"browser": "ALL"}}}})
        self.base += "/" + made["sessionId"]
        routes = subprocess.check_output(
            [sys.executable, os.path.join(TOP, "tools/history_requests.py"), "--list"], text=True)
        self.tell("Page.addScriptToEvaluateOnNewDocument", source=CHECK_PARAMETERS % routes)
        self.look()
        return self

    def __exit__(self, *_):
        try:
            self.ask("DELETE", "")
        finally:
            self.driver.terminate()
            self.driver.wait(timeout=TIMEOUT_S)
            self.driver.stdout.close()
            self.folder.cleanup()

    def ask(self, method, path, body=None):
        data = None if method != "POST" else json.dumps(body or {}).encode()
        request = urllib.request.Request(self.base + path, data, method=method)
        try:
            with urllib.request.urlopen(request, timeout=TIMEOUT_S) as answer:
                return json.load(answer)["value"]
        except urllib.error.HTTPError as error:
            raise SystemExit("%s: %s" % (path, json.load(error)["value"]["message"])) from error

    def tell(self, command, **parameters):
        """Send a DevTools protocol command."""
        return self.ask("POST", "/goog/cdp/execute", {"cmd": command, "params": parameters})

    def look(self, width=None, height=None, is_dark=None):
        """Change the window size or the color scheme."""
        self.size = (width or self.size[0], height or self.size[1])
        self.is_dark = self.is_dark if is_dark is None else is_dark
        self.tell("Emulation.setDeviceMetricsOverride", width=self.size[0], height=self.size[1],
                  deviceScaleFactor=1, mobile=False)
        self.tell("Emulation.setEmulatedMedia", features=[
            {"name": "prefers-color-scheme", "value": "dark" if self.is_dark else "light"}])

    def open(self, url):
        # Chromium aborts its requests when an address appears, even those to the loopback address.
        wait_for("no address is about to appear", lambda: not has_tentative_address())
        self.ask("POST", "/url", {"url": url})

    def run(self, script, *args):
        """Run a JavaScript function body, which may use await, and return its result."""
        return self.ask("POST", "/execute/sync", {
            "script": "return (async function () { %s }).apply(null, arguments)" % script,
            "args": list(args)})

    def wait(self, script, *args):
        """Poll a JavaScript function body until its result is truthy, and return that."""
        every_frame = """
            const look = async function () { %s };
            const end = performance.now() + 5000;
            for (;;) {
                const found = await look.apply(null, arguments);
                if (found || performance.now() > end) { return found; }
                await new Promise((done) => requestAnimationFrame(done));
            }""" % script
        try:
            return wait_for("%s %s" % (script, args), lambda: self.run(every_frame, *args),
                            retry_on=(), pause=lambda _seconds: None)
        except Timeout as timeout:
            raise Timeout("\n".join([str(timeout), self.text(), *self.complaints()])) from None

    def text(self):
        return self.run("return document.body.innerText")

    def wait_for(self, text):
        return self.wait("return document.body.innerText.includes(arguments[0])", text)

    def press(self, *keys):
        """Press keys. Each argument is a name in KEYS, or text to type."""
        actions = [{"type": kind, "value": letter} for key in keys for letter in KEYS.get(key, key)
                   for kind in ("keyDown", "keyUp")]
        self.ask("POST", "/actions", {"actions": [{"type": "key", "id": "keys",
                                                   "actions": actions}]})

    def click(self, selector, text=""):
        """Click the first visible element that matches `selector` and contains `text`."""
        self.wait("""
            const all = [...document.querySelectorAll(arguments[0])];
            const one = all.find((a) => a.offsetParent && a.textContent.includes(arguments[1]));
            one?.click();
            return Boolean(one)""", selector, text)

    def middle(self, selector):
        """The coordinates of the first element that matches."""
        return self.wait("""
            const box = document.querySelector(arguments[0])?.getBoundingClientRect();
            return box && { x: Math.round(box.x + box.width / 2),
                            y: Math.round(box.y + box.height / 2) }""", selector)

    def use_mouse(self, selector, *actions):
        """Move the mouse onto an element, and perform WebDriver actions there."""
        self.ask("POST", "/actions", {"actions": [{"type": "pointer", "id": "mouse", "actions": [
            {"type": "pointerMove", **self.middle(selector)}, *actions]}]})

    def point(self, selector, click=False):
        self.use_mouse(selector, *([BUTTON_DOWN, BUTTON_UP] if click else []))

    def drag(self, selector, right):
        self.use_mouse(selector, BUTTON_DOWN,
                       {"type": "pointerMove", "origin": "pointer", "x": right, "y": 0}, BUTTON_UP)

    def wheel(self, selector, down):
        self.tell("Input.dispatchMouseEvent", type="mouseWheel", deltaX=0, deltaY=down,
                  **self.middle(selector))

    def complaints(self):
        """Return the new console messages, except those from the browser's internal pages."""
        lines = self.ask("POST", "/se/log", {"type": "browser"})
        return [line["message"] for line in lines if not line["message"].startswith("chrome:")]

    def picture(self, path):
        with open(path, "wb") as file:
            file.write(base64.b64decode(self.ask("GET", "/screenshot")))
