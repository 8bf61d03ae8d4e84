"""Drives the console in Debian's Chromium. All tests share one browser."""
import atexit
import contextlib
import functools
import json
import os
import shutil
import sys
import time
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "apps"))

from console_support import ConsoleCase  # noqa: E402
from support import TIMEOUT  # noqa: E402

try:
    from selenium import webdriver
    from selenium.common import exceptions
    from selenium.webdriver.chrome.service import Service
except ImportError:
    webdriver = None

MARKUP = "<img src=x onerror=alert(1)><b>'\"&amp;</b>"
ENTER, ESCAPE, TAB = "\ue007", "\ue00c", "\ue004"
FOREIGN_HOST = "rebound.test"

# Runs before the page: records violations of the policy, counts pending work, and makes the page refresh sooner.
PROBE = """
window.probe = {violations: [], timers: new Set(), requests: 0, responses: 0};
addEventListener("securitypolicyviolation", (event) => probe.violations.push(event.violatedDirective));
const real = {setTimeout, clearTimeout, fetch};
window.setTimeout = (action, delay) => {
  const id = real.setTimeout.call(window, () => { probe.timers.delete(id); action(); }, delay / 4);
  probe.timers.add(id);
  return id;
};
window.clearTimeout = (id) => { probe.timers.delete(id); real.clearTimeout.call(window, id); };
window.fetch = async (...request) => {
  probe.requests++;
  try {
    const response = await real.fetch.apply(window, request);
    const text = await response.text();
    return Object.assign(response, {text: async () => text});
  } finally {
    probe.responses++;
  }
};
"""

# The text of an element, with markers such as null in brackets and escapes in braces.
READ = """
const read = (node) => {
  if (node.nodeType === Node.TEXT_NODE) return node.data;
  const inner = [...node.childNodes].map(read).join("");
  return node.matches(".token") ? `[${inner}]` : node.matches(".escape") ? `{${inner}}` : inner;
};
const all = (selector, root = document) => [...root.querySelectorAll(selector)];
"""


@functools.cache
def chromium():
    if webdriver is None or not shutil.which("chromium") or not shutil.which("chromedriver"):
        raise unittest.SkipTest("the browser tests need Chromium and Selenium; run scripts/setup --browser")
    options = webdriver.ChromeOptions()
    options.binary_location = shutil.which("chromium")
    for flag in ("--headless=new", "--window-size=1280,900", "--disable-gpu", "--disable-dev-shm-usage",
                 "--disable-background-networking", "--disable-component-update", "--no-first-run", "--no-proxy-server",
                 f"--host-resolver-rules=MAP {FOREIGN_HOST} 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.*",
                 *(["--no-sandbox"] if os.geteuid() == 0 else [])):
        options.add_argument(flag)
    options.set_capability("goog:loggingPrefs", {"browser": "SEVERE"})
    # Given the path of a driver, Selenium downloads none.
    driver = webdriver.Chrome(service=Service(shutil.which("chromedriver")), options=options)
    atexit.register(driver.quit)
    driver.set_script_timeout(TIMEOUT)
    driver.execute_cdp_cmd("Page.addScriptToEvaluateOnNewDocument", {"source": PROBE})
    return driver


