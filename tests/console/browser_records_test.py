"""Records in the browser: exact text, seeking, searching, writing and the live tail."""
import json
import os
import subprocess
from urllib.parse import quote

from browser import ENTER, MARKUP, BrowserCase


class Records(BrowserCase):
    def setUp(self):
        super().setUp()
        self.weir("topic", "create", "notes", "--config", f"message.timestamp.after.max.ms={2**63 - 1}",
                  "--config", "retention.ms=-1")

    def serve(self, *flags):
        return self.start("weir", "serve", "--listen", "0", "--console", *(flags or ["0"]))

    def test_every_kind_of_field_is_distinct_and_exact(self):
        large = '{"id":9007199254740993,"id":1.10}'
        self.produce("notes",
                     {"key": None, "value": None}, {"key": "", "value": ""}, {"key": "null", "value": "empty"},
                     {"key": {"hex": "ff00"}, "value": "x" * 5000}, {"key": "a\u202eb", "value": "1\n2\\n"},
                     {"key": MARKUP, "value": MARKUP, "headers": [[MARKUP, MARKUP], ["none", None], ["blank", ""]]},
                     {"key": "large", "value": large, "timestamp": 2**53 + 1})
        self.open(self.serve())
        self.go("records/notes?start=oldest")
        self.see_rows("records", ("Key", "Value"), [
            ["[null]", "[null]"], ["[empty]", "[empty]"], ["null", "empty"],
            ["[hex]ff 00", "[truncated]" + "x" * 239 + "…"], ["a{\\u202E}b", "1{\\n}2\\n"], [MARKUP, MARKUP],
            ["large", large]])
        self.assertEqual(self.rows("records", "Timestamp (UTC)")[6], ["9007199254740993"])
        self.click("6", "tbody")
        self.until(lambda: self.texts(".panel pre"), ["large", '{\n  "id": 9007199254740993,\n  "id": 1.10\n}'])
        self.click("3", "tbody")
        self.until(lambda: self.texts(".panel pre"), ["ff 00", "x" * 5000])
        self.click("5", "tbody")
        self.until(lambda: self.texts(".headers > *"), [MARKUP, MARKUP, "none", "[null]", "blank", "[empty]"])
        self.assert_markup_is_text(".panel pre")

    def test_values_of_eight_binary_bytes_can_be_shown_as_long(self):
        self.produce("notes", {"value": {"hex": "0000000000000002"}}, {"value": {"hex": "0000000000000100"}})
        self.open(self.serve())
        self.go("records/notes?start=oldest")
        self.click("Show them as long")
        self.until(lambda: [value.split("]")[-1] for value, in self.rows("records", "Value")], ["2", "256"])

    def test_markup_in_names_and_errors_is_text(self):
        self.produce("notes", {"value": "x"})
        schema = json.dumps({"type": "record", "name": "Note", "doc": MARKUP, "fields": []})
        console = self.serve()
        self.weir("schema", "register", MARKUP, self.write("note.avsc", schema))
        member = subprocess.Popen(self.command("weir", "consume", "notes", "--follow", "--group", MARKUP, "--config",
                                               f"client.id={MARKUP}"), stdout=subprocess.DEVNULL)
        self.addCleanup(member.wait)
        self.addCleanup(member.kill)
        self.open(console)
        self.click("Groups", ".sidebar")
        self.click(MARKUP, "tbody")
        self.assert_markup_is_text("h1")
        self.click("Members")
        self.assert_markup_is_text('[data-table="members"]')
        self.assertIn(MARKUP, self.driver.title)
        self.click("Schemas", ".sidebar")
        self.click(MARKUP, "tbody")
        self.see('[data-part="Schema"]', json.dumps(MARKUP))
        self.assert_markup_is_text(".crumbs")
        self.go(f"topics?topics.filter={quote(MARKUP)}")
        self.assert_markup_is_text(".note")
        self.expected_errors = ["status of 40"]
        self.go(f"records/notes?format={quote(MARKUP)}")
        self.see("[role=alert]", "The request is not valid")
        self.assert_markup_is_text("option")
        self.go("topics/missing")
        self.see("[role=alert]", "Not found", "missing")

    def test_seeking_searching_and_paging_show_the_scanned_range(self):
        self.produce("notes", *({"key": f"k{i % 10}", "value": f"v{i}.", "timestamp": i * 60_000} for i in range(120)))
        self.open(self.serve())
        self.go("records/notes")
        self.see_rows("records", ("Value",), [[f"v{i}."] for i in range(119, 69, -1)])
        self.see_rows("scanned", ("Offsets scanned", "End offset"), [["70 to 119", "120"]])
        self.click("Load more")
        self.see("[data-part=found]", "100 records")
        self.click("Load more")
        self.see_rows("records", ("Value",), [[f"v{i}."] for i in range(119, -1, -1)])
        self.see("[data-part=progress]", "Reached the oldest record")
        self.fill(contains="v7." + ENTER)
        self.see_rows("records", ("Offset", "Key"), [["7", "k7"]])
        self.see("[data-part=scanned]", "Scanned 120 ")
        self.fill(contains="", start="time", at="1970-01-01 01:58" + ENTER)
        self.see_rows("records", ("Offset",), [["118"], ["119"]])
        self.driver.refresh()
        self.see_rows("records", ("Offset",), [["118"], ["119"]])
        self.driver.back()
        self.see_rows("records", ("Offset", "Key"), [["7", "k7"]])
        self.go("records/notes?start=offset&at=100&key=k3")
        self.see_rows("records", ("Offset",), [["103"], ["113"]])
        self.see_rows("scanned", ("Offsets scanned",), [["100 to 119"]])

    def test_produce_and_resend_write_exactly_what_was_typed(self):
        self.open(self.serve("0", "--console-allow-writes"))
        self.go("records/notes")
        self.click("Produce")
        self.fill("dialog", key="ann", value="9007199254740993", format="long", headers="a=b=c")
        self.click("Produce", "dialog")
        self.click("notes-0 at offset 0", "dialog")
        self.click("Resend")
        self.click("Resend", "dialog")
        self.see("dialog", "notes-0 at offset 1")
        written = [json.loads(line) for line in self.weir("consume", "notes", "-o", "json").splitlines()]
        self.assertEqual([(one["key"], one["value"], one["headers"]) for one in written],
                         [("ann", (2**53 + 1).to_bytes(8, "big").decode(), [["a", "b=c"]])] * 2)

    def test_a_tail_skips_and_repeats_nothing_across_restarts(self):
        # The port must stay free while the server is down, so it is on a loopback address of this process's own.
        pid = os.getpid()
        address = f"127.{64 + (pid >> 16)}.{pid >> 8 & 255}.{pid & 255}:18080"
        values = []

        def write(number):
            added = [f"record {len(values) + i}" for i in range(number)]
            self.produce("notes", *({"value": value} for value in added))
            values[:0] = [[value] for value in reversed(added)]

        write(2)
        fixed = (address, "--console-token-file", self.write("token", "0123456789abcdef"))
        console = self.serve(*fixed)
        self.driver.get(f"http://{address}/#token=0123456789abcdef")
        self.see("h1", "Overview")
        self.go("records/notes")
        self.click("Live tail")
        self.see("[data-part=progress]", "Following")
        write(3)
        self.see_rows("records", ("Value",), values)

        self.expected_errors = ["net::ERR_", "status of 401", "status of 503"]
        console.close()
        self.see("[data-part=progress]", "Reconnecting")
        write(70)  # more than the first page of a new tail
        console = self.serve(*fixed)
        write(1)
        self.see_rows("records", ("Value",), values)

        console.close()
        write(70)
        console = self.serve(address)
        self.see("dialog[open]", "The token is no longer valid")
        self.fill("dialog", token=console.url.geturl() + ENTER)
        self.see_rows("records", ("Value",), values)
