"""Checks that the API, the gauge, `weir status` and the page name the same incident."""
import json
import os
import subprocess
import time

from browser import BrowserCase
from support import BIN, TIMEOUT

INCIDENTAL = ("diskLow",)  # it depends on the machine


class IncidentCase(BrowserCase):
    """Call watch(), stage the incident and call see_finding(); then repair it and call see_gone()."""

    def watch(self, console, *arguments):
        """`arguments` are those of `weir status`; by default, it reads self.data."""
        self.watched, self.status_arguments = console, arguments or ("--data", self.data)
        self.open(console)

    def run_status(self, *arguments):
        return subprocess.run([os.path.join(BIN, "weir"), "status", *map(str, self.status_arguments), *arguments],
                              capture_output=True, text=True, timeout=TIMEOUT, check=False)

    def from_api(self):
        return self.watched.get("overview")["findings"]

    def from_status(self):
        done = self.run_status("-o", "json")
        self.assertTrue(done.stdout, done.stderr)
        found = json.loads(done.stdout)["findings"]
        expected = (4 if any(one["kind"] == "clusterUnreachable" for one in found)
                    else int(any(one["severity"] != "notice" for one in found)))
        self.assertEqual(done.returncode, expected, done.stdout + done.stderr)
        return found

    def from_page(self):
        return self.script("""return all(".finding").map((one) =>
          ({kind: one.dataset.kind, object: read(one.querySelector(".object")), text: read(one)}))""")

    def gauge_has(self, kind, name):
        return f'weir_finding{{kind="{kind}",object="{name}",' in self.watched.request("metrics").text

    def await_findings(self, read, condition):
        deadline = time.monotonic() + TIMEOUT
        while not condition(found := read()):
            self.assertLess(time.monotonic(), deadline, f"{read.__name__}: {json.dumps(found, indent=1)}")
            time.sleep(0.3)
        return found

    def see_finding(self, kind, name, *parts):
        """Waits for a finding about the object `name` whose text or advice has all parts. Returns the API's."""
        def matches(one):
            text = f"{one['text']} {one.get('advice')}".replace("`", "")
            return (one["kind"], one["object"]) == (kind, name) and all(part.replace("`", "") in text for part in parts)

        began, seen, times = time.monotonic(), [], []
        for read in (self.from_api, self.from_status, self.from_page):
            seen.append(next(filter(matches, self.await_findings(read, lambda found: any(map(matches, found))))))
            times.append(f"{read.__name__} {time.monotonic() - began:.1f} s")
        print(f"{kind}: {', '.join(times)}")
        self.assertTrue(seen[0]["advice"] and seen[1]["advice"], seen)
        self.assertIn("Since ", seen[2]["text"])
        self.until(lambda: self.gauge_has(kind, name))
        return seen[0]

    def see_none(self, is_unwanted):
        for read in (self.from_api, self.from_status, self.from_page):
            self.await_findings(read, lambda found: not any(map(is_unwanted, found)))

    def see_gone(self, kind, name=None):
        self.see_none(lambda one: one["kind"] == kind and name in (None, one["object"]))

    def see_no_finding(self):
        self.see_none(lambda one: one["kind"] not in INCIDENTAL)