class BrowserCase(ConsoleCase):
    """Fails a test in which the page logs an error or violates its policy."""

    maxDiff = None

    def setUp(self):
        self.driver = chromium()
        super().setUp()
        self.expected_errors = []

    def tearDown(self):
        violations = self.script("return window.probe?.violations ?? []")
        self.driver.get("about:blank")
        errors = [entry["message"] for entry in self.driver.get_log("browser")]
        self.assertEqual(violations, [])
        self.assertEqual([one for one in errors if not any(part in one for part in self.expected_errors)], [])

    def produce(self, topic, *records):
        lines = "".join(json.dumps(record) + "\n" for record in records)
        self.weir("produce", topic, "--input-format", "json", stdin=lines.encode())

    def open(self, console):
        self.driver.get(console.url.geturl())
        self.see("h1", "Overview")

    def go(self, path):
        self.script("location.hash = arguments[0]", f"#/{path}")

    def script(self, source, *arguments):
        return self.driver.execute_script(READ + source, *arguments)

    def until(self, read, expected=True):
        deadline = time.monotonic() + TIMEOUT
        while True:
            try:
                actual = read()
            except (exceptions.JavascriptException, exceptions.TimeoutException) as error:
                actual = error  # the page was being reloaded
            if actual == expected:
                return
            if time.monotonic() > deadline:
                self.assertEqual(actual, expected, self.script("return `${location}\n${document.body.innerText}`"))
            time.sleep(0.05)

    def texts(self, selector):
        return self.script("return all(arguments[0]).map(read)", selector)

    def see(self, selector, *parts):
        """Waits for an element whose text has all the parts."""
        def missing():
            return min(([part for part in parts if part not in text] for text in self.texts(selector)), key=len,
                       default=selector)
        self.until(missing, [])

    def see_values(self, attribute, expected):
        source = "return Object.fromEntries(arguments[1].map((name) => [name, all(arguments[0].replace('%', name))" \
                 ".map(read)[0] ?? null]))"
        self.until(lambda: self.script(source, f'[{attribute}="%"] dd', list(expected)), expected)

    def see_stats(self, expected):
        self.see_values("data-stat", expected)

    def see_facts(self, expected):
        self.see_values("data-fact", expected)

    def rows(self, table, *columns):
        return self.script("""
            const [id, columns] = arguments;
            const titles = all(`[data-table="${id}"] th`).map(read);
            return all(`[data-table="${id}"] tbody tr`).map((row) =>
              columns.map((title) => titles.includes(title) ? read(row.cells[titles.indexOf(title)]) : null));
        """, table, columns)

    def see_rows(self, table, columns, expected):
        self.until(lambda: self.rows(table, *columns), expected)

    def click(self, label, within="body"):
        """Clicks the link, button or summary whose text or label starts with `label`."""
        def attempt():
            found = self.script("""
                const [label, within] = arguments;
                const found = all(`${within} :is(a, button, summary)`).find((one) =>
                  (one.getAttribute("aria-label") ?? read(one)).startsWith(label));
                found?.scrollIntoView({block: "center"});
                return found ?? null;
            """, label, within)
            with contextlib.suppress(exceptions.StaleElementReferenceException,
                                     exceptions.ElementClickInterceptedException):
                if found:
                    found.click()
                    return "clicked"
            return f"nothing to click for {label} in {within}"
        self.until(attempt, "clicked")

    def follow_finding(self, *parts):
        """Follows the link of the overview's finding that has all the parts."""
        self.click("Overview", ".sidebar")
        self.until(lambda: self.script("""
            const link = all(".finding").find((one) => arguments[0].every((part) => read(one).includes(part)))
              ?.querySelector("a");
            link?.click();
            return link != null;
        """, parts))

    def fill(self, within="main", **values):
        """Types into the controls of these names, or chooses their options by value."""
        for name, value in values.items():
            selector = f'{within} [name="{name}"]'
            self.see(selector)
            control = self.driver.find_element("css selector", selector)
            if control.tag_name == "select":
                control.find_element("css selector", f'option[value="{value}"]').click()
            else:
                self.script("arguments[0].focus(); arguments[0].select()", control)
                control.send_keys(value or "\ue003")

    def press(self, *keys):
        webdriver.ActionChains(self.driver).send_keys(*keys).perform()

    def await_refresh(self):
        before = self.script("return probe.responses")
        self.until(lambda: self.script("return probe.responses") >= before + 3)

    def assert_markup_is_text(self, selector):
        self.see(selector, MARKUP)
        self.assertEqual(self.texts("b, img:not([src='icon.svg'])"), [])
